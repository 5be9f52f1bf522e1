package main

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

// members is a configuration as it appears in events.
type members struct{ voters, nonVoters modelfuzz.Set }

func membersIn(configuration raft.Configuration) members {
	var m members
	for _, server := range configuration.Servers {
		id := modelfuzz.ID(idOf(server.ID))
		if server.Suffrage == raft.Voter {
			m.voters = append(m.voters, id)
		} else {
			m.nonVoters = append(m.nonVoters, id)
		}
	}
	return m
}

func (m members) isVoter(id int) bool    { return slices.Contains(m.voters, any(modelfuzz.ID(id))) }
func (m members) isNonVoter(id int) bool { return slices.Contains(m.nonVoters, any(modelfuzz.ID(id))) }

// decoded has the members of each encoded configuration so far, because decoding is slow.
var decoded = map[string]members{}

// membersOf returns the members in an entry that changes them.
func membersOf(log *raft.Log) members {
	known, ok := decoded[string(log.Data)]
	if !ok {
		known = membersIn(raft.DecodeConfiguration(log.Data))
		decoded[string(log.Data)] = known
	}
	return known
}

// members returns the members that the node uses.
func (n *node) members() members { return membersIn(n.raft.GetConfiguration().Configuration()) }

// minVoters is the number of voters that clients leave in the cluster.
const minVoters = 2

// changeMember adds a voter, or removes a member.
func (n *node) changeMember(id int) {
	current, address := n.members(), addressOf(id)

	if !current.isVoter(id) && !current.isNonVoter(id) {
		n.raft.AddVoter(raft.ServerID(address), address, 0, time.Second)
	} else if current.isNonVoter(id) || len(current.voters) > minVoters {
		n.raft.RemoveServer(raft.ServerID(address), 0, time.Second)
	}
}

// changeVoter adds a non-voter, promotes one, or demotes a voter.
func (n *node) changeVoter(id int) {
	current, address := n.members(), addressOf(id)

	switch {
	case current.isNonVoter(id):
		n.raft.AddVoter(raft.ServerID(address), address, 0, time.Second)
	case !current.isVoter(id):
		n.raft.AddNonvoter(raft.ServerID(address), address, 0, time.Second)
	case len(current.voters) > minVoters:
		n.raft.DemoteVoter(raft.ServerID(address), 0, time.Second)
	}
}
