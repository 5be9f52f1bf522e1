//go:build wasip1

package modelfuzz

import (
	"fmt"
	"strconv"
	"strings"
)

var (
	declaration string
	// operations holds the names of the declared operations, in order.
	operations []string
)

// Declare declares the operations that clients call, and the spec that checks their results. Call
// it in an init function:
//
//	modelfuzz.Declare(`
//		operation put key=keys(2) value=fresh
//		operation get key=keys(2)
//		api KeyValue`)
//
// See docs/guides/c.md for the declaration syntax and argument ranges. A program can declare at
// most 32 operations. The node must implement [Handler].
func Declare(lines string) {
	declaration += lines + "\n"

	for _, line := range strings.Split(lines, "\n") {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "operation" {
			operations = append(operations, words[1])
		}
	}
}

// Handler is a node that handles calls to the operations declared with [Declare].
type Handler interface {
	// Accepts reports whether the node currently accepts calls to the operation. If it does not,
	// the client calls another node.
	Accepts(operation string) bool
	// Handle handles a call. Report its outcome now or later, for example with [Succeed].
	Handle(call Call)
}

// Call is a client's call to an operation. Reading an unknown argument, or reading an argument as
// the wrong type, stops modelfuzz with an error.
type Call struct {
	// Number identifies the call. A later call may have a smaller number.
	Number uint64
	// Operation is the name of the operation.
	Operation string

	arguments []argument
}

type argument struct {
	name string
	// kind is "Int", "Text", "Bool", "Node" or "".
	kind string
	// text is the string itself or, for other kinds, the value in TLA+ notation.
	text string
}

// Int returns the named integer argument.
func (c Call) Int(name string) int64 {
	number, _ := strconv.ParseInt(c.text(name, "Int"), 10, 64)
	return number
}

// Text returns the named string argument.
func (c Call) Text(name string) string { return c.text(name, "Text") }

// Bool returns the named Boolean argument.
func (c Call) Bool(name string) bool { return c.text(name, "Bool") == "TRUE" }

// Node returns the named node argument. Nodes are numbered from 0.
func (c Call) Node(name string) int {
	number, _ := strconv.Atoi(strings.TrimPrefix(c.text(name, "Node"), "n"))
	return number - 1
}

// IsNil reports whether the named argument is Nil.
func (c Call) IsNil(name string) bool {
	found := c.find(name)
	return found.kind == "" && found.text == "Nil"
}

func (c Call) text(name, kind string) string {
	found := c.find(name)
	if found.kind == kind {
		return found.text
	}

	value := found.text
	if found.kind == "Text" {
		value = strconv.Quote(value)
	}
	panic(mistake("reads the argument `%s` of `%s` with Call.%s, but its value is %s",
		name, c.Operation, kind, value))
}

func (c Call) find(name string) argument {
	var names []string
	for _, argument := range c.arguments {
		if argument.name == name {
			return argument
		}
		names = append(names, argument.name)
	}

	expected := "only " + strings.Join(names, ", ")
	if len(names) == 0 {
		expected = "no arguments"
	}
	panic(mistake("reads the argument `%s` of `%s`, but the operation has %s",
		name, c.Operation, expected))
}

// mistake returns a panic message that modelfuzz reports as an adapter error, not as a failure.
func mistake(format string, values ...any) string {
	return "modelfuzz: the adapter " + fmt.Sprintf(format, values...)
}

// Succeed reports the result of the call with this number. See [Encode] for the supported types.
// The client receives the result once every [Write] that has returned is durable.
//
// Any node may report an outcome at any later time, and the first success or failure wins. If none
// is reported, the outcome is unknown, so a node that crashes need not report anything.
func Succeed(call uint64, result any) { Event("observe Returned", "call", call, "result", result) }

// Fail reports a definite failure: the call has had no effect, and will never have one.
func Fail(call uint64, err error) {
	Event("observe Failed", "call", call, "error", fmt.Sprint(err))
}

// GiveUp reports that the outcome of a call is unknown, as after a timeout. The call may take
// effect at any time, or never.
func GiveUp(call uint64, err error) {
	Event("observe Unknown", "call", call, "error", fmt.Sprint(err))
}

// Stream reports the next item of a stream that a call has opened.
func Stream(call uint64, item any) { Event("observe Streamed", "call", call, "item", item) }
