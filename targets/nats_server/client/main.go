// The program is a client of a JetStream stream. It runs inside the simulation.
//
// It listens on the port in its argument. There, modelfuzz sends lines "CALL PORT REQUEST", and the
// program answers "CALL REPLY" in any order. These are the requests:
//
//	create          creates the stream
//	set KEY VALUE   publishes the message "KEY=VALUE"
//	get KEY         publishes a marker, and returns the last value of the key before the marker
//
// The program also prints the events Publish, Confirm and Read of Stream.tla.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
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

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:"+os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	modelfuzz, err := listener.Accept()
	if err != nil {
		log.Fatal(err)
	}

	servers := map[string]nats.JetStreamContext{}
	for lines := bufio.NewScanner(modelfuzz); lines.Scan(); {
		words := strings.Fields(lines.Text())
		port := words[1]
		if servers[port] == nil {
			servers[port] = connect(port)
		}

		server := servers[port]
		go func() {
			reply, err := handle(server, words[2], words[3:])
			if err != nil {
				reply = "error: " + err.Error()
			}
			fmt.Fprintln(modelfuzz, words[0], reply)
		}()
	}
}

// connect returns a connection to the server with the port. The library keeps it open.
func connect(port string) nats.JetStreamContext {
	connection, err := nats.Connect("127.0.0.1:"+port,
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

// handle sends a request to a server, and returns the reply for modelfuzz.
func handle(server nats.JetStreamContext, operation string, arguments []string) (string, error) {
	switch operation {
	case "create":
		// With AllowDirect, followers also answer reads, from their own copy of the stream.
		_, err := server.AddStream(&nats.StreamConfig{Name: stream, Replicas: 3, AllowDirect: true})
		return "ok", err

	case "set":
		_, err := publish(server, arguments[0]+"="+arguments[1])
		return "ok", err

	case "get":
		return get(server, arguments[0])
	}
	return "", fmt.Errorf("unknown request '%s': expected create, set or get", operation)
}

// publish appends a message to the stream, and returns its position.
func publish(server nats.JetStreamContext, message string) (uint64, error) {
	report("Publish %s", message)
	answer, err := server.Publish(stream, []byte(message))
	if err != nil {
		// The message may still reach the stream.
		return 0, err
	}

	report("Confirm %s at %d", message, answer.Sequence)
	return answer.Sequence, nil
}

// get returns the value of a key, or 0. NATS allows stale reads. But all confirmed messages come
// before a new marker, so this read is linearizable.
func get(server nats.JetStreamContext, key string) (string, error) {
	end, err := publish(server, fmt.Sprint("marker", markers.Add(1)))
	if err != nil {
		return "", err
	}

	// The last message of the key would be enough, but the spec checks the whole stream.
	last := "0"
	for position := uint64(1); position < end; position++ {
		message, err := read(server, position)
		if err != nil {
			return "", err
		}
		if value, found := strings.CutPrefix(message, key+"="); found {
			last = value
		}
	}
	return last, nil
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
		fmt.Println(event)
	}
}
