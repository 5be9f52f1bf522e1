// The program is a client of a JetStream stream. It runs inside the simulation.
//
// The program reads calls from its standard input, and prints their outcomes:
//
//	{"id": 1, "operation": "set", "arguments": {"key": "key1", "value": 7}, "port": 7002}
//	{"id": 1, "result": "ok"}
//
// These are the operations:
//
//	create            creates the stream
//	set(key, value)   publishes the message "KEY=VALUE"
//	get(key)          publishes a marker, and returns the last value of the key before the marker
//
// The standard error gets the events Publish, Confirm and Read of Stream.tla.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// stream is the name of the stream, and the subject of its messages.
	stream = "values"

	// pause is the time between two attempts to connect or to read.
	pause = 250 * time.Millisecond

	// readAttempts limits how long a read waits for a server that lags behind the leader.
	readAttempts = 20
)

var (
	// markers counts the markers, so that each message is unique.
	markers atomic.Uint64

	// reported has the events that the program has printed.
	reported sync.Map
)

// call is a line of the standard input.
type call struct {
	ID        int
	Operation string
	Arguments struct {
		Key   string
		Value int
	}
	Port int
}

func main() {
	servers := map[int]nats.JetStreamContext{}
	input := json.NewDecoder(os.Stdin)

	for {
		var next call
		if err := input.Decode(&next); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}

		if servers[next.Port] == nil {
			servers[next.Port] = connect(next.Port)
		}
		go answer(servers[next.Port], next)
	}
}

// answer carries out a call, and prints its outcome.
func answer(server nats.JetStreamContext, call call) {
	result, err := handle(server, call)

	outcome := map[string]any{"id": call.ID, "result": result}
	if err != nil {
		// After any error, a message may still reach the stream.
		outcome = map[string]any{"id": call.ID, "unknown": err.Error()}
	}

	// The encoder writes the line at once, so the lines of two calls do not mix.
	if err := json.NewEncoder(os.Stdout).Encode(outcome); err != nil {
		log.Fatal(err)
	}
}

// connect returns a connection to the server with the port. The library keeps it open.
func connect(port int) nats.JetStreamContext {
	connection, err := nats.Connect(fmt.Sprintf("127.0.0.1:%d", port),
		nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.ReconnectWait(pause))
	if err != nil {
		log.Fatal(err)
	}

	server, err := connection.JetStream()
	if err != nil {
		log.Fatal(err)
	}
	return server
}

// handle sends the requests of a call to a server, and returns the result.
func handle(server nats.JetStreamContext, call call) (any, error) {
	switch call.Operation {
	case "create":
		// With AllowDirect, followers also answer reads, from their own copy of the stream.
		_, err := server.AddStream(&nats.StreamConfig{Name: stream, Replicas: 3, AllowDirect: true})
		return "ok", err

	case "set":
		_, err := publish(server, fmt.Sprintf("%s=%d", call.Arguments.Key, call.Arguments.Value))
		return "ok", err

	case "get":
		return get(server, call.Arguments.Key)
	}
	panic(fmt.Sprintf("unknown operation '%s': expected create, set or get", call.Operation))
}

// publish appends a message to the stream, and returns its position.
func publish(server nats.JetStreamContext, message string) (uint64, error) {
	report("Publish %s", message)
	answer, err := server.Publish(stream, []byte(message))
	if err != nil {
		return 0, err
	}

	report("Confirm %s at %d", message, answer.Sequence)
	return answer.Sequence, nil
}

// get returns the value of a key, or 0. NATS allows stale reads. But all confirmed messages come
// before a new marker, so this read is linearizable.
func get(server nats.JetStreamContext, key string) (int, error) {
	end, err := publish(server, fmt.Sprint("marker", markers.Add(1)))
	if err != nil {
		return 0, err
	}

	// The last message of the key would be enough, but the spec checks the whole stream.
	last := "0"
	for position := uint64(1); position < end; position++ {
		message, err := read(server, position)
		if err != nil {
			return 0, err
		}
		if value, found := strings.CutPrefix(message, key+"="); found {
			last = value
		}
	}
	return strconv.Atoi(last)
}

// read returns the message at a position of the stream.
func read(server nats.JetStreamContext, position uint64) (string, error) {
	for range readAttempts {
		message, err := server.GetMsg(stream, position, nats.DirectGet())
		if errors.Is(err, nats.ErrMsgNotFound) {
			time.Sleep(pause)
			continue
		}
		if err != nil {
			return "", err
		}

		report("Read %s at %d", message.Data, position)
		return string(message.Data), nil
	}
	return "", fmt.Errorf("the server has no message at position %d", position)
}

// report prints an event, unless the spec has checked the same event before.
func report(format string, values ...any) {
	event := fmt.Sprintf(format, values...)
	if _, known := reported.LoadOrStore(event, true); !known {
		fmt.Fprintln(os.Stderr, event)
	}
}
