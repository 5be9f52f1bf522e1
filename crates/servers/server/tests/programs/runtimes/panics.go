// A server that panics when its first timer fires.
package main

import "time"

func main() {
	time.Sleep(time.Hour)
	panic("the timer has fired")
}
