package findings

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// hanging is a transport whose requests with entries for one server can take a long time.
type hanging struct {
	*raft.InmemTransport
	// to is the address of this server, or nil.
	to *atomic.Value
}

func (h hanging) AppendEntries(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	if len(request.Entries) > 0 && h.to.Load() == to {
		time.Sleep(3 * time.Second)
	}
	return h.InmemTransport.AppendEntries(id, to, request, response)
}

func (hanging) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// A transfer must not keep a server from accepting writes in a later term.
func TestTransferOutlivesItsTerm(t *testing.T) { writeAfterTransfers(t, 2) }

func TestControlWithOneTransfer(t *testing.T) { writeAfterTransfers(t, 1) }

func writeAfterTransfers(t *testing.T, transfers int) {
	var slow atomic.Value
	servers := start(t, time.Second, func(transport *raft.InmemTransport) raft.Transport {
		return hanging{transport, &slow}
	})
	old := waitForLeader(t, servers)
	others := without(servers, old)
	lagging := others[0]
	old.write(t, "first")

	// The replication to one follower is busy, so the first transfer to it times out.
	slow.Store(lagging.address())
	old.write(t, "second")
	time.Sleep(100 * time.Millisecond)
	slow.Store(raft.ServerAddress(""))
	old.LeadershipTransferToServer(lagging.id(), lagging.address()).Error()
	time.Sleep(50 * time.Millisecond)

	for range transfers - 1 {
		old.LeadershipTransferToServer(lagging.id(), lagging.address())
	}

	// The leader loses its connections for a moment, and another server takes over.
	old.transport.DisconnectAll()
	for old.State() == raft.Leader {
		time.Sleep(10 * time.Millisecond)
	}
	for _, s := range others {
		old.transport.Connect(s.address(), s.transport)
	}
	time.Sleep(4 * time.Second)

	// The old leader is elected again.
	for old.State() != raft.Leader {
		waitForLeader(t, servers).LeadershipTransferToServer(old.id(), old.address()).Error()
		time.Sleep(100 * time.Millisecond)
	}

	time.Sleep(3 * time.Second)
	err := old.Apply([]byte("third"), time.Second).Error()
	if errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		t.Errorf("the leader of a later term refuses writes: %v", err)
	} else if err != nil {
		t.Fatal(err)
	}
}
