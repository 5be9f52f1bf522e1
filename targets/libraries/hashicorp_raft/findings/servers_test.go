// Package findings reproduces the bugs in ../FINDINGS.md with the published library.
//
// Each test fails as long as its bug exists. Only the controls pass.
package findings

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// server is a raft server with its state machine and its connections to the others.
type server struct {
	*raft.Raft
	machine   *raft.MockFSM
	transport *raft.InmemTransport
}

func (s *server) address() raft.ServerAddress { return s.transport.LocalAddr() }

func (s *server) id() raft.ServerID { return raft.ServerID(s.address()) }

// write applies a value and waits until the server acknowledges it.
func (s *server) write(t *testing.T, value string) {
	t.Helper()
	if err := s.Apply([]byte(value), time.Second).Error(); err != nil {
		t.Fatal(err)
	}
}

// stalls contains the time that the next write to a log takes.
var stalls = make(chan time.Duration, 1)

// disk is a log whose writes can be slow.
type disk struct{ *raft.InmemStore }

func (d disk) StoreLogs(logs []*raft.Log) error {
	select {
	case stall := <-stalls:
		time.Sleep(stall)
	default:
	}
	return d.InmemStore.StoreLogs(logs)
}

// wrapper lets a test change a server's transport.
type wrapper func(*raft.InmemTransport) raft.Transport

// filtered is a transport whose server reads its requests from another channel.
type filtered struct {
	*raft.InmemTransport
	requests chan raft.RPC
}

func (f *filtered) Consumer() <-chan raft.RPC { return f.requests }

// start starts a cluster of three servers whose calls time out after some time.
func start(t *testing.T, timeout time.Duration, wrap wrapper) []*server {
	return startMembers(t, 3, 3, timeout, wrap)
}

// startMembers starts count servers. The first servers are the members of the cluster.
func startMembers(t *testing.T, count, members int, timeout time.Duration, wrap wrapper) []*server {
	var servers []*server
	for range count {
		_, transport := raft.NewInmemTransportWithTimeout("", timeout)
		servers = append(servers, &server{machine: &raft.MockFSM{}, transport: transport})
	}

	var cluster raft.Configuration
	for _, s := range servers[:members] {
		cluster.Servers = append(cluster.Servers, raft.Server{ID: s.id(), Address: s.address()})
	}

	for _, s := range servers {
		for _, other := range servers {
			s.transport.Connect(other.address(), other.transport)
		}
		s.bootstrap(t, cluster, wrap(s.transport))
	}
	return servers
}

// bootstrap starts the server with an empty disk and the default configuration.
func (s *server) bootstrap(t *testing.T, cluster raft.Configuration, transport raft.Transport) {
	config := raft.DefaultConfig()
	config.LocalID = s.id()
	config.Logger = hclog.NewNullLogger()

	store := raft.NewInmemStore()
	snapshots := raft.NewInmemSnapshotStore()
	err := raft.BootstrapCluster(config, store, store, snapshots, transport, cluster)
	if err != nil {
		t.Fatal(err)
	}

	s.Raft, err = raft.NewRaft(config, s.machine, disk{store}, store, snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shutdown() })
}

// without returns all servers except one.
func without(servers []*server, excluded *server) []*server {
	return slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return s == excluded })
}

// waitForLeader returns the first server that becomes a leader.
func waitForLeader(t *testing.T, servers []*server) *server {
	for range 1000 {
		for _, s := range servers {
			if s.State() == raft.Leader {
				return s
			}
		}
		time.Sleep(10 * time.Millisecond)
	}

	t.Fatal("there is no leader")
	return nil
}
