//go:build !goroutine_order

package modelfuzz

func stir(uint64) {}
