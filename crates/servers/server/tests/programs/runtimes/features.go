// Exercises the Go features that most servers need, and prints a line for each.
package main

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"runtime"
	"syscall"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	host := must(os.Hostname())
	fmt.Println("host", host, must(net.LookupHost(host)), must(user.Current()).Username)

	for _, device := range must(net.Interfaces()) {
		fmt.Println("interface", device.Name, device.MTU, must(device.Addrs()))
	}

	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go syscall.Kill(os.Getpid(), syscall.SIGHUP)
	fmt.Println("signal", <-signals)

	runtime.GC()
	must(rand.Read(make([]byte, 8)))

	listener := must(net.Listen("tcp", ":7946"))
	must(net.Dial("tcp", host+":7946"))
	fmt.Println("accepted at", must(listener.Accept()).LocalAddr())

	fmt.Print(string(must(exec.Command("echo", "child").Output())))
	time.Sleep(time.Hour)
}
