// The program is a node for the tests in program.rs. The option "test" selects its behaviour.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"modelfuzz"
)

func main() {}

func init() { modelfuzz.Register(start) }

type node struct {
	test string
	// block is the memory that the last request allocated.
	block []byte
}

func start(c modelfuzz.Cluster) modelfuzz.Node {
	n := &node{test: c.Options["test"]}
	if n.test == "sends to itself" {
		modelfuzz.Send(c.ID, modelfuzz.Message{})
	}
	return n
}

func (*node) Receive(int, modelfuzz.Message) {}
func (*node) AcceptsRequests() bool          { return true }
func (*node) AcceptsReads() bool             { return true }

func (n *node) Request(uint64) {
	switch n.test {
	case "panics":
		for start := time.Now(); time.Since(start) < time.Second; {
			// Time passes although the program never waits.
		}
		fmt.Println("last words")
		panic(filepath.Base(os.Args[0]) + " panics")

	case "creates a file":
		_, err := os.Create("/file")
		modelfuzz.Event("Create", "failed", err != nil)

	case "grows":
		n.block = make([]byte, len(n.block)+(4<<20))
	}
}

// Read passes an address at the end of the memory to modelfuzz.
func (n *node) Read(uint64) { modelfuzz.Write(n.block[len(n.block)-1:]) }
