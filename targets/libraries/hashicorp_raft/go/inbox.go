package main

import (
	"bytes"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

// inbox passes requests to raft and sends its responses.
//
// The main loop gets one request at a time, so that each of its steps can name its request.
type inbox struct {
	node *node
	// offered is the channel that the main loop reads. It has room for the current request.
	offered chan raft.RPC
	// current is the request that the main loop handles or will handle next, or nil.
	current *request
	// queue has the later requests, which arrived while the main loop was waiting for the disk.
	queue []*request
	// heartbeat is raft's fast path, which runs beside the main loop.
	heartbeat func(raft.RPC)
}

// request is a request from another node.
type request struct {
	from    int
	call    uint64
	content modelfuzz.Value
	rpc     raft.RPC
	answers chan raft.RPCResponse
	// isDelayed indicates whether the request has outlasted a step.
	isDelayed bool
	// flushed acknowledges a marker from [inbox.flush]. It is closed after the response.
	flushed chan struct{}
	// contact is the start of the node's election timeout before a pre-vote request.
	contact time.Time
}

// is returns whether r is a request of this type.
func is[T any](r *request) bool {
	if r == nil {
		return false
	}

	_, ok := r.rpc.Command.(T)
	return ok
}

func (b *inbox) receive(from int, call uint64, in input, content modelfuzz.Value) {
	r := &request{from: from, call: call, content: content, answers: make(chan raft.RPCResponse, 2)}
	command := in.command()
	r.rpc = raft.RPC{Command: command, Reader: bytes.NewReader(in.bytes()), RespChan: r.answers}

	if b.takesFastPath(command) {
		go func() {
			b.heartbeat(r.rpc)
			b.respond(r, <-r.answers)
		}()
		return
	}

	b.queue = append(b.queue, r)
	b.offerNext()
}

// takesFastPath returns whether a request is a heartbeat that bypasses the main loop.
func (b *inbox) takesFastPath(command any) bool {
	n := b.node
	request, ok := command.(*raft.AppendEntriesRequest)
	if !ok || !n.parts.networkTransport {
		return false
	}
	if request.PrevLogEntry > 0 || len(request.Entries) > 0 || request.LeaderCommitIndex > 0 {
		return false
	}

	term := n.raft.CurrentTerm()
	changesRole := request.Term > term || request.Term == term && n.role != raft.Follower
	return !(changesRole && n.parts.queuesRoleChanges)
}

// offerNext offers the oldest request to the main loop, unless that still has another.
func (b *inbox) offerNext() {
	for b.current == nil && len(b.queue) > 0 {
		r := b.queue[0]
		b.queue = b.queue[1:]
		if b.refuses(r) {
			continue
		}

		b.current, r.flushed = r, make(chan struct{})
		b.offered <- r.rpc
		go b.await(r)
	}
}

// refuses returns whether a request must be dropped to avoid a known bug.
func (b *inbox) refuses(r *request) bool {
	return b.node.parts.dropsTransfers && is[*raft.TimeoutNowRequest](r) &&
		b.node.raft.State() == raft.Candidate
}

// dropRefused takes back the current request if the node's new role refuses it.
func (b *inbox) dropRefused() {
	if b.current != nil && b.handling() == nil && b.refuses(b.current) {
		<-b.offered
		b.current.answers <- raft.RPCResponse{Error: errors.New("the node is a candidate")}
	}
}

// handling returns the request that the main loop is handling, or nil.
func (b *inbox) handling() *request {
	if len(b.offered) > 0 {
		return nil
	}
	return b.current
}

// errFlush is not raft's answer, but a marker from [inbox.flush].
var errFlush = errors.New("flush")

// await waits for the main loop's answer to the current request.
func (b *inbox) await(r *request) {
	got := <-r.answers
	for got.Error == errFlush {
		r.flushed <- struct{}{}
		got = <-r.answers
	}

	b.respond(r, got)
	close(r.flushed)

	b.current = nil
	b.offerNext()
}

// settled notes that a step has ended, so that all remaining requests are delayed.
func (b *inbox) settled() {
	if b.current != nil {
		b.current.isDelayed = true
	}
	for _, r := range b.queue {
		r.isDelayed = true
	}
}

// flush waits until an answer that the main loop has given is reported.
//
// Other work piles up while a request waits for the disk. The main loop turns to it right after the
// answer, and would report it before [inbox.await] runs.
func (b *inbox) flush() {
	if r := b.handling(); r != nil && r.isDelayed {
		r.answers <- raft.RPCResponse{Error: errFlush}
		<-r.flushed
	}
}

// respond reports raft's answer, and sends it.
func (b *inbox) respond(r *request, got raft.RPCResponse) {
	body := buffer[:0].number(r.call).bool(true)

	if got.Error != nil {
		b.node.failed(r)
		modelfuzz.Send(r.from, modelfuzz.Message{
			Body:    body.bytes([]byte(got.Error.Error())),
			Content: modelfuzz.Encode(got.Error.Error()),
		})
		return
	}

	reply := content(b.node.id, r.from, got.Response, r.rpc.Command)
	b.node.handled(r, reply)
	modelfuzz.Send(r.from, modelfuzz.Message{
		Body:    body.bytes(nil).command(got.Response),
		Content: reply,
	})
}
