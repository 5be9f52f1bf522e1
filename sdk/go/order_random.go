//go:build wasip1 && goroutine_order

package modelfuzz

import _ "unsafe" // for go:linkname

// order is the random state for goroutine scheduling. The order command adds it to the runtime.
//
//go:linkname order runtime.modelfuzzOrder
var order uint64

// reseedOrder reseeds goroutine scheduling. The order depends on every call into this node so far,
// so it differs from one schedule to the next.
func reseedOrder(input uint64) { order = (order ^ input*0x9e3779b97f4a7c15) | 1 }
