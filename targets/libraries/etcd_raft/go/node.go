package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The timeouts of a node in ticks, and the limits for messages that a leader sends without an
// answer: two client entries in a message and four messages.
const (
	electionTick  = 10
	heartbeatTick = 3
	maxInflight   = 4
)

var maxSize = 2 * entrySize(newEntry(bytesOf(1)))

// node is a raft node. It follows the rules for Ready: data are stored before messages are sent and
// committed entries are applied, and Advance is called afterwards.
type node struct {
	id    uint8
	parts parts
	raft  *raft.RawNode // nil after a crash
	disk  disk          // the data including unsynced writes
	safe  disk          // the data that survive a crash
	// applied is the index of the last applied entry.
	applied uint64
	// members are the members that the node uses.
	members members
	// waiting is the Ready whose writes are not synced.
	waiting *raft.Ready
	// ready is the Ready whose committed entries are being applied, and left are the remaining
	// entries. change is the next entry if it changes the members.
	ready  *raft.Ready
	left   []*entry
	change *entry
}

type outgoing struct {
	message *message
	held    bool
}

// outcome contains the results of an action.
type outcome struct {
	messages []outgoing
	reads    []raft.ReadState
	applied  []*entry
	wrote    bool
	// restored indicates whether a snapshot replaced the log. compacted indicates whether a
	// snapshot replaced the beginning of the log.
	restored, compacted bool
}

// nodeStatus is the part of a node's state that is compared before and after an action.
type nodeStatus struct {
	hardState
	last, lastTerm uint64
	role           raft.StateType
	lead           uint64
}

func (n *node) nodeStatus() nodeStatus {
	status := n.raft.BasicStatus()
	return nodeStatus{
		currentState(status),
		n.disk.last(),
		n.disk.lastTerm(),
		status.RaftState,
		status.Lead,
	}
}

// start starts the node from its disk.
func (n *node) start(quiet raft.Logger) error {
	n.disk = n.safe
	n.applied = n.safe.base.last
	n.members = n.safe.base.members
	n.waiting, n.ready, n.left, n.change = nil, nil, nil, nil

	config := raft.Config{
		ID: uint64(n.id) + 1,
		// The timeouts differ, so that ticks alone can elect a leader. The library's random numbers
		// are always 0 (see abi.go).
		ElectionTick:              electionTick + 2*int(n.id),
		HeartbeatTick:             heartbeatTick,
		Storage:                   &n.disk,
		MaxSizePerMsg:             maxSize,
		MaxCommittedSizePerReady:  maxSize,
		MaxInflightMsgs:           maxInflight,
		PreVote:                   n.parts.preVote,
		StepDownOnRemoval:         n.parts.changesMembers(),
		Applied:                   n.applied,
		Logger:                    quiet,
		DisableProposalForwarding: true,
	}
	if n.parts.limitsBytes {
		// This is the lowest limit that the library accepts.
		config.MaxInflightBytes = maxSize
	}

	node, err := raft.NewRawNode(&config)
	n.raft = node
	return err
}

// sync continues after the disk was synced.
func (n *node) sync() {
	n.safe = n.disk
	if n.waiting != nil {
		n.finish(n.waiting)
		n.waiting = nil
	}
}

// processReady processes the library's requests, until one waits for the disk or the members
// change.
func (n *node) processReady() (out outcome) {
	for n.applies(&out) && n.waiting == nil && n.raft.HasReady() {
		ready := n.raft.Ready()
		n.disk.write(ready)

		restores := !raft.IsEmptySnap(ready.Snapshot)
		waits := ready.MustSync || restores
		out.restored = out.restored || restores
		for _, message := range messagesOf(ready) {
			out.messages = append(out.messages, outgoing{message, waits})
		}
		out.reads = append(out.reads, ready.ReadStates...)

		if waits {
			out.wrote = true
			n.waiting = &ready
		} else {
			n.finish(&ready)
		}
	}
	return out
}

// finish starts to apply committed entries.
func (n *node) finish(ready *raft.Ready) {
	if !raft.IsEmptySnap(ready.Snapshot) {
		n.applied, n.members = n.disk.base.last, n.disk.base.members
	}
	n.ready, n.left = ready, entriesOf(ready.CommittedEntries)
}

// applies applies committed entries and then calls Advance. It stops at an entry that changes the
// members.
func (n *node) applies(out *outcome) bool {
	if n.ready == nil {
		return true
	}

	for len(n.left) > 0 {
		entry := n.left[0]
		n.left = n.left[1:]
		n.applied++
		out.applied = append(out.applied, entry)
		if changesMembers(entry) {
			n.change = entry
			return false
		}
	}

	n.raft.Advance(*n.ready)
	distance := uint64(compactEvery)
	for _, message := range messagesOf(*n.ready) {
		// The adapter does not know whether a snapshot arrives. If the snapshot is lost, the
		// entries that follow do not match.
		if message.GetType() == pb.MsgSnap {
			n.raft.ReportSnapshot(message.GetTo(), raft.SnapshotFinish)

			// A node that joined later ignores the snapshot, so it needs a new one.
			if !n.disk.base.members.has(message.GetTo()) {
				distance = 1
			}
		}
	}
	n.ready = nil

	if n.parts.snapshots && n.applied >= n.disk.base.last+distance {
		n.disk.compact(n.applied, n.members)
		out.compacted = true
	}
	return true
}

// changes applies the next entry, which changes the members.
func (n *node) changes() {
	n.members = membersOf(n.raft.ApplyConfChange(changeOf(n.change).encoded()))
	n.change = nil
}

func (n *node) leads() bool { return n.raft != nil && leads(n.raft) }

func leads(node *raft.RawNode) bool { return node.BasicStatus().RaftState == raft.StateLeader }

// reads returns whether the node answers reads. A leader delays reads until it has committed an
// entry from its term.
func (n *node) reads() bool {
	if !n.leads() {
		return false
	}

	now := n.nodeStatus()
	term, err := n.disk.Term(now.commit)
	return err == nil && term == now.term
}

// crash discards the data that are not synced.
func (n *node) crash(kept bool) {
	if kept {
		n.safe = n.disk
	}
	n.raft, n.waiting, n.ready, n.left, n.change = nil, nil, nil, nil, nil
}
