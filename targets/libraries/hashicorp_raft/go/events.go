package main

import (
	"encoding/binary"
	"strconv"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

func (n *node) self() modelfuzz.ID { return modelfuzz.ID(n.id) }

// observe reports a new role. raft calls it immediately after the change.
func (n *node) observe(o *raft.Observation) bool {
	role, ok := o.Data.(raft.RaftState)
	if !ok {
		return false
	}

	n.committed()
	n.role = role

	switch role {
	case raft.Follower:
		modelfuzz.Event("BecomeFollower", "i", n.self())
	case raft.Candidate:
		modelfuzz.Event("Campaign", "i", n.self())
	case raft.Leader:
		modelfuzz.Event("BecomeLeader", "i", n.self(), "term", n.raft.CurrentTerm(), "last", 0)
	}
	return false
}

// voted reports that the node stored a vote.
func (n *node) voted(candidate int) {
	if candidate == n.id {
		modelfuzz.Event("VoteForItself", "i", n.self())
	} else {
		modelfuzz.Event("StoreVote", "i", n.self(), "m", n.links.handling)
	}
}

// stored reports that the node stored entries: its own as the leader, or those of a request.
func (n *node) stored(logs []*raft.Log) {
	n.committed()
	if n.role != raft.Leader {
		n.storedFromRequest(logs[0].Index, logs[len(logs)-1].Index)
		return
	}

	for _, log := range logs {
		switch log.Type {
		case raft.LogCommand:
			modelfuzz.Event("ClientRequest", "i", n.self(), "v", valueOf(log), "index", log.Index,
				"term", log.Term)
		case raft.LogConfiguration:
			modelfuzz.Event("ChangeMembers", "i", n.self(), "members", membersOf(log),
				"index", log.Index, "term", log.Term)
		default:
			modelfuzz.Event("AppendNoOp", "i", n.self(), "index", log.Index, "term", log.Term)
		}
	}
}

// storedFromRequest reports that the node stored entries from a request. If its log ended before
// its snapshot, the snapshot can already contain some of these entries.
func (n *node) storedFromRequest(first, last uint64) {
	snapshot := n.store.snapshots.index()
	if first <= snapshot {
		modelfuzz.Event("StoreEntriesOfSnapshot", "i", n.self(), "first", first,
			"last", min(last, snapshot), "m", n.links.handling)
	}
	if last > snapshot {
		modelfuzz.Event("StoreEntries", "i", n.self(), "first", max(first, snapshot+1),
			"last", last, "m", n.links.handling)
	}
}

// committed reports that the node increased its commit index.
func (n *node) committed() {
	index := n.raft.CommitIndex()
	if index <= n.commit {
		return
	}

	n.commit = index
	if n.role == raft.Leader {
		n.committedTerm = n.raft.CurrentTerm()
		modelfuzz.Event("AdvanceCommit", "i", n.self(), "c", index, "voters", n.voters())
	} else {
		modelfuzz.Event("LearnCommit", "i", n.self(), "c", index, "m", n.links.handling)
	}
}

func (n *node) voters() modelfuzz.Set { return voters(n.raft.GetConfiguration().Configuration()) }

func voters(configuration raft.Configuration) modelfuzz.Set {
	var voters modelfuzz.Set
	for _, server := range configuration.Servers {
		if server.Suffrage == raft.Voter {
			voters = append(voters, modelfuzz.ID(idOf(server.ID)))
		}
	}
	return voters
}

// members has the members of each encoded configuration so far, because decoding is slow.
var members = map[string]modelfuzz.Set{}

// membersOf returns the members in an entry that changes them.
func membersOf(log *raft.Log) modelfuzz.Set {
	known, ok := members[string(log.Data)]
	if !ok {
		known = voters(raft.DecodeConfiguration(log.Data))
		members[string(log.Data)] = known
	}
	return known
}

// Settled reports what happened in the background.
func (n *node) Settled() {
	n.committed()
	n.applied()

	if compacted := n.store.compacted; len(compacted) > 0 {
		modelfuzz.Event("Compact", "i", n.self(), "last", compacted[len(compacted)-1].Index)
		n.store.compacted = nil
	}

	for _, value := range n.machine.done {
		modelfuzz.Succeed(value, nil)
	}
	n.machine.done = nil
}

// applied reports the entries that the node applied. The state machine does not get those without a
// value.
func (n *node) applied() {
	last := n.raft.AppliedIndex()
	if last <= n.reported {
		return
	}

	logs := make([]*raft.Log, 0, last-n.reported)
	commands := n.machine.applied
	for index := n.reported + 1; index <= last; index++ {
		if len(commands) > 0 && commands[0].Index == index {
			logs, commands = append(logs, commands[0]), commands[1:]
			continue
		}

		log := n.store.entry(index)
		if log.Type == raft.LogCommand {
			panic("the state machine did not get entry " + strconv.FormatUint(index, 10))
		}
		logs = append(logs, log)
	}
	if len(commands) > 0 {
		index := strconv.FormatUint(commands[0].Index, 10)
		panic("the state machine got entry " + index + " too early or twice")
	}

	modelfuzz.Event("Apply", "i", n.self(), "first", n.reported+1, "entries", entries(logs))
	n.machine.applied, n.reported = nil, last
}

// started reports the state on disk.
func (n *node) started(again bool) {
	log, first := n.store.log()
	if !again {
		modelfuzz.Event("Started", "i", n.self(), "log", entries(log))
		return
	}

	term, _ := n.store.GetUint64([]byte("CurrentTerm"))
	last := &raft.Log{}
	if snapshot := n.store.snapshots.latest; snapshot != nil {
		last.Index, last.Term = snapshot.Index, snapshot.Term
	}
	if len(log) > 0 && log[len(log)-1].Index >= last.Index {
		last = log[len(log)-1]
	}

	n.commit = max(1, n.store.snapshots.index())
	modelfuzz.Event("Restarted", "i", n.self(), "term", term, "vote", n.store.vote(),
		"last", last.Index, "lastTerm", last.Term, "commit", n.commit,
		"log", entries(log), "first", first)
}

// valueOf returns the value that a client wrote, or 0 if the entry comes from no client.
func valueOf(log *raft.Log) uint64 {
	if log.Type != raft.LogCommand {
		return 0
	}
	return binary.LittleEndian.Uint64(log.Data)
}

func entries(logs []*raft.Log) modelfuzz.Seq {
	all := make(modelfuzz.Seq, len(logs))
	for i, log := range logs {
		entry := modelfuzz.Record{"term", log.Term, "value", valueOf(log)}
		if log.Type == raft.LogConfiguration {
			entry = append(entry, "members", membersOf(log))
		}
		all[i] = entry
	}
	return all
}

// handled reports that the node answers a request.
func (n *node) handled(command any, request, reply modelfuzz.Value) {
	n.committed()
	last := n.raft.LastIndex()

	name := ""
	switch command.(type) {
	case *raft.RequestVoteRequest:
		name = "HandleVoteRequest"
	case *raft.AppendEntriesRequest:
		name = "HandleAppendRequest"
	case *raft.InstallSnapshotRequest:
		name = "HandleSnapshotRequest"
	case *raft.RequestPreVoteRequest:
		name = "HandlePreVoteRequest"
	default:
		return
	}

	modelfuzz.Event(name, "m", request, "reply", reply, "held", false, "last", last,
		"commit", n.commit)
}

// answered reports that a response arrived for which the node waits.
func (n *node) answered(response any, message modelfuzz.Value) {
	switch response.(type) {
	case *raft.RequestVoteResponse:
		modelfuzz.Event("HandleVoteResponse", "m", message)
	case *raft.RequestPreVoteResponse:
		modelfuzz.Event("HandlePreVoteResponse", "m", message)
	case *raft.AppendEntriesResponse, *raft.InstallSnapshotResponse:
		modelfuzz.Event("HandleAppendResponse", "m", message, "next", 0)
	}
}
