package main

import (
	"github.com/hashicorp/raft"
	"modelfuzz"
)

// content returns a message as it appears in events. For a response, request is the request that it
// answers.
func content(from, to int, command, request any) modelfuzz.Value {
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		return message(from, to, "VoteRequest", c.Term, "mlastLogIndex", c.LastLogIndex,
			"mlastLogTerm", c.LastLogTerm)
	case *raft.RequestVoteResponse:
		return message(from, to, "VoteResponse", c.Term, "mgranted", c.Granted)
	case *raft.RequestPreVoteRequest:
		return message(from, to, "PreVoteRequest", c.Term, "mlastLogIndex", c.LastLogIndex,
			"mlastLogTerm", c.LastLogTerm)
	case *raft.RequestPreVoteResponse:
		return message(from, to, "PreVoteResponse", c.Term, "mgranted", c.Granted)
	case *raft.AppendEntriesRequest:
		return message(from, to, "AppendRequest", c.Term,
			"mprevLogIndex", c.PrevLogEntry, "mprevLogTerm", c.PrevLogTerm,
			"mentries", entries(c.Entries), "mcommitIndex", c.LeaderCommitIndex)
	case *raft.AppendEntriesResponse:
		asked := request.(*raft.AppendEntriesRequest)
		// A leader learns nothing from the answer to a request without entries.
		index := uint64(0)
		if c.Success && len(asked.Entries) > 0 {
			index = asked.PrevLogEntry + uint64(len(asked.Entries))
		}
		return message(from, to, "AppendResponse", c.Term, "msuccess", c.Success, "mindex", index,
			"masked", asked.Term)
	case *raft.InstallSnapshotRequest:
		return message(from, to, "SnapshotRequest", c.Term, "mlastIndex", c.LastLogIndex,
			"mlastTerm", c.LastLogTerm)
	case *raft.InstallSnapshotResponse:
		asked := request.(*raft.InstallSnapshotRequest)
		return message(from, to, "AppendResponse", c.Term, "msuccess", c.Success,
			"mindex", asked.LastLogIndex, "masked", asked.Term)
	case *raft.TimeoutNowRequest:
		return message(from, to, "TimeoutNow", 0)
	}
	return message(from, to, "TimeoutNowResponse", 0)
}

// message encodes a message. Its code is not copied into content, which would then need a large
// stack.
//
//go:noinline
func message(from, to int, kind string, term uint64, more ...any) modelfuzz.Value {
	// With append, Go would move all fields to the heap.
	fields := [16]any{
		"mtype", kind,
		"mterm", term,
		"msource", modelfuzz.ID(from),
		"mdest", modelfuzz.ID(to),
	}
	for i, field := range more {
		fields[8+i] = field
	}
	return modelfuzz.Encode(modelfuzz.Record(fields[:8+len(more)]))
}
