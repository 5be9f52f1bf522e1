package main

import (
	"bytes"
	"errors"

	"github.com/hashicorp/raft"
	"modelfuzz"
)

// store has raft's log, its term and its vote. They are in memory, and each write also goes to the
// node's disk.
type store struct {
	*raft.InmemStore
	snapshots snapshots
	node      *node
	// loading indicates whether the store is still being filled from disk.
	loading bool
	// held has the term of a vote if it is written together with the candidate.
	held []byte
	// compacted has the entries that were replaced by a snapshot since the last report.
	compacted []*raft.Log
	// pending is the number of goroutines that are waiting for the disk.
	pending int
}

// The kinds of records on disk.
const (
	recordBytes = iota
	recordNumber
	recordEntries
	recordDeleted
	recordSnapshot
)

func newStore(n *node) *store {
	s := &store{InmemStore: raft.NewInmemStore(), node: n, loading: true}
	s.snapshots.store = s
	return s
}

// load replays the records on disk.
func (s *store) load(disk [][]byte) {
	for _, record := range disk {
		in := input{record}
		for len(in.left) > 0 {
			s.repeat(&in)
		}
	}
	s.loading = false
}

func (s *store) repeat(in *input) {
	switch in.number() {
	case recordBytes:
		must(s.Set(in.bytes(), in.bytes()))
	case recordNumber:
		must(s.SetUint64(in.bytes(), in.number()))
	case recordEntries:
		must(s.StoreLogs(in.entries()))
	case recordDeleted:
		must(s.DeleteRange(in.number(), in.number()))
	case recordSnapshot:
		s.snapshots.latest, s.snapshots.data = in.snapshot()
	default:
		panic("the disk has a record of an unknown kind")
	}
}

// write writes a record to disk.
func (s *store) write(record []byte) {
	if s.loading {
		return
	}
	if s.reports() {
		s.node.committed()
	}

	if s.held != nil {
		record = append(s.held, record...)
		s.held = nil
	}

	s.pending++
	modelfuzz.Write(record)
	s.pending--
}

// reports indicates whether raft runs, so that changes are steps of the protocol.
func (s *store) reports() bool { return !s.loading && s.node.raft != nil }

func (s *store) Set(key, value []byte) error {
	s.write(buffer[:0].number(recordBytes).bytes(key).bytes(value))
	err := s.InmemStore.Set(key, value)
	if s.reports() && string(key) == "LastVoteCand" {
		s.node.voted(idOf(value))
	}
	return err
}

func (s *store) SetUint64(key []byte, value uint64) error {
	s.node.inbox.flush()

	record := buffer[:0].number(recordNumber).bytes(key).number(value)
	if s.node.parts.wholeVotes && string(key) == "LastVoteTerm" {
		s.held = bytes.Clone(record)
	} else {
		s.write(record)
	}

	old, _ := s.GetUint64(key)
	err := s.InmemStore.SetUint64(key, value)
	if s.reports() && string(key) == "CurrentTerm" && value != old {
		modelfuzz.Event("StoreTerm", "i", s.node.self(), "term", value)
	}
	return err
}

// Get returns the error text that raft expects if there is no value.
func (s *store) Get(key []byte) ([]byte, error) {
	value, err := s.InmemStore.Get(key)
	if err != nil {
		return nil, errors.New("not found")
	}
	return value, nil
}

func (s *store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *store) StoreLogs(logs []*raft.Log) error {
	s.node.inbox.flush()
	s.write(buffer[:0].number(recordEntries).entries(logs))
	err := s.InmemStore.StoreLogs(logs)
	if s.reports() {
		s.node.stored(logs)
	}
	return err
}

// DeleteRange deletes entries that differ from those of the leader, or entries that are in a
// snapshot.
func (s *store) DeleteRange(first, last uint64) error {
	if !s.reports() {
		return s.delete(first, last)
	}

	if first > s.node.raft.CommitIndex() && first > s.snapshots.index() {
		err := s.delete(first, last)
		modelfuzz.Event("DeleteEntries", "i", s.node.self(), "from", first,
			"m", s.node.inbox.current.content)
		return err
	}

	// The entries are reported as applied before they are reported as compacted.
	for index := first; index <= last; index++ {
		log := new(raft.Log)
		// There can be gaps before a snapshot from the leader.
		if s.GetLog(index, log) == nil {
			s.compacted = append(s.compacted, log)
		}
	}
	return s.delete(first, last)
}

func (s *store) delete(first, last uint64) error {
	s.write(buffer[:0].number(recordDeleted).number(first).number(last))
	return s.InmemStore.DeleteRange(first, last)
}

// storeSnapshot stores a snapshot of this node, or the one that a leader sent.
func (s *store) storeSnapshot(meta *raft.SnapshotMeta, data []byte, installing bool) error {
	// The node's own snapshot must not replace a later one that has overtaken it.
	if !installing && meta.Index < s.snapshots.newest {
		return nil
	}

	if installing && s.node.parts.refusesConflicts && s.conflicts(meta) {
		return errors.New("the log differs from the snapshot")
	}
	if installing && s.node.parts.refusesOlder && meta.Index < s.node.raft.AppliedIndex() {
		return errors.New("the state machine is newer than the snapshot")
	}
	if installing && s.node.parts.keepsMembers && s.changesMembersAfter(meta.Index) {
		return errors.New("the log has newer members than the snapshot")
	}

	if installing && s.snapshots.isLooping(meta) {
		return errors.New("the leader keeps sending the same snapshot")
	}

	s.snapshots.newest = meta.Index
	s.write(buffer[:0].number(recordSnapshot).snapshot(meta, data))
	s.snapshots.latest, s.snapshots.data = meta, data
	if installing {
		s.node.commit = max(s.node.commit, meta.Index)
		modelfuzz.Event("StoreSnapshot", "i", s.node.self(), "m", s.node.inbox.current.content)
	}
	return nil
}

// conflicts returns whether the log has another entry at the end of a snapshot.
func (s *store) conflicts(meta *raft.SnapshotMeta) bool {
	var log raft.Log
	return s.GetLog(meta.Index, &log) == nil && log.Term != meta.Term
}

// changesMembersAfter returns whether an entry after this index changes the members.
func (s *store) changesMembersAfter(index uint64) bool {
	last, _ := s.LastIndex()
	for later := index + 1; later <= last; later++ {
		var log raft.Log
		if s.GetLog(later, &log) == nil && log.Type == raft.LogConfiguration {
			return true
		}
	}
	return false
}

// vote returns the vote in the current term, or Nil.
func (s *store) vote() any {
	term, _ := s.GetUint64([]byte("CurrentTerm"))
	votedIn, _ := s.GetUint64([]byte("LastVoteTerm"))
	candidate, err := s.Get([]byte("LastVoteCand"))
	if err != nil || votedIn != term {
		return modelfuzz.Constant("Nil")
	}
	return modelfuzz.ID(idOf(candidate))
}

// log returns the entries after the latest snapshot, and the index of the first.
func (s *store) log() (entries []*raft.Log, first uint64) {
	first = s.snapshots.index() + 1
	last, _ := s.LastIndex()
	for index := first; index <= last; index++ {
		log := new(raft.Log)
		must(s.GetLog(index, log))
		entries = append(entries, log)
	}
	return entries, first
}

// entry returns a log entry, even if it was compacted since the last report.
func (s *store) entry(index uint64) *raft.Log {
	for _, log := range s.compacted {
		if log.Index == index {
			return log
		}
	}

	log := new(raft.Log)
	must(s.GetLog(index, log))
	return log
}
