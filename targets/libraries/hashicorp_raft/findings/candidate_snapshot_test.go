package findings

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Two of three servers must elect a leader once the third has stopped.
func TestNoLeaderAfterACandidateInstallsASnapshot(t *testing.T) { loseLeader(t, true) }

func TestControlWithHeartbeatAfterSnapshot(t *testing.T) { loseLeader(t, false) }

// lossy is a transport that can lose the AppendEntries requests to one server.
type lossy struct {
	*raft.InmemTransport
	victim    *atomic.Value
	installed chan<- struct{}
}

func (l lossy) AppendEntries(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	if l.victim.Load() == to {
		return errors.New("the request was lost")
	}
	return l.InmemTransport.AppendEntries(id, to, request, response)
}

func (l lossy) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (l lossy) InstallSnapshot(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader,
) error {
	err := l.InmemTransport.InstallSnapshot(id, to, request, response, data)
	if err == nil && response.Success {
		l.installed <- struct{}{}
	}
	return err
}

func loseLeader(t *testing.T, missesHeartbeat bool) {
	victim, installed := &atomic.Value{}, make(chan struct{}, 100)
	servers := start(t, time.Second, func(transport *raft.InmemTransport) raft.Transport {
		return lossy{transport, victim, installed}
	})
	leader := waitForLeader(t, servers)
	others := without(servers, leader)
	lagging := others[0]
	leader.write(t, "first")

	// One follower hears nothing, and starts to ask for pre-votes. Its term stays the same.
	victim.Store(lagging.address())
	for lagging.State() != raft.Candidate {
		leader.write(t, "more")
		time.Sleep(100 * time.Millisecond)
	}

	// The leader compacts its log, so it must send that follower a snapshot.
	config := leader.ReloadableConfig()
	config.TrailingLogs = 1
	if err := errors.Join(leader.ReloadConfig(config), leader.Snapshot().Error()); err != nil {
		t.Fatal(err)
	}
	<-installed

	if !missesHeartbeat {
		victim.Store(raft.ServerAddress(""))
		for lagging.State() != raft.Follower {
			time.Sleep(10 * time.Millisecond)
		}
		victim.Store(lagging.address())
	}

	// The leader commits one more entry with the other follower, and stops. No request is lost from now on.
	leader.write(t, "last")
	leader.Shutdown().Error()
	victim.Store(raft.ServerAddress(""))

	for range 300 {
		time.Sleep(100 * time.Millisecond)
		if others[0].State() == raft.Leader || others[1].State() == raft.Leader {
			return
		}
	}
	t.Error("two of three servers are connected, but there is no leader after 30 seconds")
}
