package findings

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A term must have one leader. Two leaders acknowledge different writes for the same log index.
func TestTwoServersLeadTheSameTerm(t *testing.T) {
	// With synctest's simulated clock, machine load does not matter.
	synctest.Test(t, func(t *testing.T) { electWhileAddingServer(t, true) })
}

// The same network is harmless without the leadership transfers.
func TestControlWithoutTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { electWhileAddingServer(t, false) })
}

func electWhileAddingServer(t *testing.T, withTransfers bool) {
	// synctest requires that all goroutines end, so calls must time out after the shutdown.
	t.Cleanup(func() { time.Sleep(time.Minute) })

	net := &network{
		late:            make(chan call, 1000),
		releasePreVotes: make(chan struct{}),
		releaseAnswers:  make(chan struct{}),
	}
	servers := startMembers(t, 4, 3, time.Second, func(inner *raft.InmemTransport) raft.Transport {
		return &controlled{inner, net}
	})

	net.old = waitForLeader(t, servers)
	followers := without(servers[:3], net.old)
	a, b := followers[0], followers[1]
	net.a, net.b = a, b
	net.added = servers[3]
	net.old.write(t, "first")
	time.Sleep(100 * time.Millisecond)

	// The leader tries to transfer its leadership to each follower. Both requests are late.
	if withTransfers {
		for _, s := range followers {
			if net.old.LeadershipTransferToServer(s.id(), s.address()).Error() == nil {
				t.Fatal("the leadership was transferred")
			}
			time.Sleep(100 * time.Millisecond)
		}
	}

	// The leader adds a server. The followers hear nothing and ask each other for pre-votes.
	net.phase.Store(electing)
	net.old.AddVoter(net.added.id(), net.added.address(), 0, 0)
	for a.State() != raft.Candidate || b.State() != raft.Candidate {
		time.Sleep(time.Millisecond)
	}
	close(net.releasePreVotes)
	synctest.Wait()

	// The late requests arrive, and then the answers to the pre-votes.
	for range len(net.late) {
		if err := (<-net.late).deliver(); err != nil {
			t.Fatal(err)
		}
	}
	close(net.releaseAnswers)
	time.Sleep(100 * time.Millisecond)
	if a.State() == raft.Leader && b.State() == raft.Leader && a.CurrentTerm() == b.CurrentTerm() {
		t.Errorf("two servers lead term %d", a.CurrentTerm())
	}

	// Both leaders reach the two other servers.
	net.phase.Store(split)
	second := a.Apply([]byte("second"), time.Second)
	other := b.Apply([]byte("other"), time.Second)
	if second.Error() == nil && other.Error() == nil {
		t.Errorf("both writes are confirmed, but one leader applied %s and the other %s",
			a.machine.Logs(), b.machine.Logs())
	}
}

// The phases of the test.
const (
	connected int32 = iota
	electing
	split
)

var errTimeout = errors.New("i/o timeout")

// call is a request from one server to another server.
type call struct {
	from, to raft.ServerAddress
	request  any
	// deliver passes the request to the receiver and waits for the answer.
	deliver func() error
}

func (c call) goes(from, to *server) bool {
	return c.from == from.address() && c.to == to.address()
}

func (c call) isBetween(a, b *server) bool { return c.goes(a, b) || c.goes(b, a) }

// network delivers, delays or loses each call.
type network struct {
	phase atomic.Int32
	// old is the first leader, a and b are its followers, and added is the new member.
	old, a, b, added *server
	// late has the requests that arrive after their sender has given up.
	late chan call
	// The test closes these channels when pre-votes and their answers may arrive.
	releasePreVotes, releaseAnswers chan struct{}
}

func (n *network) handle(c call) error {
	if _, isTransfer := c.request.(*raft.TimeoutNowRequest); isTransfer {
		n.late <- c
		return errTimeout
	}

	phase := n.phase.Load()
	if phase == electing {
		return n.handleDuringElection(c)
	}
	if phase == split && c.isBetween(n.a, n.b) {
		return errTimeout
	}
	return c.deliver()
}

func (n *network) handleDuringElection(c call) error {
	switch c.request.(type) {
	case *raft.AppendEntriesRequest:
		if c.goes(n.old, n.a) || c.goes(n.old, n.b) {
			n.late <- c
		}
	case *raft.RequestPreVoteRequest:
		if c.isBetween(n.a, n.b) {
			<-n.releasePreVotes
			err := c.deliver()
			<-n.releaseAnswers
			return err
		}
	case *raft.RequestVoteRequest:
		// Each candidate reaches one voter.
		if c.goes(n.a, n.old) || c.goes(n.b, n.added) {
			return c.deliver()
		}
	}
	return errTimeout
}

// controlled is a transport that passes each request to the test network.
type controlled struct {
	*raft.InmemTransport
	network *network
}

func (c *controlled) AppendEntries(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	deliver := func() error { return c.InmemTransport.AppendEntries(id, to, request, response) }
	return c.network.handle(call{c.LocalAddr(), to, request, deliver})
}

func (c *controlled) RequestVote(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.RequestVoteRequest, response *raft.RequestVoteResponse,
) error {
	deliver := func() error { return c.InmemTransport.RequestVote(id, to, request, response) }
	return c.network.handle(call{c.LocalAddr(), to, request, deliver})
}

func (c *controlled) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse,
) error {
	deliver := func() error { return c.InmemTransport.RequestPreVote(id, to, request, response) }
	return c.network.handle(call{c.LocalAddr(), to, request, deliver})
}

func (c *controlled) TimeoutNow(
	id raft.ServerID, to raft.ServerAddress,
	request *raft.TimeoutNowRequest, response *raft.TimeoutNowResponse,
) error {
	deliver := func() error { return c.InmemTransport.TimeoutNow(id, to, request, response) }
	return c.network.handle(call{c.LocalAddr(), to, request, deliver})
}

func (c *controlled) AppendEntriesPipeline(
	raft.ServerID, raft.ServerAddress,
) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}
