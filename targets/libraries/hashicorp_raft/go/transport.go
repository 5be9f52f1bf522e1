package main

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

// transport sends raft's RPCs as messages, and passes those of other nodes to the [inbox].
type transport struct {
	node *node
	// calls is the number of the last call. It starts at a random number, so an answer to a call
	// from before a crash belongs to no call.
	calls   uint64
	waiting map[uint64]chan answer
	// elections has a value after the node started an election.
	elections chan struct{}
}

// answer is a response or an error from the other node.
type answer struct {
	response any
	failure  string
}

// callTimeout is how long a call waits for its answer.
const callTimeout = 300 * time.Millisecond

var errTimeout = errors.New("i/o timeout")

func newTransport(n *node) *transport {
	// Package math/rand returns the same numbers after each start, because its state is part of the
	// saved program.
	var first [8]byte
	rand.Read(first[:])

	return &transport{
		node:      n,
		calls:     binary.LittleEndian.Uint64(first[:]),
		waiting:   map[uint64]chan answer{},
		elections: make(chan struct{}, 1),
	}
}

// ask sends a request and returns a function that waits for the response.
func (t *transport) ask(to raft.ServerAddress, request any, data []byte) func() (any, error) {
	t.calls++
	call, answers := t.calls, make(chan answer, 1)
	t.waiting[call] = answers

	message := content(t.node.id, idOf(to), request, nil)
	t.node.committed()
	switch request.(type) {
	case *raft.AppendEntriesRequest:
		modelfuzz.Event("Send", "i", t.node.self(), "sent", modelfuzz.Set{message})
	case *raft.InstallSnapshotRequest:
		modelfuzz.Event("SendSnapshot", "i", t.node.self(), "m", message)
	case *raft.TimeoutNowRequest:
		modelfuzz.Event("SendTimeoutNow", "i", t.node.self(), "m", message)
	case *raft.RequestVoteRequest:
		modelfuzz.Event("SendVoteRequest", "i", t.node.self(), "m", message)
		t.startedElection()
	case *raft.RequestPreVoteRequest:
		t.startedElection()
	}

	body := buffer[:0].number(call).bool(false).command(request).bytes(data)
	modelfuzz.Send(idOf(to), modelfuzz.Message{Body: body, Content: message})

	timer := time.NewTimer(callTimeout)
	return func() (any, error) {
		defer delete(t.waiting, call)
		defer timer.Stop()

		select {
		case answer := <-answers:
			if answer.failure != "" {
				return nil, errors.New(answer.failure)
			}
			return answer.response, nil
		case <-timer.C:
			return nil, errTimeout
		}
	}
}

// startedElection ends a call of [node.Timeout], which waits for an election.
func (t *transport) startedElection() {
	select {
	case t.elections <- struct{}{}:
	default:
	}
}

// call sends a request and waits for the response.
func call[T any](t *transport, to raft.ServerAddress, request any, response *T, data []byte) error {
	got, err := t.ask(to, request, data)()
	if err == nil {
		*response = *got.(*T)
	}
	return err
}

// receive passes a request to raft, or a response to the call that waits for it.
func (t *transport) receive(from int, message modelfuzz.Message) {
	in := input{message.Body}
	call := in.number()
	if isResponse := in.bool(); isResponse {
		t.receiveResponse(from, call, in, message)
	} else {
		t.node.inbox.receive(from, call, in, message.Content)
	}
}

func (t *transport) receiveResponse(from int, call uint64, in input, message modelfuzz.Message) {
	failure := string(in.bytes())
	answers := t.waiting[call]
	if answers == nil {
		// The call timed out, or it began before a crash.
		return
	}
	delete(t.waiting, call)

	if failure != "" {
		answers <- answer{failure: failure}
		return
	}
	response := in.command()
	t.node.answered(from, response, message.Content)
	answers <- answer{response: response}
}

func (t *transport) RequestVote(
	_ raft.ServerID,
	to raft.ServerAddress,
	request *raft.RequestVoteRequest,
	response *raft.RequestVoteResponse,
) error {
	return call(t, to, request, response, nil)
}

func (t *transport) RequestPreVote(
	_ raft.ServerID,
	to raft.ServerAddress,
	request *raft.RequestPreVoteRequest,
	response *raft.RequestPreVoteResponse,
) error {
	return call(t, to, request, response, nil)
}

func (t *transport) AppendEntries(
	_ raft.ServerID,
	to raft.ServerAddress,
	request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse,
) error {
	return call(t, to, request, response, nil)
}

func (t *transport) InstallSnapshot(
	_ raft.ServerID,
	to raft.ServerAddress,
	request *raft.InstallSnapshotRequest,
	response *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return call(t, to, request, response, snapshot)
}

func (t *transport) TimeoutNow(
	_ raft.ServerID,
	to raft.ServerAddress,
	request *raft.TimeoutNowRequest,
	response *raft.TimeoutNowResponse,
) error {
	return call(t, to, request, response, nil)
}

func (t *transport) Consumer() <-chan raft.RPC     { return t.node.inbox.offered }
func (t *transport) LocalAddr() raft.ServerAddress { return addressOf(t.node.id) }

func (t *transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

func (t *transport) DecodePeer(address []byte) raft.ServerAddress {
	return raft.ServerAddress(address)
}

func (t *transport) SetHeartbeatHandler(handler func(raft.RPC)) { t.node.inbox.heartbeat = handler }
