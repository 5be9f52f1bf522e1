package main

import (
	"encoding/json"
	"math/rand/v2"
	"sync"
	"time"

	"store/modelfuzz"
)

func init() {
	modelfuzz.Register(start)
	modelfuzz.Declare("operation put key=one_of(a,b)")
}

func main() {}

// store is a node of a replicated key-value store. The first node accepts writes, and the others copy them.
type store struct {
	id, nodes int
	lock      sync.Mutex
	data      map[string]uint64
	// writes is the number of writes that the first node has accepted.
	writes uint64
}

// write is a write of a client.
type write struct {
	Key    string
	Number uint64
}

func start(c modelfuzz.Cluster) modelfuzz.Node {
	return &store{id: c.ID, nodes: c.Nodes, data: map[string]uint64{}}
}

func (s *store) Accepts(string) bool { return s.id == 0 }

// Handle handles a write of a client and sends it to the other nodes.
func (s *store) Handle(call modelfuzz.Call) {
	s.lock.Lock()
	s.writes++
	w := write{call.Text("key"), s.writes}
	s.data[w.Key] = w.Number
	s.lock.Unlock()
	reportWrite(modelfuzz.ID(s.id), w.Key, int64(w.Number))
	body, _ := json.Marshal(w)
	for other := 1; other < s.nodes; other++ {
		modelfuzz.Send(other, modelfuzz.Message{Body: body, Content: modelfuzz.Encode(string(body))})
	}
	modelfuzz.Succeed(call.Number, w.Number)
}

// Receive handles each message in a goroutine, like a web server.
func (s *store) Receive(from int, message modelfuzz.Message) {
	var w write
	if json.Unmarshal(message.Body, &w) == nil {
		go s.copy(w)
	}
}

func (s *store) copy(w write) {
	s.lock.Lock()
	newer := w.Number > s.data[w.Key]
	s.lock.Unlock()
	if !newer {
		return
	}
	// The disk is sometimes slow.
	time.Sleep(rand.N(10 * time.Millisecond))
	s.lock.Lock()
	defer s.lock.Unlock()
	s.data[w.Key] = w.Number
	reportCopy(modelfuzz.ID(s.id), w.Key, int64(w.Number))
}
