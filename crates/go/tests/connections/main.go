// The program is a server that sends back what it receives, and a client.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"modelfuzz"
)

const (
	port = 7000
	// closedPort is a port on which no server listens.
	closedPort = 7001
	// size is the number of bytes that the client sends. They do not fit into the buffers of a
	// connection.
	size = 300_000
)

func main() {}

func init() { modelfuzz.Register(start) }

type node struct {
	*modelfuzz.TCP
	cluster modelfuzz.Cluster
}

func start(c modelfuzz.Cluster) modelfuzz.Node {
	if c.Options["sends"] == "to itself" {
		modelfuzz.Send(c.ID, modelfuzz.Message{})
	}

	n := node{c.Connect(port, closedPort), c}
	if _, err := os.CreateTemp("", ""); err != nil {
		panic(err)
	}

	address := c.Address(c.ID, port)
	if c.ID == 1 {
		address = fmt.Sprint("localhost:", port)
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		panic(err)
	}

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				panic(err)
			}
			if c.Options["ends"] != "" {
				// The server sends and reads nothing.
				conn.(*net.TCPConn).CloseWrite()
				continue
			}
			go func() {
				io.Copy(conn, conn)
				conn.Close()
			}()
		}
	}()

	return n
}

func (node) AcceptsRequests() bool { return true }

// Formed returns true at once, unless an option names the node.
func (n node) Formed() bool {
	if n.cluster.Options["waits"] != fmt.Sprint(modelfuzz.ID(n.cluster.ID)) {
		return true
	}
	fmt.Fprintln(os.Stderr, "no leader")
	return false
}

// Request sends data to the other node and reports what comes back. Every second request uses the
// closed port.
func (n node) Request(value uint64) {
	if n.cluster.Options["panics"] != "" {
		for start := time.Now(); time.Since(start) < time.Second; {
			// Time passes although the program never waits.
		}
		panic(filepath.Base(os.Args[0]) + " panics")
	}

	used := port
	if value%2 == 0 {
		used = closedPort
	}

	go func() {
		conn, err := net.Dial("tcp", n.cluster.Address(1-n.cluster.ID, used))
		if err != nil {
			panic(err)
		}
		defer conn.Close()

		sent := bytes.Repeat([]byte{byte(value)}, size)
		go func() {
			conn.Write(sent)
			conn.(*net.TCPConn).CloseWrite()
		}()
		if n.cluster.Options["reads"] == "never" {
			select {}
		}

		received, err := io.ReadAll(conn)
		result := "wrong data"
		if errors.Is(err, syscall.ECONNRESET) {
			result = "reset"
		} else if err == nil && bytes.Equal(received, sent) {
			result = "complete"
		}
		modelfuzz.Event(result)
	}()
}
