package main

import (
	"fmt"
	"hash/fnv"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// system is a cluster.
type system struct {
	nodes []*node
	parts parts
	// sent contains all messages of an execution. modelfuzz receives only their numbers.
	sent          []*message
	reads         readBook
	out, returned words
	failure       string
	// failureText is the failure description, in C memory.
	failureText unsafe.Pointer
}

func newSystem(nodes int, parts parts) *system {
	s := &system{nodes: make([]*node, nodes), parts: parts}
	for i := range s.nodes {
		s.nodes[i] = &node{id: uint8(i)}
	}
	s.reset()
	return s
}

func (s *system) reset() {
	voters := make([]uint64, len(s.nodes))
	for i := range voters {
		voters[i] = uint64(i) + 1
	}

	for _, n := range s.nodes {
		*n = node{
			id:    n.id,
			parts: s.parts,
			safe:  disk{base: base{members: members{voters: voters}}},
		}
	}

	s.sent = nil
	s.reads = readBook{}
	s.out.length = 0
	s.failure = ""
}

// do lets a node act. If raft panics, the cluster cannot continue, and the panic is the failure.
func (s *system) do(n *node, step func(*system, *node)) (ok bool) {
	defer func() {
		if panicked := recover(); panicked != nil {
			s.failure, ok = fmt.Sprint(panicked), false
		}
	}()

	step(s, n)
	return true
}

// run calls raft, processes its requests and writes the events. If an applied entry changes the
// members, raft is called again.
func (s *system) run(n *node, step func(*raft.RawNode), reason func(*report) pb.MessageType) {
	before := n.nodeStatus()
	step(n.raft)

	for {
		did := s.report(n, before, n.processReady())
		s.end(&did, reason(&did))
		if n.change == nil {
			return
		}

		before = n.nodeStatus()
		n.changes()
		index := n.applied
		reason = func(r *report) pb.MessageType { return r.changed(index) }
	}
}

// event writes one event.
func event(name uint32, fields ...func(*words)) func(*report) pb.MessageType {
	return func(r *report) pb.MessageType {
		r.event(name, append([]func(*words){r.self()}, fields...)...)
		return none
	}
}

func (s *system) start(n *node, again bool) {
	if err := n.start(quiet{}); err != nil {
		panic("raft does not start: " + err.Error())
	}

	s.run(n, func(*raft.RawNode) {}, func(r *report) pb.MessageType {
		if again {
			r.restarted()
		}
		return none
	})
}

func (s *system) receive(n *node, message *message) {
	// Later events show whether raft refused the message.
	arrive := func(raft *raft.RawNode) { _ = step(raft, message) }
	s.run(n, arrive, func(r *report) pb.MessageType { return r.arrival(message) })
}

func (s *system) pass(n *node, step func(*raft.RawNode)) {
	s.run(n, step, (*report).timeout)
}

// timeout fires a node's timer. It also aborts a leadership transfer. With pre-votes, there may be
// no further elections, so an old leader learns about a new one only from heartbeats.
func (s *system) timeout(raft *raft.RawNode) {
	for ticks := 0; ticks < heartbeatTick && s.parts.preVote && leads(raft); ticks++ {
		raft.Tick()
	}
	for ticks := 0; ticks < 2*electionTick && raft.BasicStatus().LeadTransferee != 0; ticks++ {
		raft.Tick()
	}
	_ = raft.Campaign()
}

func (s *system) write(n *node, value uint64) {
	if to := s.parts.transferee(value, n.id, len(s.nodes)); to != 0 {
		transfer := func(raft *raft.RawNode) { raft.TransferLeader(to) }
		s.run(n, transfer, event(eventTransferLeader, nodeOrNil(to)))
		return
	}
	if member := s.parts.changedMember(value, len(s.nodes)); member != 0 {
		s.change(n, value, member)
		return
	}
	if wanted, how := s.parts.wantedMembers(value, len(s.nodes)); wanted != nil {
		s.propose(n, n.members.to(wanted, how, value))
		return
	}

	// If raft drops the proposal, the log does not grow.
	step := func(raft *raft.RawNode) { _ = raft.Propose(bytesOf(value)) }
	s.run(n, step, func(r *report) pb.MessageType {
		if r.after.last > r.before.last {
			r.event(eventClientRequest, r.self(), integer(value), integer(r.after.last),
				integer(r.after.term))
		}
		return none
	})
}

// change asks a leader to add or remove a member. At least two members remain.
func (s *system) change(n *node, value, member uint64) {
	kind := pb.ConfChangeAddNode
	if n.members.has(member) {
		if len(n.members.voters) <= 2 {
			return
		}
		kind = pb.ConfChangeRemoveNode
	}

	s.propose(n, &change{value: value, singles: []single{{member, kind}}, old: true})
}

// propose asks a leader to change the members, unless they are already equal.
func (s *system) propose(n *node, c *change) {
	if len(c.singles) == 0 && !n.members.joint() {
		return
	}

	// If raft drops the proposal, the log does not grow.
	step := func(raft *raft.RawNode) { _ = raft.ProposeConfChange(c.encoded()) }
	s.run(n, step, func(r *report) pb.MessageType {
		r.proposed(c)
		return none
	})
}

func (s *system) read(n *node, id uint64) {
	context, again := id, false
	if s.parts.retryReads {
		context, again = retried(id)
	}

	// If heartbeats contain the context, both attempts are one read in the spec.
	asks := uint32(eventClientRead)
	if !countsReads {
		id = context
		if again {
			asks = eventRetryRead
		}
	}

	s.reads.add(uint64(n.id)+1, n.nodeStatus().term, asked{read: id, context: context})
	s.run(n, func(raft *raft.RawNode) { raft.ReadIndex(bytesOf(context)) },
		event(asks, integer(id)))
}

func (s *system) synced(n *node) {
	s.run(n, func(*raft.RawNode) { n.sync() }, func(r *report) pb.MessageType {
		r.event(eventSynced, r.observed()...)
		return none
	})
}

// end writes the remaining events, and the node's messages and writes.
func (s *system) end(report *report, explained pb.MessageType) {
	report.rest(explained)
	if report.outcome.wrote {
		s.out.record(recordWrote, report.node.id, 0, func() {})
	}

	for _, sent := range report.outcome.messages {
		kind := uint64(recordSend)
		if sent.held {
			kind = recordSendSynced
		}
		s.out.record(kind, report.node.id, uint8(sent.message.GetTo()-1), func() {
			// The message is its number, which has eight bytes.
			s.out.put(8)
			s.out.put(uint64(len(s.sent)))
		})
		s.sent = append(s.sent, sent.message)
	}
}

// digest hashes every node's memory and disk.
func (s *system) digest() uint64 {
	hash := fnv.New64a()
	for _, n := range s.nodes {
		fmt.Fprintln(hash, n.id, n.raft != nil, n.safe.hardState, n.safe.base, n.safe.entries)
		if n.raft != nil {
			fmt.Fprintln(hash, n.nodeStatus(), n.members, n.disk.base, n.disk.entries)
		}
	}
	return hash.Sum64() | 1
}
