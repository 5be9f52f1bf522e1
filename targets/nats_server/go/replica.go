package main

import (
	"strconv"
	"strings"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
	"modelfuzz"
)

// The server does not export its streams, so this file calls three functions by their names.

//go:linkname lookupStream github.com/nats-io/nats-server/v2/server.(*Account).lookupStream
func lookupStream(account *server.Account, name string) (unsafe.Pointer, error)

//go:linkname storeOf github.com/nats-io/nats-server/v2/server.(*stream).Store
func storeOf(stream unsafe.Pointer) server.StreamStore

//go:linkname raftOf github.com/nats-io/nats-server/v2/server.(*stream).raftNode
func raftOf(stream unsafe.Pointer) server.RaftNode

// replica is the reported state of the stream on a server.
type replica struct {
	// recovers says whether the server started again, and its state was not reported since.
	recovers bool
	// stored is the number of messages.
	stored uint64
	term   uint64
	leads  bool
}

// stream returns the messages and the Raft group of the stream, or nil if the server does not have
// the stream yet.
func (n *node) stream() (server.StreamStore, server.RaftNode) {
	stream, err := lookupStream(n.server.GlobalAccount(), streamName)
	if err != nil {
		return nil, nil
	}
	return storeOf(stream), raftOf(stream)
}

// Settled reports how the stream changed.
func (n *node) Settled() {
	store, raft := n.stream()
	if store == nil || raft == nil {
		return
	}

	self := modelfuzz.ID(n.id)
	var state server.StreamState
	store.FastState(&state)

	// A server that cannot use its messages any more deletes them, and gets them from the others.
	if n.recovers || state.LastSeq < n.stored {
		n.recovers, n.term, n.stored = false, raft.Term(), state.LastSeq
		modelfuzz.Event("Recover", "i", self, "t", n.term, "messages", messages(store, 1, n.stored))
	}

	if term := raft.Term(); term != n.term {
		n.term, n.leads = term, false
		modelfuzz.Event("EnterTerm", "i", self, "t", term)
	}
	if leads := raft.Leader(); leads != n.leads {
		n.leads = leads
		if leads {
			modelfuzz.Event("Lead", "i", self)
		}
	}

	if state.LastSeq != n.stored {
		modelfuzz.Event("Store", "i", self, "first", n.stored+1,
			"messages", messages(store, n.stored+1, state.LastSeq))
		n.stored = state.LastSeq
	}

	for _, confirmed := range n.client.confirmed {
		modelfuzz.Event("Confirm", "v", confirmed.value, "position", confirmed.position)
	}
	n.client.confirmed = nil
}

// messages returns the values in a part of the stream. A missing message counts as 0.
func messages(store server.StreamStore, first, last uint64) modelfuzz.Seq {
	values := modelfuzz.Seq{}
	for position := first; position <= last; position++ {
		value := uint64(0)
		if subject, err := store.SubjectForSeq(position); err == nil {
			value, _ = strconv.ParseUint(strings.TrimPrefix(subject, subjects), 10, 64)
		}
		values = append(values, value)
	}
	return values
}
