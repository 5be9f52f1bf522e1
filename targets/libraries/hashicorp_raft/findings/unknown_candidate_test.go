package findings

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A cluster whose servers are all running and connected must elect a leader.
func TestNoLeaderAfterReplacingAServer(t *testing.T) { replaceLeader(t, true) }

func TestControlWithoutMissedChange(t *testing.T) { replaceLeader(t, false) }

func replaceLeader(t *testing.T, missesChange bool) {
	unchanged := func(transport *raft.InmemTransport) raft.Transport { return transport }
	servers := startMembers(t, 3, 2, time.Second, unchanged)
	old, added := waitForLeader(t, servers), servers[2]
	follower := without(servers[:2], old)[0]
	old.write(t, "first")

	// The leader adds a third voter. The follower may not hear of it.
	if missesChange {
		old.transport.Disconnect(follower.address())
		time.Sleep(100 * time.Millisecond)
	}
	if err := old.AddVoter(added.id(), added.address(), 0, 0).Error(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(200 * time.Millisecond)

	// The leader removes itself. It cannot commit that without the follower, and steps down.
	old.transport.Disconnect(follower.address())
	time.Sleep(100 * time.Millisecond)
	old.RemoveServer(old.id(), 0, 0).Error()
	old.transport.Connect(follower.address(), follower.transport)

	for range 200 {
		time.Sleep(100 * time.Millisecond)
		if follower.State() == raft.Leader || added.State() == raft.Leader {
			return
		}
	}
	t.Error("all servers are connected, but there is no leader after 20 seconds")
}
