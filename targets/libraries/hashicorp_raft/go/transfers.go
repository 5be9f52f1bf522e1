package main

import (
	"reflect"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

// transfers starts and reports a node's leadership transfers.
type transfers struct {
	node *node
	// flag is raft's record of a transfer in progress, for which it has no public method.
	flag reflect.Value
	// isReported indicates whether the last event began a transfer.
	isReported bool
	// terms has the term of the last transfer to each node.
	terms []uint64
}

func newTransfers(n *node) *transfers {
	state := reflect.ValueOf(n.raft).Elem().FieldByName("leaderState")

	return &transfers{
		node:  n,
		flag:  state.FieldByName("leadershipTransferInProgress"),
		terms: make([]uint64, n.nodes),
	}
}

func (t *transfers) start(to int) {
	term := t.node.raft.CurrentTerm()
	if t.node.parts.transfersOnce && t.terms[to] == term {
		return
	}

	t.terms[to] = term
	t.node.raft.LeadershipTransferToServer(raft.ServerID(addressOf(to)), addressOf(to))
}

// report reports that a transfer began or ended.
func (t *transfers) report() {
	isInProgress := t.flag.Int() != 0
	if isInProgress == t.isReported {
		return
	}

	t.isReported = isInProgress
	if isInProgress {
		modelfuzz.Event("BeginTransfer", "i", t.node.self())
	} else {
		modelfuzz.Event("EndTransfer", "i", t.node.self())
	}
}
