// The program is one node of a cluster of nats-server. The server is unmodified.
package main

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"modelfuzz"
)

func main() {}

func init() {
	modelfuzz.Tick = 250 * time.Millisecond
	modelfuzz.Register(start)
}

// node is a running server with its client.
type node struct {
	*modelfuzz.TCP
	id     int
	server *server.Server
	client client
	replica
}

func start(c modelfuzz.Cluster) modelfuzz.Node {
	n := &node{TCP: c.Connect(clusterPort), id: c.ID}
	created, err := server.NewServer(optionsOf(c))
	if err != nil {
		panic(err)
	}
	if c.Options["log"] == "on" {
		created.SetLogger(logger{n}, true, false)
	}

	n.server = created
	n.recovers = c.Restarted
	go created.Start()
	go n.client.connect(created, !c.Restarted && c.ID == 0)
	return n
}

// Formed returns whether all servers have the stream.
func (n *node) Formed() bool {
	_, raft := n.stream()
	return n.client.ready && raft != nil && raft.GroupLeader() != ""
}

// AcceptsRequests returns whether the client can publish another value.
func (n *node) AcceptsRequests() bool { return n.client.ready && n.client.waiting < maxWaiting }

// Request publishes a value.
func (n *node) Request(value uint64) {
	modelfuzz.Event("Publish", "v", value)
	go n.client.publish(value)
}

// Timeout lets time pass until the server wants to lead the stream. Other servers need less than a
// second for their timers.
func (n *node) Timeout() {
	_, raft := n.stream()
	if raft == nil || raft.Leader() {
		time.Sleep(time.Second)
		return
	}

	term := raft.Term()
	for left := longestElection; left > 0 && raft.Term() == term; left -= modelfuzz.Tick {
		time.Sleep(modelfuzz.Tick)
	}
}

// longestElection is the time after which each follower starts an election if it does not hear of a
// leader.
const longestElection = 9 * time.Second
