package modelfuzz

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net"
)

// TCP connects servers that use package net. A node with this field needs no other method Receive.
//
// A server listens on [Cluster.Address] with its own ID, and it connects to the addresses of the
// others. The data is sent in messages, so the schedule decides when it arrives. If a message is
// lost, the connection breaks.
//
// There is one difference to other networks: a connection looks established before the other node
// answers. If that node refuses the connection, the connection breaks.
type TCP struct {
	cluster     Cluster
	connections map[connectionID]*connection
	next        uint64
}

// connectionID identifies a connection. The first number of a node is random, so data from before a
// crash belongs to no connection.
type connectionID struct {
	opener int
	number uint64
}

// connection is one end of a connection to another node.
type connection struct {
	*net.TCPConn
	links *TCP
	id    connectionID
	peer  int
	port  uint16
	// sent and received are numbers of bytes.
	sent, received uint64
	// arrived has data for the server. Nil is the end. There is one thread, so the connection needs no
	// lock.
	arrived [][]byte
	wake    chan struct{}
	// ended is the number of directions that have ended.
	ended int
}

// The kinds of messages between the ends.
const (
	opens = iota
	sends
	// closes says that no more data follows. The other direction may still have data.
	closes
	// breaks says that the connection does not exist any more.
	breaks
	restarts
)

// headerSize is the length of the header of a message: kind, opener, port, number of the
// connection, and the number of bytes that were sent before.
const headerSize = 20

// latest is the connection that sent the latest message of this node, if the message can be
// extended.
var latest *connection

// Address returns the address of a port of a node.
func (c Cluster) Address(node, port int) string { return fmt.Sprintf("10.0.0.%d:%d", node+1, port) }

// Connect connects the servers that listen on these ports of all nodes. Call it before the server
// starts.
func (c Cluster) Connect(ports ...int) *TCP {
	var first [8]byte
	rand.Read(first[:])
	t := &TCP{c, map[connectionID]*connection{}, binary.LittleEndian.Uint64(first[:])}

	for node := range c.Nodes {
		if node == c.ID {
			continue
		}
		if c.Restarted {
			t.send(node, restarts, connectionID{})
		}

		for _, port := range ports {
			listener, err := net.Listen("tcp", c.Address(node, port))
			if err != nil {
				panic(err)
			}
			go t.accept(listener, node, port)
		}
	}
	return t
}

// accept accepts the connections that the server of this node opens to another node.
func (t *TCP) accept(listener net.Listener, node, port int) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			panic(err)
		}

		t.next++
		c := t.add(conn, connectionID{t.cluster.ID, t.next}, node)
		c.port = uint16(port)
		c.send(opens, nil)
		go c.read()
	}
}

func (t *TCP) add(conn net.Conn, id connectionID, peer int) *connection {
	c := &connection{
		TCPConn: conn.(*net.TCPConn),
		links:   t,
		id:      id,
		peer:    peer,
		wake:    make(chan struct{}, 1),
	}
	t.connections[id] = c
	go c.write()
	return c
}

// send sends a message about a connection that this node does not have.
func (t *TCP) send(peer int, kind byte, id connectionID) {
	(&connection{id: id, peer: peer}).send(kind, nil)
}

// send sends a message to the other end. Data that the server sends at once is one message.
func (c *connection) send(kind byte, data []byte) {
	// Others must not learn of a step before it is reported.
	if observer, ok := running.(Observer); ok {
		observer.Settled()
	}

	if kind != sends || latest != c || hostExtend(address(data), uint32(len(data))) == 0 {
		header := append(make([]byte, 0, headerSize+len(data)), kind, byte(c.id.opener))
		header = binary.LittleEndian.AppendUint16(header, c.port)
		header = binary.LittleEndian.AppendUint64(header, c.id.number)
		header = binary.LittleEndian.AppendUint64(header, c.sent)
		Send(c.peer, Message{append(header, data...), describe(kind, data)})
	}

	c.sent += uint64(len(data))
	if kind == sends {
		latest = c
	}
}

// describe returns the text for a message in reports: the start of the data up to the first byte
// that is not text.
func describe(kind byte, data []byte) Value {
	if kind != sends {
		names := []string{opens: "connect", closes: "end", breaks: "reset", restarts: "restart"}
		return Encode(names[kind])
	}

	length := 0
	for length < min(len(data), 80) && data[length] >= ' ' && data[length] <= '~' {
		length++
	}
	return Encode(string(data[:length]))
}

// read sends what the server writes.
func (c *connection) read() {
	buffer := make([]byte, 1<<16)
	for {
		length, err := c.Read(buffer)
		if c.links.connections[c.id] != c {
			return
		}

		if length > 0 {
			c.send(sends, buffer[:length])
		}
		if err != nil {
			c.send(closes, nil)
			c.end()
			return
		}
	}
}

// write passes data to the server.
func (c *connection) write() {
	for range c.wake {
		for len(c.arrived) > 0 {
			data := c.arrived[0]
			c.arrived = c.arrived[1:]
			if data == nil {
				c.CloseWrite()
				c.end()
				return
			}

			if _, err := c.Write(data); err != nil && c.links.connections[c.id] == c {
				// The server closed the connection before it got all data.
				c.send(breaks, nil)
				c.reset()
			}
		}
	}
}

// end ends a direction. A connection without directions is removed.
func (c *connection) end() {
	c.ended++
	if c.ended == 2 {
		c.remove()
	}
}

// reset breaks the connection at this end. The server sees an error.
func (c *connection) reset() {
	c.SetLinger(0)
	c.remove()
}

// remove ends the goroutines of the connection.
func (c *connection) remove() {
	delete(c.links.connections, c.id)
	c.arrived = nil
	c.Close()
	close(c.wake)
}

func (c *connection) pass(data []byte) {
	c.arrived = append(c.arrived, data)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// dial connects to the server of this node. In WebAssembly, a server on ":7000" listens only on
// 127.0.0.1.
func (t *TCP) dial(port int) (net.Conn, error) {
	if conn, err := net.Dial("tcp", t.cluster.Address(t.cluster.ID, port)); err == nil {
		return conn, nil
	}
	return net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
}

// Receive handles a message from the TCP of another node.
func (t *TCP) Receive(from int, message Message) {
	header, data := message.Body[:headerSize], message.Body[headerSize:]
	kind, port := header[0], int(binary.LittleEndian.Uint16(header[2:]))
	id := connectionID{int(header[1]), binary.LittleEndian.Uint64(header[4:])}
	c := t.connections[id]

	switch {
	case kind == restarts:
		for _, c := range t.connections {
			if c.peer == from {
				c.reset()
			}
		}
	case kind == opens:
		conn, err := t.dial(port)
		if err != nil {
			t.send(from, breaks, id)
			return
		}
		go t.add(conn, id, from).read()
	case c == nil && kind != breaks:
		// This node restarted, or a message was lost.
		t.send(from, breaks, id)
	case c == nil:
	case kind == breaks:
		c.reset()
	case binary.LittleEndian.Uint64(header[12:]) != c.received:
		// An earlier message was lost.
		c.send(breaks, nil)
		c.reset()
	case kind == closes:
		c.pass(nil)
	default:
		c.received += uint64(len(data))
		c.pass(data)
	}
}
