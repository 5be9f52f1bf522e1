package main

import (
	"math/bits"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

// parts are the optional parts of raft.
type parts struct {
	retryReads, preVote, transfer, snapshots bool
	// membership enables single-server changes, and joint enables joint consensus.
	membership, joint bool
	// limitsBytes limits the size of the entries in flight to a follower.
	limitsBytes bool
}

func (p parts) changesMembers() bool { return p.membership || p.joint }

// partsOf parses the options, one on each line.
func partsOf(options string) parts {
	lines := strings.Split(options, "\n")
	on := func(name string) bool { return slices.Contains(lines, name+"=on") }

	return parts{
		retryReads:  on("retry-reads"),
		preVote:     on("pre-vote"),
		transfer:    on("transfer"),
		snapshots:   on("snapshots"),
		membership:  on("membership"),
		joint:       slices.Contains(lines, "membership=joint"),
		limitsBytes: on("limit-bytes"),
	}
}

// compactEvery is the number of entries that a node applies before it compacts its log.
const compactEvery = 4

// One in this many client requests asks for a leadership transfer.
const transferEvery = 3

// transferee returns the node to which a client request transfers leadership, by raft ID. Each node
// except the leader is chosen in turn. The result is 0 for a write.
func (p parts) transferee(value uint64, leader uint8, nodes int) uint64 {
	if !p.transfer || nodes < 2 || value%transferEvery != 0 {
		return 0
	}

	turn := (value / transferEvery) % uint64(nodes-1)
	return (uint64(leader)+1+turn)%uint64(nodes) + 1
}

// One in this many client requests changes a single member.
const changeEvery = 4

// changedMember returns the node that a client request adds or removes, by raft ID. Each node is
// chosen in turn. The result is 0 for a write.
func (p parts) changedMember(value uint64, nodes int) uint64 {
	if !p.membership || value%changeEvery != 0 {
		return 0
	}
	return (value/changeEvery)%uint64(nodes) + 1
}

// One in this many client requests changes the members by joint consensus.
const jointEvery = 2

// wantedMembers returns the members that a client request asks for, by raft IDs, and how they
// change. Each set of two or more nodes is chosen in turn. The result is nil for a write.
func (p parts) wantedMembers(value uint64, nodes int) ([]uint64, pb.ConfChangeTransition) {
	if !p.joint || value%jointEvery != 0 {
		return nil, 0
	}

	// Each bit selects a node. A set that is too small is replaced by its complement.
	turn := value / jointEvery
	chosen := turn % (1 << nodes)
	if bits.OnesCount64(chosen) < 2 {
		chosen = ^chosen
	}

	var wanted []uint64
	for i := range nodes {
		if chosen>>i&1 == 1 {
			wanted = append(wanted, uint64(i)+1)
		}
	}
	return wanted, pb.ConfChangeTransition(turn % 3)
}
