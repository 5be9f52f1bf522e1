package main

import (
	"encoding/binary"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"modelfuzz"
)

// node is a raft server with its stores, its transport and its state machine.
type node struct {
	id        int
	nodes     int
	raft      *raft.Raft
	links     *transport
	inbox     *inbox
	store     *store
	transfers *transfers
	lease     *lease
	machine   *machine
	parts     parts
	// role is the last role that raft reported.
	role raft.RaftState
	// commit is the last reported commit index.
	commit uint64
	// committedTerm is the term of the last entry that the node committed as the leader.
	committedTerm uint64
	// reported is the index of the last applied entry in an event.
	reported uint64
}

func addressOf(id int) raft.ServerAddress { return raft.ServerAddress("n" + strconv.Itoa(id+1)) }

// idOf returns the number of a node from its address or its ID, which are equal.
func idOf[T ~string | ~[]byte](address T) int {
	number, err := strconv.Atoi(string(address[1:]))
	if err != nil {
		panic("invalid address " + string(address))
	}
	return number - 1
}

func start(c modelfuzz.Cluster) modelfuzz.Node {
	n := &node{id: c.ID, nodes: c.Nodes, parts: partsOf(c.Options), commit: 1}
	n.machine = &machine{node: n}
	n.links = newTransport(n)
	n.inbox = &inbox{node: n, offered: make(chan raft.RPC, 1)}
	n.lease = &lease{node: n, heard: make([]time.Time, c.Nodes)}
	n.store = newStore(n)

	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(addressOf(n.id))
	config.Logger = hclog.NewNullLogger()
	config.NoLegacyTelemetry = true
	config.PreVoteDisabled = !n.parts.preVote
	config.ShutdownOnRemove = false
	config.MaxAppendEntries = 2
	config.CommitTimeout = 200 * time.Millisecond
	config.SnapshotInterval = 1000 * time.Hour
	config.TrailingLogs = 1

	// The initial configuration is on every disk from the beginning.
	var servers raft.Configuration
	for id := range c.Nodes {
		address := addressOf(id)
		servers.Servers = append(servers.Servers, raft.Server{
			ID:      raft.ServerID(address),
			Address: address,
		})
	}
	must(raft.BootstrapCluster(config, n.store, n.store, &n.store.snapshots, n.links, servers))
	decoded[string(n.store.entry(1).Data)] = membersIn(servers)

	n.store.load(c.Disk)
	n.started(c.Restarted)

	started, err := raft.NewRaft(config, n.machine, n.store, n.store, &n.store.snapshots, n.links)
	must(err)
	n.raft = started
	n.transfers = newTransfers(n)
	n.raft.RegisterObserver(raft.NewObserver(nil, false, n.observe))
	return n
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (n *node) Receive(from int, message modelfuzz.Message) { n.links.receive(from, message) }

// Accepts returns whether the node is the leader. For a read, the leader must also know what is
// committed, because it has committed an entry from its term.
func (n *node) Accepts(operation string) bool {
	if operation == "write" {
		return n.raft.State() == raft.Leader
	}
	return n.role == raft.Leader && n.committedTerm == n.raft.CurrentTerm()
}

func (n *node) Handle(call modelfuzz.Call) {
	// The node may have stepped down since it accepted the call, after a write was completed.
	if !n.Accepts(call.Operation) {
		modelfuzz.Fail(call.Number, raft.ErrNotLeader)
		return
	}

	// The value of a write is the number of its call.
	if call.Operation == "write" {
		n.write(call.Number)
	} else {
		n.read(call.Number)
	}
}

// Timeout waits until the node has sent heartbeats as the leader, or until it starts an election.
func (n *node) Timeout() {
	if n.role == raft.Leader {
		time.Sleep(200 * time.Millisecond)
		return
	}

	// An earlier election does not count.
	select {
	case <-n.links.elections:
	default:
	}
	select {
	case <-n.links.elections:
	case <-time.After(2 * time.Second):
	}
}

func (n *node) write(value uint64) {
	if to, ok := n.parts.transferee(value, n.id, n.nodes); ok {
		n.transfers.start(to)
		return
	}
	if member, ok := n.parts.changedMember(value, n.nodes); ok {
		go n.changeMember(member)
		return
	}
	if member, ok := n.parts.changedVoter(value, n.nodes); ok {
		go n.changeVoter(member)
		return
	}

	data := binary.LittleEndian.AppendUint64(nil, value)
	go func() {
		if n.raft.Apply(data, 0).Error() == nil {
			n.machine.done = append(n.machine.done, value)
		}
	}()
}

// read reads the state machine. Its result must contain everything that was committed before, so
// the node first checks that it is still the leader.
func (n *node) read(number uint64) {
	modelfuzz.Event("ClientRead", "i", n.self(), "r", number)

	go func() {
		if n.raft.VerifyLeader().Error() != nil {
			return
		}

		values := modelfuzz.Seq{}
		for _, value := range n.machine.values {
			if value != 0 {
				values = append(values, value)
			}
		}
		modelfuzz.Event("ReadDone", "i", n.self(), "r", number, "index", n.raft.AppliedIndex())
		modelfuzz.Succeed(number, values)
	}()
}
