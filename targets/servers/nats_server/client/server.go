package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// stream is the name of the stream, and the first word of its subjects.
	stream = "values"

	// consumer is the name of the durable consumer.
	consumer = "worker"

	// pause is the time between two attempts to connect or to read.
	pause = 500 * time.Millisecond

	// timeout limits the wait for a reply.
	timeout = 5 * time.Second
)

// server has the connections to one server. The library keeps them open.
type server struct {
	user   *nats.Conn
	system *nats.Conn
}

// fields is the body of a request.
type fields map[string]any

func connect(port int) *server {
	return &server{
		user:   dial(fmt.Sprintf("127.0.0.1:%d", port)),
		system: dial(fmt.Sprintf("system:system@127.0.0.1:%d", port)),
	}
}

func dial(address string) *nats.Conn {
	connection, err := nats.Connect(address,
		nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.ReconnectWait(pause))
	if err != nil {
		log.Fatal(err)
	}
	return connection
}

// request calls the API of JetStream. The helpers of the library would repeat some requests.
func request(connection *nats.Conn, subject string, body fields, result any) error {
	message := nats.NewMsg("$JS.API." + subject)
	if body != nil {
		message.Data = encode(body)
	}
	return exchange(connection, message, result)
}

// exchange sends a message, and decodes the reply into the result, which may be nil.
func exchange(connection *nats.Conn, message *nats.Msg, result any) error {
	reply, err := connection.RequestMsg(message, timeout)
	if err != nil {
		return err
	}

	var status struct{ Error *nats.APIError }
	if err := json.Unmarshal(reply.Data, &status); err != nil {
		return err
	}
	if status.Error != nil {
		return status.Error
	}

	if result == nil {
		return nil
	}
	return json.Unmarshal(reply.Data, result)
}

func encode(body fields) []byte {
	data, err := json.Marshal(body)
	if err != nil {
		log.Fatal(err)
	}
	return data
}

func hasCode(err error, code nats.ErrorCode) bool {
	var answer *nats.APIError
	return errors.As(err, &answer) && answer.ErrorCode == code
}
