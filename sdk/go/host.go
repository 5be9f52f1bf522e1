//go:build wasip1

package modelfuzz

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"
	"unsafe"
)

//go:wasmimport modelfuzz send
//go:noescape
func hostSend(
	to uint32, body unsafe.Pointer, length uint32, content unsafe.Pointer, contentLength uint32,
)

//go:wasmimport modelfuzz event
//go:noescape
func hostEvent(bytes unsafe.Pointer, length uint32)

// Send sends a message to another node. The message is held back until every [Write] that has
// returned is durable.
func Send(to int, message Message) {
	if to == self || to < 0 || to >= nodeCount {
		panic(fmt.Sprintf(
			"modelfuzz: node %d cannot send to node %d: expected another node from 0 to %d",
			self, to, nodeCount-1))
	}

	body, content := message.Body, message.Content
	hostSend(uint32(to), address(body), uint32(len(body)), address(content), uint32(len(content)))
}

// Event reports a protocol step. name identifies the spec action, and fields supplies its arguments
// as alternating names and values, as in Event("Vote", "node", ID(0), "term", 2). See [Encode] for
// the supported value types.
func Event(name string, fields ...any) {
	scratch = appendFields(appendText(scratch[:0], name), fields)
	hostEvent(address(scratch), uint32(len(scratch)))
}

// SetState sets the node's state as alternating spec variable names and values, as in
// SetState("term", 2, "votedFor", ID(0)). Once all goroutines are blocked, modelfuzz searches for
// spec steps that lead to the latest state. [Observer.Settled] is a good place to call it.
func SetState(fields ...any) { Event("observe State", fields...) }

var (
	// seen holds the assertion outcomes since the program started. Each is reported only once, so
	// that an assertion in a loop stays cheap.
	seen = map[outcome]bool{}
	// unreported holds outcomes until the current step ends, because an init function can evaluate
	// an assertion but cannot report an event.
	unreported []outcome
)

func init() {
	report = func(next outcome) {
		if !seen[next] {
			seen[next] = true
			unreported = append(unreported, next)
		}
	}
}

func reportAssertions() {
	for _, next := range unreported {
		Event("observe Assertion", "claim", next.claim, "name", next.name, "holds", next.holds)
	}
	unreported = unreported[:0]
}

func address(bytes []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(bytes)) }

var (
	running Node
	// self is this node's number.
	self, nodeCount int
	// buffer receives messages and the disk from the host.
	buffer []byte
	// steps counts the host's calls that have returned.
	steps int
)

//go:wasmexport mf_buffer
func mfBuffer(length uint32) unsafe.Pointer {
	if int(length) > len(buffer) {
		buffer = make([]byte, max(4096, 2*length))
	}
	return address(buffer)
}

// mfDeclare passes the declaration to the host as if it were a disk record.
//
//go:wasmexport mf_declare
func mfDeclare() uint32 {
	Write([]byte(declaration))
	return 0
}

//go:wasmexport mf_start
func mfStart(node, nodes, restarted, length uint32) uint32 {
	if starts == nil {
		panic("modelfuzz: the program does not call modelfuzz.Register in an init function")
	}

	in := input{buffer[:length]}
	options := map[string]string{}
	for _, line := range strings.Split(string(in.bytes()), "\n") {
		if name, value, found := strings.Cut(line, "="); found {
			options[name] = value
		}
	}

	var disk [][]byte
	for len(in.left) > 0 {
		disk = append(disk, in.bytes())
	}

	self, nodeCount = int(node), int(nodes)
	running = starts(Cluster{self, nodeCount, options, disk, restarted != 0})
	checkMethods()
	return settle(1)
}

// checkMethods ensures that no request is lost because a method has the wrong name or signature.
func checkMethods() {
	_, isHandler := running.(Handler)

	if len(operations) > 0 && !isHandler {
		panic(mistake("declares operations, but %T lacks `Handle(modelfuzz.Call)` or "+
			"`Accepts(operation string) bool`", running))
	}
	if len(operations) == 0 && isHandler {
		panic(mistake("handles calls, but does not call modelfuzz.Declare in an init function"))
	}
}

//go:wasmexport mf_receive
func mfReceive(from, length uint32) uint32 {
	reseedOrder(uint64(length)<<8 | uint64(from))
	in := input{buffer[:length]}
	running.Receive(int(from), Message{in.bytes(), in.bytes()})
	return settle(1)
}

//go:wasmexport mf_call
func mfCall(number uint64, length uint32) uint32 {
	reseedOrder(number)

	in := input{buffer[:length]}
	call := Call{Number: number, Operation: string(in.bytes())}
	for len(in.left) > 0 {
		name, kind, text := string(in.bytes()), string(in.bytes()), string(in.bytes())
		call.arguments = append(call.arguments, argument{name, kind, text})
	}

	running.(Handler).Handle(call)
	return settle(1)
}

//go:wasmexport mf_tick
func mfTick() uint32 {
	reseedOrder(1)
	return settle(Tick)
}

//go:wasmexport mf_timeout
func mfTimeout() uint32 {
	reseedOrder(2)
	if timer, ok := running.(Timer); ok {
		timer.Timeout()
		return settle(1)
	}
	return settle(time.Second)
}

// settle lets time pass. The host advances the clock only when all goroutines are blocked, so even
// the shortest sleep returns after they have all finished their work.
//
// The result has one bit for each operation that the node accepts now.
func settle(sleep time.Duration) (accepts uint32) {
	time.Sleep(sleep)
	if observer, ok := running.(Observer); ok {
		observer.Settled()
	}

	for position, operation := range operations {
		if running.(Handler).Accepts(operation) {
			accepts |= 1 << position
		}
	}

	reportAssertions()
	steps++
	return accepts
}

// input reads what the host wrote to the buffer: pieces with four-byte length prefixes.
type input struct{ left []byte }

func (in *input) bytes() []byte {
	length := binary.LittleEndian.Uint32(in.left)
	piece := append([]byte(nil), in.left[4:4+length]...)
	in.left = in.left[4+length:]
	return piece
}
