package main

import (
	"slices"
	"strings"
)

// parts are the target's options: optional parts of raft, and known bugs to avoid.
type parts struct {
	preVote, transfer, snapshots, membership, nonVoters bool
	// networkTransport behaves as raft.NetworkTransport does by default. Heartbeats then bypass
	// raft's main loop, and pipelines have no buffers.
	networkTransport bool
	// wholeVotes writes the term and the candidate of a vote in one record. raft writes them
	// separately, so a crash can leave a new term with an old candidate.
	wholeVotes bool
	// refusesConflicts refuses a snapshot whose last entry differs from the one in the log. raft
	// keeps the log, and then refuses all entries after the snapshot.
	refusesConflicts bool
	// refusesOlder refuses a snapshot without all entries that the node has applied. raft installs
	// it, so its state machine goes back.
	refusesOlder bool
	// keepsMembers refuses a snapshot if a later log entry changes the membership. raft keeps the
	// entry, but uses the snapshot's members.
	keepsMembers bool
	// dropsTransfers drops a request to start an election if the node is already a candidate. raft
	// accepts the request, and can then start an election without a majority.
	dropsTransfers bool
	// transfersOnce asks for only one transfer to each node in a term. A second one can wait forever
	// for the replication to this node.
	transfersOnce bool
	// queuesRoleChanges passes a heartbeat to the main loop if it changes the node's role or term.
	// Otherwise, the main loop goes on in its former role.
	queuesRoleChanges bool
	// buffersResponses lets a pipeline hold responses that raft no longer reads. Otherwise, the
	// replication to a node can block forever.
	buffersResponses bool
}

func partsOf(options map[string]string) parts {
	on := func(name string) bool { return options[name] == "on" }
	ignored := strings.Split(options["allow-bug"], ",")

	return parts{
		preVote:           on("pre-vote"),
		transfer:          on("transfer"),
		snapshots:         on("snapshots"),
		membership:        on("membership"),
		nonVoters:         on("non-voters"),
		networkTransport:  on("network-transport"),
		wholeVotes:        slices.Contains(ignored, "torn_vote"),
		refusesConflicts:  slices.Contains(ignored, "snapshot_conflict"),
		refusesOlder:      slices.Contains(ignored, "older_snapshot"),
		keepsMembers:      slices.Contains(ignored, "snapshot_members"),
		dropsTransfers:    slices.Contains(ignored, "earlier_members"),
		transfersOnce:     slices.Contains(ignored, "transfer_flag_outlives_term"),
		queuesRoleChanges: slices.Contains(ignored, "heartbeat_race"),
		buffersResponses:  slices.Contains(ignored, "stuck_pipeline"),
	}
}

// One in this many client requests transfers leadership.
const transferEvery = 3

// transferee returns the node to which a client request transfers leadership. Each node except the
// leader is chosen in turn.
func (p parts) transferee(value uint64, leader, nodes int) (int, bool) {
	if !p.transfer || nodes < 2 || value%transferEvery != 0 {
		return 0, false
	}

	turn := int(value / transferEvery % uint64(nodes-1))
	return (leader + 1 + turn) % nodes, true
}

// One in this many client requests adds or removes a member.
const changeEvery = 4

// changedMember returns the node that a client request adds or removes. Each node gets its turn.
func (p parts) changedMember(value uint64, nodes int) (int, bool) {
	return int(value / changeEvery % uint64(nodes)), p.membership && value%changeEvery == 0
}

// One in this many client requests changes whether a node votes.
const suffrageEvery = 5

// changedVoter returns the node that a client request promotes, demotes or adds as a non-voter. Each
// node gets its turn.
func (p parts) changedVoter(value uint64, nodes int) (int, bool) {
	return int(value / suffrageEvery % uint64(nodes)), p.nonVoters && value%suffrageEvery == 0
}
