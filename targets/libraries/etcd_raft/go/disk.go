package main

import (
	"slices"

	"go.etcd.io/raft/v3"
)

// disk contains the data that a node writes: term, vote, commit index, log and snapshot. It
// implements raft's Storage. Copies share their entries, because entries are never modified.
type disk struct {
	hardState
	base    base
	entries []*entry
}

// hardState holds the node data that is not in the log.
type hardState struct{ term, vote, commit uint64 }

// base is the snapshot at the beginning of the log.
type base struct {
	last, term uint64
	// written is the state machine: client writes in order.
	written []uint64
	// members is the membership as of the snapshot's last entry.
	members members
}

// data encodes the state machine for a snapshot.
func (b base) data() []byte {
	var data []byte
	for _, value := range b.written {
		data = append(data, bytesOf(value)...)
	}
	return data
}

// numbersOf decodes a snapshot's state machine.
func numbersOf(data []byte) []uint64 {
	var numbers []uint64
	for bytes := range slices.Chunk(data, 8) {
		numbers = append(numbers, number(bytes))
	}
	return numbers
}

// write stores a Ready's data.
func (d *disk) write(ready raft.Ready) {
	if !raft.IsEmptySnap(ready.Snapshot) {
		d.base, d.entries = baseOf(snapshotOf(ready)), nil
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		d.hardState = writtenState(ready)
	}

	if entries := entriesOf(ready.Entries); len(entries) > 0 {
		kept := d.entries[:entries[0].GetIndex()-d.base.last-1]
		// Clip forces a copy, because the synced disk shares the old entries.
		d.entries = append(slices.Clip(kept), entries...)
	}
}

// compact replaces the entries up to an index with a snapshot. The given members are those after
// this entry.
func (d *disk) compact(last uint64, members members) {
	gone := d.entries[:last-d.base.last]
	term := gone[len(gone)-1].GetTerm()

	d.base = base{last, term, append(slices.Clip(d.base.written), written(gone)...), members}
	d.entries = d.entries[len(gone):]
}

func (d *disk) last() uint64 { return d.base.last + uint64(len(d.entries)) }

func (d *disk) lastTerm() uint64 {
	if len(d.entries) == 0 {
		return d.base.term
	}
	return d.entries[len(d.entries)-1].GetTerm()
}

// between returns the entries from lo up to hi-1. It returns at least one entry, and otherwise as
// many as fit into size bytes.
func (d *disk) between(lo, hi, size uint64) ([]*entry, error) {
	switch {
	case lo <= d.base.last:
		return nil, raft.ErrCompacted
	case hi > d.last()+1:
		return nil, raft.ErrUnavailable
	}

	chosen := d.entries[lo-d.base.last-1 : hi-d.base.last-1]
	total := uint64(0)
	for i, entry := range chosen {
		total += entrySize(entry)
		if i > 0 && total > size {
			return slices.Clip(chosen[:i]), nil
		}
	}
	return slices.Clip(chosen), nil
}

// Term returns the term of an entry. Entry 0 has term 0.
func (d *disk) Term(index uint64) (uint64, error) {
	switch {
	case index == d.base.last:
		return d.base.term, nil
	case index < d.base.last:
		return 0, raft.ErrCompacted
	case index > d.last():
		return 0, raft.ErrUnavailable
	}
	return d.entries[index-d.base.last-1].GetTerm(), nil
}

// LastIndex returns the index of the last entry.
func (d *disk) LastIndex() (uint64, error) { return d.last(), nil }

// FirstIndex returns the index of the first entry that is not compacted.
func (d *disk) FirstIndex() (uint64, error) { return d.base.last + 1, nil }
