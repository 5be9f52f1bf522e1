// One goroutine goes through two stages, and another goroutine prints each stage that it sees.
package main

import (
	"fmt"
	"sync/atomic"
	"time"
)

func main() {
	var stage int32
	go func() {
		time.Sleep(time.Hour)
		atomic.StoreInt32(&stage, 1)
		time.Now()
		atomic.StoreInt32(&stage, 2)
	}()

	for seen := int32(0); ; time.Sleep(100 * time.Millisecond) {
		if now := atomic.LoadInt32(&stage); now != seen {
			seen = now
			fmt.Println("stage", seen)
		}
	}
}
