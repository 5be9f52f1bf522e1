package main

import (
	"io"

	"github.com/hashicorp/raft"
)

// machine is the replicated state machine: the values that clients wrote, in order.
type machine struct {
	node   *node
	values []uint64
	// applied has the entries since the last report.
	applied []*raft.Log
	// done has the writes that raft confirmed since the last report.
	done []uint64
}

// snapshotEvery is the number of entries after which a node takes a snapshot.
const snapshotEvery = 4

func (m *machine) Apply(log *raft.Log) any {
	m.applied = append(m.applied, log)
	m.values = append(m.values, valueOf(log))

	if m.node.parts.snapshots && log.Index >= m.node.store.snapshots.index()+snapshotEvery {
		go m.node.raft.Snapshot()
	}
	return nil
}

// Snapshot copies the values.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	data := output{}.number(uint64(len(m.values)))
	for _, value := range m.values {
		data = data.number(value)
	}
	return image(data), nil
}

func (m *machine) Restore(data io.ReadCloser) error {
	defer data.Close()
	bytes, err := io.ReadAll(data)
	if err != nil {
		return err
	}

	in := input{bytes}
	m.values = make([]uint64, in.number())
	for i := range m.values {
		m.values[i] = in.number()
	}

	m.applied = nil
	m.node.reported = m.node.store.snapshots.index()
	return nil
}

// image is a snapshot of the state machine.
type image []byte

func (i image) Persist(to raft.SnapshotSink) error {
	to.(*sink).isOwn = true
	if _, err := to.Write(i); err != nil {
		return err
	}
	return to.Close()
}

func (image) Release() {}
