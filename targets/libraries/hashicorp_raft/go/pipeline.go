package main

import (
	"time"

	"github.com/hashicorp/raft"
)

// pipeline sends requests without waiting for the responses. raft uses it when a follower is up to
// date.
type pipeline struct {
	links  *transport
	to     raft.ServerAddress
	sent   chan *pipelined
	done   chan raft.AppendFuture
	closed chan struct{}
}

// buffers returns how many requests and how many responses a pipeline can hold. Two more requests
// can be in flight: the one that is being sent, and the one whose response is next.
func (p parts) buffers() (requests, responses int) {
	if !p.networkTransport {
		requests, responses = 2, 2
	}
	if p.buffersResponses {
		responses = 32
	}
	return requests, responses
}

// pipelined is a request in a pipeline.
type pipelined struct {
	start    time.Time
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	wait     func() (any, error)
	finished chan struct{}
	err      error
}

func (p *pipelined) Start() time.Time                      { return p.start }
func (p *pipelined) Request() *raft.AppendEntriesRequest   { return p.request }
func (p *pipelined) Response() *raft.AppendEntriesResponse { return p.response }

func (p *pipelined) Error() error {
	<-p.finished
	return p.err
}

func (t *transport) AppendEntriesPipeline(
	_ raft.ServerID,
	to raft.ServerAddress,
) (raft.AppendPipeline, error) {
	requests, responses := t.node.parts.buffers()
	p := &pipeline{
		links:  t,
		to:     to,
		sent:   make(chan *pipelined, requests),
		done:   make(chan raft.AppendFuture, responses),
		closed: make(chan struct{}),
	}
	go p.decode()
	return p, nil
}

func (p *pipeline) AppendEntries(
	request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	one := &pipelined{
		start:    time.Now(),
		request:  request,
		response: response,
		finished: make(chan struct{}),
	}
	one.wait = p.links.ask(p.to, request, nil)

	select {
	case p.sent <- one:
		return one, nil
	case <-p.closed:
		return nil, raft.ErrPipelineShutdown
	}
}

// decode completes the requests in order.
func (p *pipeline) decode() {
	for {
		select {
		case one := <-p.sent:
			response, err := one.wait()
			if err == nil {
				*one.response = *response.(*raft.AppendEntriesResponse)
			}
			one.err = err
			close(one.finished)

			select {
			case p.done <- one:
			case <-p.closed:
				return
			}
		case <-p.closed:
			return
		}
	}
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

func (p *pipeline) Close() error {
	close(p.closed)
	return nil
}
