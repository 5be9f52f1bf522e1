//go:build wasip1

package modelfuzz

import (
	"time"
	"unsafe"
)

//go:wasmimport modelfuzz write
//go:noescape
func hostWrite(bytes unsafe.Pointer, length uint32) (blocks bool)

// blocked has a channel for each goroutine that waits for the disk, oldest first.
var blocked []chan struct{}

// Write appends a record to the node's disk. From the node's point of view, the write is complete
// when Write returns. If a crash loses the record all the same, it also undoes everything that the
// node did afterwards.
//
// In a program that declares "disks slow", Write may block while the node's other goroutines go on.
// Records become durable in the order of the calls. Only [Register]'s start function and
// goroutines may then call Write, but not the methods of the node.
func Write(record []byte) {
	if !hostWrite(address(record), uint32(len(record))) {
		return
	}

	written := make(chan struct{})
	blocked = append(blocked, written)

	// If a method of the node waits for this write, its step never ends, and time passes forever.
	step := steps
	watchdog := time.NewTicker(10 * time.Minute)
	defer watchdog.Stop()

	for {
		select {
		case <-written:
			return
		case <-watchdog.C:
			if steps == step {
				panic(mistake("waits for a slow disk in a method of its node: " +
					"move the work to a goroutine"))
			}
			step = steps
		}
	}
}

//go:wasmexport mf_written
func mfWritten() uint32 {
	reseedOrder(3)

	close(blocked[0])
	blocked = blocked[1:]
	return settle(1)
}
