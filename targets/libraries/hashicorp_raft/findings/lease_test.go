package findings

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader that hears from nobody must step down when its lease of 500 ms ends.
func TestFailedRequestsExtendTheLease(t *testing.T) {
	var loses atomic.Bool
	servers := start(t, 300*time.Millisecond, func(transport *raft.InmemTransport) raft.Transport {
		lossy := &filtered{transport, make(chan raft.RPC)}
		go func() {
			for request := range transport.Consumer() {
				if !loses.Load() {
					lossy.requests <- request
				}
			}
		}()
		return lossy
	})

	// Pipelines begin after the first entries.
	old := waitForLeader(t, servers)
	old.write(t, "first")
	time.Sleep(300 * time.Millisecond)

	loses.Store(true)
	begin := time.Now()
	for old.State() == raft.Leader {
		time.Sleep(5 * time.Millisecond)
	}

	if took := time.Since(begin); took > 600*time.Millisecond {
		t.Errorf("the leader stepped down after %v", took.Round(10*time.Millisecond))
	}
}
