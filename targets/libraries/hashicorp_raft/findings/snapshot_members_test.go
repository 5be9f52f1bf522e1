package findings

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Two of five servers must not acknowledge a write, even if one of them installed a snapshot twice.
func TestSnapshotReplacesNewerMembers(t *testing.T) {
	growAndPartition(t, losesAnswer)
}

// The control has the same steps, but loses no answer.
func TestControlWithoutLostAnswer(t *testing.T) {
	growAndPartition(t, func(transport *raft.InmemTransport) raft.Transport { return transport })
}

// growAndPartition adds two servers while a follower is disconnected. Later, it separates the two
// original followers from the other three servers.
func growAndPartition(t *testing.T, wrap wrapper) {
	// The added servers lose no answers.
	started := 0
	servers := startMembers(t, 5, 3, 300*time.Millisecond,
		func(transport *raft.InmemTransport) raft.Transport {
			started++
			if started > 3 {
				return transport
			}
			return wrap(transport)
		})
	leader := waitForLeader(t, servers)
	minority, added := without(servers[:3], leader), servers[3:]
	follower := minority[0]

	// The follower misses a snapshot with three members, and the entries that add two more.
	leader.transport.Disconnect(follower.address())
	for range raft.DefaultConfig().TrailingLogs + 100 {
		leader.write(t, "entry")
	}
	if err := leader.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	for _, s := range added {
		if err := leader.AddVoter(s.id(), s.address(), 0, time.Second).Error(); err != nil {
			t.Fatal(err)
		}
	}

	// The follower receives both. If its answer is lost, it receives the snapshot again.
	leader.transport.Connect(follower.address(), follower.transport)
	members := func() int { return len(follower.GetConfiguration().Configuration().Servers) }
	if !happensSoon(func() bool { return members() == 5 }) {
		t.Fatal("the follower did not receive the new members")
	}
	if happensSoon(func() bool { return members() == 3 }) {
		t.Error("the follower went back from 5 to 3 members")
	}

	for _, s := range minority {
		for _, other := range []*server{leader, added[0], added[1]} {
			s.transport.Disconnect(other.address())
			other.transport.Disconnect(s.address())
		}
	}
	if !happensSoon(func() bool { return follower.State() == raft.Leader }) {
		return
	}

	follower.write(t, "minority")
	leader.write(t, "majority")
	t.Error("both sides of the partition confirmed a write")
}

// happensSoon returns whether a condition becomes true within 10 seconds.
func happensSoon(condition func() bool) bool {
	for range 1000 {
		if condition() {
			return true
		}
		time.Sleep(10 * time.Millisecond)
	}
	return false
}
