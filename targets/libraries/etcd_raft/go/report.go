package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// report emits an action's events in the order the spec takes its steps.
type report struct {
	out     *words
	reads   readBook
	node    *node
	before  nodeStatus
	after   nodeStatus
	outcome outcome
}

func (s *system) report(n *node, before nodeStatus, did outcome) report {
	return report{&s.out, s.reads, n, before, n.nodeStatus(), did}
}

func (r *report) event(name uint32, fields ...func(*words)) {
	r.out.event(r.node.id, name, fields...)
}

func (r *report) self() func(*words) { return nodeOrNil(uint64(r.node.id) + 1) }

// rest writes the remaining events. An earlier event contains the messages of the explained type.
func (r *report) rest(explained pb.MessageType) {
	if stood := r.role(); stood != none {
		explained = stood
	}
	if r.after.role == raft.StateLeader && r.after.commit > r.before.commit {
		r.advanced()
	}
	r.left()

	r.separateMessages()
	more := func(kind pb.MessageType) bool {
		return kind != explained && kind != pb.MsgTimeoutNow && kind != pb.MsgSnap
	}
	for _, sent := range r.outcome.messages {
		if more(sent.message.GetType()) {
			r.event(eventSend, r.self(), messages(r.outcome.messages, r.reads, more))
			break
		}
	}

	for _, read := range r.outcome.reads {
		answered := r.reads.answer(uint64(r.node.id)+1, r.after.term, number(read.RequestCtx))
		r.event(eventReadDone, r.self(), integer(answered), integer(read.Index))
		if answered != 0 {
			r.out.succeed(r.node.id, answered, r.values(read.Index))
		}
	}
	if len(r.outcome.applied) > 0 {
		first := r.outcome.applied[0].GetIndex()
		r.event(eventApply, r.self(), integer(first), entries(r.outcome.applied))
		r.confirmWrites()
	}
	if r.outcome.compacted {
		r.event(eventCompact, r.self(), integer(r.node.disk.base.last),
			integer(r.node.disk.base.term))
	}
}

// separateMessages writes the leader messages that have their own events.
func (r *report) separateMessages() {
	for _, sent := range r.outcome.messages {
		switch sent.message.GetType() {
		case pb.MsgTimeoutNow:
			r.event(eventSendTimeoutNow, r.self(), nodeOrNil(sent.message.GetTo()))
		case pb.MsgSnap:
			r.event(eventSendSnapshot, r.self(), described(sent.message, r.reads))
		}
	}
}

// role writes a new role. It returns the message type that this event contains.
func (r *report) role() pb.MessageType {
	before, after := r.before.role, r.after.role
	sameTerm := r.after.term == r.before.term
	// A new term or a new leader comes from a message, whose event explains the new role.
	gaveUp := sameTerm && after == raft.StateFollower && r.after.lead == 0

	switch {
	case sameTerm && before == raft.StateLeader && after == raft.StateFollower:
		r.event(eventLeaderLeaves, r.self())
	case before == raft.StatePreCandidate && after == raft.StateCandidate:
		return r.asks(eventWinPreVote, pb.MsgVote)
	case after == raft.StateLeader && !(sameTerm && before == raft.StateLeader):
		r.event(eventBecomeLeader, r.self(), integer(r.after.term), integer(r.after.last))
	case gaveUp && before == raft.StateCandidate:
		r.event(eventStepDown, r.self())
	case gaveUp && before == raft.StatePreCandidate:
		r.event(eventLosePreVote, r.self())
	}
	return none
}

// asks writes that a node asks for votes. It returns the request type.
func (r *report) asks(name uint32, requests pb.MessageType) pb.MessageType {
	chosen := func(kind pb.MessageType) bool { return kind == requests }
	r.event(name, r.self(), messages(r.outcome.messages, r.reads, chosen))
	return requests
}

// sends returns whether messages of a type were sent.
func (r *report) sends(kind pb.MessageType) bool {
	return slices.ContainsFunc(r.outcome.messages, func(sent outgoing) bool {
		return sent.message.GetType() == kind
	})
}

// timeout writes that a node started an election, if it did. It returns the message type that
// this event contains.
func (r *report) timeout() pb.MessageType {
	switch {
	case r.sends(pb.MsgPreVote):
		return r.asks(eventPreTimeout, pb.MsgPreVote)
	case r.after.term == r.before.term || r.after.role == raft.StateFollower:
		return none
	}
	return r.asks(eventTimeout, pb.MsgVote)
}

// none is a message type that nodes never send to each other.
const none = pb.MsgHup

// arrival writes that a message arrived, together with the reply. It returns the reply type.
func (r *report) arrival(m *message) pb.MessageType {
	if m.GetTerm() < r.before.term && m.GetType() != pb.MsgPreVote {
		return r.earlier(m)
	}
	if raft.IsResponseMsg(m.GetType()) && !r.node.members.has(m.GetFrom()) {
		r.event(eventHandleResponseOfOther, described(m, r.reads))
		return none
	}

	switch m.GetType() {
	case pb.MsgPreVote:
		return r.request(eventHandlePreVoteRequest, m, pb.MsgPreVoteResp)
	case pb.MsgSnap:
		return r.request(eventHandleSnapshotRequest, m, pb.MsgAppResp, boolean(r.outcome.restored))
	case pb.MsgTimeoutNow:
		chosen := func(kind pb.MessageType) bool { return kind == pb.MsgVote }
		r.event(eventHandleTimeoutNow, described(m, r.reads),
			messages(r.outcome.messages, r.reads, chosen))
		return pb.MsgVote
	case pb.MsgPreVoteResp:
		r.event(eventHandlePreVoteResponse, described(m, r.reads))
	case pb.MsgVote:
		return r.request(eventHandleVoteRequest, m, pb.MsgVoteResp)
	case pb.MsgApp:
		return r.request(eventHandleAppendRequest, m, pb.MsgAppResp)
	case pb.MsgHeartbeat:
		return r.request(eventHandleHeartbeatRequest, m, pb.MsgHeartbeatResp)
	case pb.MsgVoteResp:
		r.event(eventHandleVoteResponse, described(m, r.reads))
	case pb.MsgAppResp:
		r.event(eventHandleAppendResponse, described(m, r.reads), integer(r.next(m.GetFrom())))
	case pb.MsgHeartbeatResp:
		r.event(eventHandleHeartbeatResponse, described(m, r.reads))
	default:
		r.event(eventHandleOther, described(m, r.reads))
	}
	return none
}

// earlier reports that a message from an earlier term arrived. The node ignores it or informs the
// leader about the later term.
func (r *report) earlier(m *message) pb.MessageType {
	leads := m.GetType() == pb.MsgApp || m.GetType() == pb.MsgHeartbeat
	if leads && r.sends(pb.MsgAppResp) {
		return r.request(eventHandleEarlierRequest, m, pb.MsgAppResp)
	}

	r.event(eventIgnored, described(m, r.reads))
	return none
}

func (r *report) request(
	name uint32,
	m *message,
	answer pb.MessageType,
	more ...func(*words),
) pb.MessageType {
	reply, held := constant(nameNil), false
	for _, sent := range r.outcome.messages {
		if sent.message.GetType() == answer {
			reply, held = described(sent.message, r.reads), sent.held
			break
		}
	}

	fields := []func(*words){
		described(m, r.reads),
		reply,
		boolean(held),
		integer(r.after.last),
		integer(r.after.commit),
	}
	r.event(name, append(fields, more...)...)
	return answer
}

// next returns the index from which a leader continues to send entries to a node that answered. If
// the leader has already sent entries in this action, this is the index before them.
func (r *report) next(peer uint64) uint64 {
	if r.after.role != raft.StateLeader {
		return 0
	}

	next := uint64(0)
	r.node.raft.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if id == peer {
			next = progress.Next
		}
	})

	for _, sent := range r.outcome.messages {
		if sent.message.GetType() == pb.MsgApp && sent.message.GetTo() == peer {
			return min(next, sent.message.GetIndex()+1)
		}
	}
	return next
}

// confirmWrites answers the writes that a leader has applied.
func (r *report) confirmWrites() {
	if r.after.role != raft.StateLeader {
		return
	}
	for _, value := range written(r.outcome.applied) {
		r.out.succeed(r.node.id, value, nil)
	}
}

// values returns the result of a read after the entries up to an index are applied.
func (r *report) values(index uint64) func(*words) {
	disk := &r.node.disk
	last := max(disk.base.last, min(index, disk.last()))
	later := disk.entries[:last-disk.base.last]
	return numbers(append(slices.Clip(disk.base.written), written(later)...))
}

// written returns the writes of clients in some entries. A new leader's first entry is not a
// write.
func written(all []*entry) []uint64 {
	var written []uint64
	for _, entry := range all {
		if value := number(entry.GetData()); value != 0 && entry.GetType() == pb.EntryNormal {
			written = append(written, value)
		}
	}
	return written
}

// restarted writes that a node restarted, with the log on its disk. It contains the index of the
// first entry if it is not 1.
func (r *report) restarted() {
	fields := append(r.observed(), entries(r.node.disk.entries))
	if first := r.node.disk.base.last + 1; first > 1 {
		r.event(eventRestartedLater, append(fields, integer(first))...)
	} else {
		r.event(eventRestarted, fields...)
	}
}

// observed returns the fields for comparing a node's state with the spec.
func (r *report) observed() []func(*words) {
	b := r.before
	return []func(*words){
		r.self(),
		integer(b.term),
		nodeOrNil(b.vote),
		integer(b.last),
		integer(b.lastTerm),
		integer(b.commit),
	}
}
