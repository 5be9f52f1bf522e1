package findings

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// slow is a transport that can hold back the responses to one node.
type slow struct {
	*raft.InmemTransport
	// holds is closed when responses are held, and release when they may arrive.
	holds, release chan struct{}
	// held receives the receiver of each request whose response is held.
	held chan raft.ServerAddress
}

func (s *slow) AppendEntries(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	err := s.InmemTransport.AppendEntries(id, to, request, response)

	select {
	case <-s.holds:
		if err == nil {
			s.held <- to
			<-s.release
		}
	default:
	}
	return err
}

func (s *slow) AppendEntriesPipeline(
	raft.ServerID, raft.ServerAddress,
) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// An old leader must not confirm that it still leads after a new leader has committed a write.
func TestVerifyLeaderCountsResponsesFromBeforeTheRead(t *testing.T) {
	transports := map[raft.ServerAddress]*slow{}
	servers := start(t, time.Second, func(transport *raft.InmemTransport) raft.Transport {
		wrapped := &slow{
			InmemTransport: transport,
			holds:          make(chan struct{}),
			release:        make(chan struct{}),
			held:           make(chan raft.ServerAddress, 100),
		}
		transports[transport.LocalAddr()] = wrapped
		return wrapped
	})

	old := waitForLeader(t, servers)
	others := without(servers, old)
	slow := transports[old.address()]
	old.write(t, "first")

	// A follower answers a heartbeat, but the answer is slow.
	close(slow.holds)
	<-slow.held

	// The leadership moves to another server, and the old leader does not notice.
	for _, s := range others {
		s.transport.Disconnect(old.address())
	}
	next := others[0]
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	request := &raft.TimeoutNowRequest{RPCHeader: header}
	err := old.transport.TimeoutNow(next.id(), next.address(), request, &raft.TimeoutNowResponse{})
	if err != nil {
		t.Fatal(err)
	}
	old.transport.DisconnectAll()
	waitForLeader(t, others).write(t, "second")

	// A client wants to read from the old leader. Then the slow answer arrives.
	verified := old.VerifyLeader()
	time.Sleep(20 * time.Millisecond)
	close(slow.release)
	if verified.Error() == nil {
		t.Error("the old leader confirmed its leadership, so a read does not see the second write")
	}
}
