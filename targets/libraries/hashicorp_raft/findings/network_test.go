package findings

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// listen returns the library's TCP transport on a loopback address.
func listen(t *testing.T) *raft.NetworkTransport {
	transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, 3, time.Second, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { transport.Close() })
	return transport
}

// startWithPeers starts a server whose two peers the test plays, and returns all three transports.
func startWithPeers(t *testing.T) (*raft.Raft, []*raft.NetworkTransport) {
	transports := []*raft.NetworkTransport{listen(t), listen(t), listen(t)}

	var cluster raft.Configuration
	for _, transport := range transports {
		address := transport.LocalAddr()
		cluster.Servers = append(cluster.Servers,
			raft.Server{ID: raft.ServerID(address), Address: address})
	}

	config := raft.DefaultConfig()
	config.LocalID = cluster.Servers[0].ID
	config.Logger = hclog.NewNullLogger()

	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	err := raft.BootstrapCluster(config, store, store, snapshots, transports[0], cluster)
	if err != nil {
		t.Fatal(err)
	}
	server, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, transports[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Shutdown() })
	return server, transports
}

// agree grants or accepts a request.
func agree(rpc raft.RPC) {
	switch request := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		rpc.Respond(&raft.RequestPreVoteResponse{Term: request.Term, Granted: true}, nil)
	case *raft.RequestVoteRequest:
		rpc.Respond(&raft.RequestVoteResponse{Term: request.Term, Granted: true}, nil)
	case *raft.AppendEntriesRequest:
		rpc.Respond(&raft.AppendEntriesResponse{Term: request.Term, Success: true}, nil)
	}
}

// A vote must not elect a server in a later term, which has another leader.
func TestLateVoteWinsTheTermOfAHeartbeat(t *testing.T) {
	server, transports := startWithPeers(t)
	address, voter, leader := transports[0].LocalAddr(), transports[1], transports[2]

	// One peer grants the pre-vote. It also grants the vote, but that response is slow.
	agree(<-voter.Consumer())
	vote := <-voter.Consumer()
	later := vote.Command.(*raft.RequestVoteRequest).Term + 1

	// The other peer has won the next term.
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	header.ID, header.Addr = []byte(leader.LocalAddr()), []byte(leader.LocalAddr())
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: header, Term: later}
	err := leader.AppendEntries("", address, heartbeat, &raft.AppendEntriesResponse{})
	if err != nil {
		t.Fatal(err)
	}

	agree(vote)
	time.Sleep(100 * time.Millisecond)
	if server.State() == raft.Leader && server.CurrentTerm() == later {
		t.Errorf("the server leads term %d, in which nobody has voted for it", later)
	}
}

// A leader must go on replicating to a follower that has refused some requests.
func TestPipelineBlocksForever(t *testing.T) {
	server, transports := startWithPeers(t)
	go func() {
		for rpc := range transports[1].Consumer() {
			agree(rpc)
		}
	}()

	// The second follower is slow, and refuses every third request.
	var requests atomic.Int64
	go func() {
		for rpc := range transports[2].Consumer() {
			request, ok := rpc.Command.(*raft.AppendEntriesRequest)
			if ok && request.PrevLogEntry > 0 {
				time.Sleep(10 * time.Millisecond)
				if requests.Add(1)%3 == 0 {
					refusal := &raft.AppendEntriesResponse{Term: request.Term}
					refusal.LastLog = request.PrevLogEntry - 1
					rpc.Respond(refusal, nil)
					continue
				}
			}
			agree(rpc)
		}
	}()

	for server.State() != raft.Leader {
		time.Sleep(10 * time.Millisecond)
	}
	for range 1000 {
		server.Apply([]byte("value"), time.Second)
		time.Sleep(2 * time.Millisecond)
	}

	before := requests.Load()
	time.Sleep(5 * time.Second)
	if server.State() == raft.Leader && requests.Load() == before {
		t.Error("the leader has sent the follower only heartbeats for 5 seconds")
	}
}
