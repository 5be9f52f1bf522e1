//go:build wasip1

package modelfuzz

import (
	"runtime/debug"
	"sync"
	_ "unsafe" // for go:linkname
)

// startingStackSize is the stack size for goroutines that the runtime reuses.
//
//go:linkname startingStackSize runtime.startingStackSize
var startingStackSize uint32

// A new goroutine starts with a small stack, which Go copies to a larger one when it fills up. That
// accounts for a tenth of a short execution's time, so goroutines are created here once for the
// runtime to reuse with larger stacks.
func init() {
	startingStackSize = 8 << 10

	var all sync.WaitGroup
	end := make(chan struct{})
	for range 100 {
		all.Go(func() { <-end })
	}

	close(end)
	all.Wait()
}

// Executions are short, so most garbage disappears when the next one starts. The garbage collector
// runs rarely, unless the program needs much memory: modelfuzz runs up to two programs for each
// node.
func init() {
	debug.SetGCPercent(1600)
	debug.SetMemoryLimit(128 << 20)
}
