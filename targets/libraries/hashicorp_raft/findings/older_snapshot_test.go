package findings

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// losesAnswer returns a transport that loses the answer to the first entries after a snapshot.
func losesAnswer(transport *raft.InmemTransport) raft.Transport {
	lossy := &filtered{transport, make(chan raft.RPC)}

	go func() {
		installed, lost := false, false
		for request := range transport.Consumer() {
			switch command := request.Command.(type) {
			case *raft.InstallSnapshotRequest:
				installed = true
			case *raft.AppendEntriesRequest:
				if installed && !lost && len(command.Entries) > 0 {
					lost = true
					// Nobody reads this channel.
					request.RespChan = make(chan raft.RPCResponse, 1)
				}
			}
			lossy.requests <- request
		}
	}()
	return lossy
}

// A follower must keep the entries that it has applied, and accept later ones.
func TestOlderSnapshotReplacesNewerState(t *testing.T) {
	servers := start(t, 300*time.Millisecond, losesAnswer)
	leader := waitForLeader(t, servers)
	follower := without(servers, leader)[0]

	write := func(entries int) {
		var last raft.ApplyFuture
		for range entries {
			last = leader.Apply([]byte("entry"), time.Second)
		}
		if err := last.Error(); err != nil {
			t.Fatal(err)
		}
	}

	// The follower misses entries that the leader then replaces by a snapshot.
	leader.transport.Disconnect(follower.address())
	write(int(raft.DefaultConfig().TrailingLogs) + 100)
	if err := leader.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	write(10)

	// The follower receives the snapshot and the last 10 entries. The leader does not get the
	// answer and tries again.
	leader.transport.Connect(follower.address(), follower.transport)
	most := 0
	for range 10000 {
		applied := len(follower.machine.Logs())
		if applied < most {
			t.Errorf("the follower went back from %d to %d entries", most, applied)
			break
		}
		most = applied
		time.Sleep(time.Millisecond)
	}

	write(1)
	time.Sleep(2 * time.Second)
	if missing := len(leader.machine.Logs()) - len(follower.machine.Logs()); missing > 0 {
		t.Errorf("the follower still lacks %d entries", missing)
	}
}
