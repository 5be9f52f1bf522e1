// Package modelfuzz connects a Go program to modelfuzz, which fuzzes distributed systems against
// their TLA+ spec.
//
// The program is one node of a cluster. It may use goroutines, timers, select, the clock and random
// numbers as usual: modelfuzz compiles it to WebAssembly and decides when messages arrive, when
// time passes and when the node crashes.
//
// A program calls [Register] in an init function:
//
//	func init() { modelfuzz.Register(start) }
//
//	func start(c modelfuzz.Cluster) modelfuzz.Node { ... }
//
// The system under test can itself call [Always], [Sometimes] and [Unreachable]. These functions
// are available on all platforms and have no effect outside WebAssembly.
package modelfuzz

import "time"

// Cluster describes the cluster to a starting node.
type Cluster struct {
	// ID is this node's number, counting from 0. Specs refer to node 0 as n1.
	ID int
	// Nodes is the number of nodes.
	Nodes int
	// Options holds the target's options, keyed by name.
	Options map[string]string
	// Disk holds, in order, the records written with [Write] that survived this node's crashes.
	Disk [][]byte
	// Restarted reports whether the node is restarting after a crash.
	Restarted bool
}

// Node is a running node. modelfuzz calls one method at a time, and each should return promptly.
// Any goroutines that it starts or wakes run until they are all blocked on a message, a request or
// a timer. Only then does the simulation continue.
//
// A node that receives client calls must also implement [Handler].
type Node interface {
	// Receive handles a message from another node.
	Receive(from int, message Message)
}

// Timer is a node that decides how much time passes when its timer fires. The default is a second.
type Timer interface {
	// Timeout should call time.Sleep until the timer has fired. If it sleeps longer, calls to other
	// nodes may time out before anything arrives.
	Timeout()
}

// Observer is a node that reports its state or events after a step.
type Observer interface {
	// Settled is called once all goroutines are blocked.
	Settled()
}

// Message is a message between nodes.
type Message struct {
	// Body holds the bytes that the program sends. They must not depend on memory addresses in the
	// sender.
	Body []byte
	// Content is the message as it appears in events and in the spec's message variable.
	Content Value
}

// Tick is how far a node's clock advances on each tick.
var Tick = 100 * time.Millisecond

var starts func(Cluster) Node

// Register sets the function that starts the node. Call it in an init function, because main does
// not run.
func Register(start func(Cluster) Node) { starts = start }

// Always asserts that a condition holds every time this point is reached. A false condition fails
// the execution. The code after the assertion runs either way.
func Always(condition bool, name string) { report(outcome{"always", name, condition}) }

// Sometimes asserts that a condition holds at least once in a run. Assertions that never held are
// listed at the end of the run.
func Sometimes(condition bool, name string) { report(outcome{"sometimes", name, condition}) }

// Unreachable asserts that this point is never reached. Reaching it fails the execution.
func Unreachable(name string) { report(outcome{"unreachable", name, false}) }

// outcome is the result of evaluating an assertion.
type outcome struct {
	claim, name string
	holds       bool
}

// report receives every outcome. On WebAssembly, host.go replaces it.
var report = func(outcome) {}
