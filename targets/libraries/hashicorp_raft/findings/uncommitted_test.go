package findings

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// All servers must apply the same entries.
func TestFollowerAppliesUncommittedEntries(t *testing.T) {
	unchanged := func(transport *raft.InmemTransport) raft.Transport { return transport }
	servers := start(t, time.Second, unchanged)
	old := waitForLeader(t, servers)
	others := without(servers, old)
	old.write(t, "first")

	// The leader loses its connections, and writes two entries that nobody else gets.
	old.transport.DisconnectAll()
	for _, s := range others {
		s.transport.Disconnect(old.address())
	}
	last := old.LastIndex()
	old.Apply([]byte("lost"), time.Second)
	old.Apply([]byte("lost"), time.Second)
	for old.LastIndex() < last+2 {
		time.Sleep(time.Millisecond)
	}

	// The next leader's disk is slow when it writes its first entry.
	stalls <- 1500 * time.Millisecond
	next := waitForLeader(t, others)
	for next.LastIndex() == last {
		time.Sleep(time.Millisecond)
	}

	next.transport.Connect(old.address(), old.transport)
	next.write(t, "second")
	time.Sleep(time.Second)
	next.write(t, "third")
	time.Sleep(time.Second)

	oldValues := fmt.Sprintf("%s", old.machine.Logs())
	newValues := fmt.Sprintf("%s", next.machine.Logs())
	if oldValues != newValues {
		t.Errorf("the old leader applied %s, and the new one %s", oldValues, newValues)
	}
}
