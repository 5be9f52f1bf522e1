package main

import (
	"time"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

// lease reports which nodes a leader has heard from. The spec has no clock.
type lease struct {
	node *node
	// heard has the time of each node's last response.
	heard []time.Time
}

// silence is how long a node may not answer before it counts as lost. raft's lease lasts 500 ms,
// but a request that times out can renew it once.
const silence = 1500 * time.Millisecond

// renew gives all nodes more time, after a leader has stored its first entry or a membership change.
func (l *lease) renew() {
	for id := range l.heard {
		l.heard[id] = time.Now()
	}
}

// report reports that the node still leads although it has lost some nodes.
func (l *lease) report() {
	// The main loop cannot step down while it waits for the disk.
	if l.node.role != raft.Leader || l.node.store.pending > 0 {
		return
	}

	var reached modelfuzz.Set
	now := time.Now()
	for id, heard := range l.heard {
		if id == l.node.id || now.Sub(heard) < silence {
			reached = append(reached, modelfuzz.ID(id))
		}
	}

	if len(reached) < len(l.heard) {
		modelfuzz.Event("KeepLease", "i", l.node.self(), "reached", reached)
	}
}
