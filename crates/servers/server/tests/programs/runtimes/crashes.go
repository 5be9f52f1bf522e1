// A server whose requests name a way to crash. Usage: crashes PORT
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

type entry struct{ term int }

var last *entry
var count int

func readTerm() { count = last.term }

func writeTerm() { last.term = count }

func unlock() { new(sync.Mutex).Unlock() }

func increase() { count++ }

func decrease() { count-- }

func logPanic() {
	log.Printf("the handler has failed: %v\n%s", recover(), debug.Stack())
}

func answer(request string) {
	err := os.WriteFile("log", []byte(request), 0o600)

	switch request {
	case "store":
		if err != nil {
			panic(err)
		}
	case "read":
		readTerm()
	case "write":
		writeTerm()
	case "recover":
		defer logPanic()
		readTerm()
	case "unlock":
		unlock()
	case "race":
		go increase()
		go decrease()
		time.Sleep(time.Millisecond)
	}
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:"+os.Args[1])
	if err != nil {
		panic(err)
	}

	for {
		client, _ := listener.Accept()
		for lines := bufio.NewScanner(client); lines.Scan(); {
			answer(strings.TrimSpace(lines.Text()))
			fmt.Fprintln(client, "ok")
		}
	}
}
