package main

import (
	"encoding/binary"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

func (n *node) self() modelfuzz.ID { return modelfuzz.ID(n.id) }

// observe is called by raft as soon as its role has changed, or it has begun to handle a request.
func (n *node) observe(o *raft.Observation) bool {
	switch data := o.Data.(type) {
	case raft.RaftState:
		n.changedRole(data)
	case raft.RequestPreVoteRequest:
		n.inbox.current.contact = n.raft.LastContact()
	}
	return false
}

// changedRole reports a new role.
func (n *node) changedRole(role raft.RaftState) {
	n.inbox.flush()
	n.committed()
	n.role = role

	switch role {
	case raft.Follower:
		modelfuzz.Event("BecomeFollower", "i", n.self())
	case raft.Candidate:
		if r := n.inbox.handling(); is[*raft.TimeoutNowRequest](r) {
			modelfuzz.Event("HandleTimeoutNow", "m", r.content)
		}
		modelfuzz.Event("Campaign", "i", n.self())
		n.inbox.dropRefused()
	case raft.Leader:
		modelfuzz.Event("BecomeLeader", "i", n.self(), "term", n.raft.CurrentTerm(), "last", 0)
	}
}

// voted reports that the node stored a vote.
func (n *node) voted(candidate int) {
	if candidate == n.id {
		modelfuzz.Event("VoteForItself", "i", n.self())
	} else {
		modelfuzz.Event("StoreVote", "i", n.self(), "m", n.inbox.current.content)
	}
}

// stored reports that the node stored entries: its own as the leader, or those of a request.
func (n *node) stored(logs []*raft.Log) {
	n.committed()
	if r := n.inbox.handling(); is[*raft.AppendEntriesRequest](r) {
		n.storedFromRequest(r, logs[0].Index, logs[len(logs)-1].Index)
		return
	}

	for _, log := range logs {
		switch log.Type {
		case raft.LogCommand:
			modelfuzz.Event("ClientRequest", "i", n.self(), "v", valueOf(log), "index", log.Index,
				"term", log.Term)
		case raft.LogConfiguration:
			members := membersOf(log)
			modelfuzz.Event("ChangeMembers", "i", n.self(), "members", members.voters,
				"nonVoters", members.nonVoters, "index", log.Index, "term", log.Term)
			n.lease.renew()
		default:
			modelfuzz.Event("AppendNoOp", "i", n.self(), "index", log.Index, "term", log.Term)
			n.lease.renew()
		}
	}
}

// storedFromRequest reports that the node stored entries from a request. If its log ended before
// its snapshot, the snapshot can already contain some of these entries.
func (n *node) storedFromRequest(r *request, first, last uint64) {
	snapshot := n.store.snapshots.index()
	if first <= snapshot {
		modelfuzz.Event("StoreEntriesOfSnapshot", "i", n.self(), "first", first,
			"last", min(last, snapshot), "m", r.content)
	}
	if last > snapshot {
		modelfuzz.Event("StoreEntries", "i", n.self(), "first", max(first, snapshot+1),
			"last", last, "m", r.content)
	}
}

// committed reports that the node increased its commit index.
func (n *node) committed() {
	index := n.raft.CommitIndex()
	if index <= n.commit {
		return
	}

	n.commit = index
	if r := n.inbox.handling(); n.role != raft.Leader && r != nil {
		modelfuzz.Event("LearnCommit", "i", n.self(), "c", index, "m", r.content)
	} else {
		n.committedTerm = n.raft.CurrentTerm()
		modelfuzz.Event("AdvanceCommit", "i", n.self(), "c", index, "voters", n.members().voters)
	}
}

// Settled reports what happened in the background.
func (n *node) Settled() {
	n.committed()
	n.applied()
	n.transfers.report()
	n.lease.report()
	n.inbox.settled()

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
			members := membersOf(log)
			entry = append(entry, "members", members.voters, "nonVoters", members.nonVoters)
		}
		all[i] = entry
	}
	return all
}

// handled reports that the node answers a request.
func (n *node) handled(r *request, reply modelfuzz.Value) {
	n.committed()
	last := n.raft.LastIndex()

	name := ""
	switch r.rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		name = "HandleVoteRequest"
	case *raft.AppendEntriesRequest:
		name = "HandleAppendRequest"
	case *raft.InstallSnapshotRequest:
		name = "HandleSnapshotRequest"
	case *raft.RequestPreVoteRequest:
		modelfuzz.Event("HandlePreVoteRequest", "m", r.content, "reply", reply,
			"resetsTimer", !n.raft.LastContact().Equal(r.contact))
		return
	default:
		return
	}

	modelfuzz.Event(name, "m", r.content, "reply", reply, "held", false, "last", last,
		"commit", n.commit)
}

// failed reports that the node answers a request with an error.
func (n *node) failed(r *request) {
	if is[*raft.InstallSnapshotRequest](r) {
		modelfuzz.Event("RefuseSnapshot", "m", r.content)
	}
}

// answered reports that a response arrived for which the node waits.
func (n *node) answered(from int, response any, message modelfuzz.Value) {
	switch response.(type) {
	case *raft.RequestVoteResponse:
		modelfuzz.Event("HandleVoteResponse", "m", message)
	case *raft.RequestPreVoteResponse:
		modelfuzz.Event("HandlePreVoteResponse", "m", message)
	case *raft.AppendEntriesResponse, *raft.InstallSnapshotResponse:
		modelfuzz.Event("HandleAppendResponse", "m", message, "next", 0)
		n.lease.heard[from] = time.Now()
	}
}
