package main

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// members contains the voters. In joint consensus, a quorum needs a majority of the new members and
// a majority of the old members.
type members struct {
	voters, outgoing []uint64
	// auto indicates whether the leader ends the joint consensus by itself.
	auto bool
}

func (m members) has(id uint64) bool {
	return slices.Contains(m.voters, id) || slices.Contains(m.outgoing, id)
}

func (m members) joint() bool { return len(m.outgoing) > 0 }

// single is the effect of a change on one node.
type single struct {
	node uint64
	kind pb.ConfChangeType
}

func (s single) adds() bool { return s.kind == pb.ConfChangeAddNode }

// change is a membership change. An empty change ends a joint consensus.
type change struct {
	// value is the client's value, or 0 if the leader proposed the change itself.
	value      uint64
	singles    []single
	transition pb.ConfChangeTransition
	// old indicates whether the change has the older format for a single member.
	old bool
}

// context encodes the client's value. A change without a client has none.
func (c *change) context() []byte {
	if c.value == 0 {
		return nil
	}
	return bytesOf(c.value)
}

// simple returns whether the change affects one member and needs no joint consensus.
func (c *change) simple() bool {
	return len(c.singles) == 1 && c.transition == pb.ConfChangeTransitionAuto
}

// to returns the change from these members to others. During a joint consensus, this is the change
// that ends it.
func (m members) to(wanted []uint64, transition pb.ConfChangeTransition, value uint64) *change {
	if m.joint() {
		return &change{value: value}
	}

	c := &change{value: value, transition: transition}
	for _, id := range wanted {
		if !slices.Contains(m.voters, id) {
			c.singles = append(c.singles, single{id, pb.ConfChangeAddNode})
		}
	}
	for _, id := range m.voters {
		if !slices.Contains(wanted, id) {
			c.singles = append(c.singles, single{id, pb.ConfChangeRemoveNode})
		}
	}
	return c
}

// auto returns whether the leader ends the joint consensus by itself.
func (c *change) auto() bool {
	return len(c.singles) > 0 && c.transition != pb.ConfChangeTransitionJointExplicit
}

// changedNodes returns the nodes that the change adds or removes.
func (c *change) changedNodes(added bool) func(*words) {
	var chosen []uint64
	for _, one := range c.singles {
		if one.adds() == added {
			chosen = append(chosen, one.node)
		}
	}
	return nodes(chosen)
}

// fields returns the fields of an entry that describe the change in the spec.
func (c *change) fields() []field {
	if c.simple() {
		return []field{
			{nameNode, nodeOrNil(c.singles[0].node)},
			{nameAdds, boolean(c.singles[0].adds())},
		}
	}
	return []field{
		{nameJoins, c.changedNodes(true)},
		{nameLeaves, c.changedNodes(false)},
		{nameAuto, boolean(c.auto())},
	}
}

func changesMembers(entry *entry) bool { return entry.GetType() != pb.EntryNormal }

// changeOf returns the membership change in an entry, or nil.
func changeOf(entry *entry) *change {
	if !changesMembers(entry) {
		return nil
	}

	change, err := decoded(entry)
	if err != nil {
		panic("could not decode a membership change: " + err.Error())
	}
	return change
}
