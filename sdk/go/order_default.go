//go:build !goroutine_order

package modelfuzz

func reseedOrder(uint64) {}
