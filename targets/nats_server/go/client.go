package main

import (
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// streamName is the name of the stream.
const streamName = "stream"

// subjects is the start of the subject of each message. The value follows.
const subjects = "value."

// answerTime is how long the client waits for an answer.
const answerTime = 5 * time.Second

// maxWaiting is the number of values for which a client waits at the same time.
const maxWaiting = 2

// client publishes values through the server of its node.
type client struct {
	stream nats.JetStreamContext
	ready  bool
	// waiting is the number of values that have no answer yet.
	waiting int
	// confirmed has the answers since the last report.
	confirmed []confirmation
}

// confirmation says that a value is in the stream.
type confirmation struct{ value, position uint64 }

// connect connects the client. One of the clients creates the stream.
func (c *client) connect(s *server.Server, creates bool) {
	for !s.ReadyForConnections(time.Minute) {
	}

	connection, err := nats.Connect("", nats.InProcessServer(s), nats.MaxReconnects(-1))
	if err != nil {
		panic(err)
	}
	c.stream, err = connection.JetStream(nats.MaxWait(answerTime))
	if err != nil {
		panic(err)
	}

	for creates {
		// The servers have to elect a leader first.
		_, err := c.stream.AddStream(&nats.StreamConfig{
			Name:     streamName,
			Subjects: []string{subjects + "*"},
			Replicas: 3,
		})
		creates = err != nil
		time.Sleep(time.Second)
	}
	c.ready = true
}

func (c *client) publish(value uint64) {
	c.waiting++
	defer func() { c.waiting-- }()

	answer, err := c.stream.Publish(fmt.Sprint(subjects, value), nil)
	// If there is no answer, the value may still be in the stream.
	if err == nil {
		c.confirmed = append(c.confirmed, confirmation{value, answer.Sequence})
	}
}
