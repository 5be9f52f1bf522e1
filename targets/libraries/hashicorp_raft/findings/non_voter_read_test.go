package findings

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Only voters can confirm that a server still leads.
func TestNonVoterConfirmsTheLeader(t *testing.T) { readFromOldLeader(t, true) }

func TestControlWithoutNonVoter(t *testing.T) { readFromOldLeader(t, false) }

func readFromOldLeader(t *testing.T, reachesNonVoter bool) {
	unchanged := func(transport *raft.InmemTransport) raft.Transport { return transport }
	servers := startMembers(t, 4, 3, time.Second, unchanged)
	old, nonVoter := waitForLeader(t, servers), servers[3]
	others := without(servers[:3], old)

	if err := old.AddNonvoter(nonVoter.id(), nonVoter.address(), 0, 0).Error(); err != nil {
		t.Fatal(err)
	}
	old.write(t, "first")
	time.Sleep(200 * time.Millisecond)

	// A partition separates the leader and the non-voter from the other voters, just after one of
	// those has been told to take over.
	for _, s := range others {
		s.transport.Disconnect(old.address())
		s.transport.Disconnect(nonVoter.address())
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	request := &raft.TimeoutNowRequest{RPCHeader: header}
	next := others[0]
	_, messenger := raft.NewInmemTransport("")
	messenger.Connect(next.address(), next.transport)

	old.transport.DisconnectAll()
	if reachesNonVoter {
		old.transport.Connect(nonVoter.address(), nonVoter.transport)
	}
	err := messenger.TimeoutNow(next.id(), next.address(), request, &raft.TimeoutNowResponse{})
	if err != nil {
		t.Fatal(err)
	}
	waitForLeader(t, others).write(t, "second")

	if old.VerifyLeader().Error() == nil {
		t.Error("a non-voter confirmed the old leader, so a read does not see the second write")
	}
}
