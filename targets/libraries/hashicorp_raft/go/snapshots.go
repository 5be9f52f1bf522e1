package main

import (
	"bytes"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// snapshots keeps the latest snapshot of a node, which is also on its disk.
type snapshots struct {
	store  *store
	latest *raft.SnapshotMeta
	data   []byte
	// newest is the index of the last snapshot whose write has begun.
	newest uint64
	// repeats counts how often a leader has sent the latest snapshot again.
	repeats int
}

// sink is a snapshot that raft writes.
type sink struct {
	bytes.Buffer
	snapshots *snapshots
	meta      raft.SnapshotMeta
	// isOwn indicates whether the node's state machine wrote the snapshot, rather than a leader.
	isOwn bool
}

func (s *snapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	configuration raft.Configuration,
	configurationIndex uint64,
	_ raft.Transport,
) (raft.SnapshotSink, error) {
	meta := raft.SnapshotMeta{
		Version:            version,
		ID:                 fmt.Sprint(term, "-", index),
		Index:              index,
		Term:               term,
		Configuration:      configuration,
		ConfigurationIndex: configurationIndex,
	}
	return &sink{snapshots: s, meta: meta}, nil
}

func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	if s.latest == nil {
		return nil, nil
	}
	return []*raft.SnapshotMeta{s.latest}, nil
}

func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if s.latest == nil || s.latest.ID != id {
		return nil, nil, fmt.Errorf("there is no snapshot %s", id)
	}
	return s.latest, io.NopCloser(bytes.NewReader(s.data)), nil
}

func (s *sink) ID() string    { return s.meta.ID }
func (s *sink) Cancel() error { return nil }

// Close stores the snapshot.
func (s *sink) Close() error {
	s.meta.Size = int64(s.Len())
	return s.snapshots.store.storeSnapshot(&s.meta, s.Bytes(), !s.isOwn)
}

// isLooping counts a snapshot from a leader, and returns true for every third repetition.
//
// raft can resend a snapshot forever without a pause, which would make the stable phase very slow.
// After an error, it waits. The next attempt is accepted, in case only responses were lost.
func (s *snapshots) isLooping(meta *raft.SnapshotMeta) bool {
	if meta.Index != s.index() {
		s.repeats = 0
		return false
	}

	s.repeats++
	return s.repeats%3 == 0
}

// index returns the index of the last entry in the latest snapshot, or 0.
func (s *snapshots) index() uint64 {
	if s.latest == nil {
		return 0
	}
	return s.latest.Index
}

func (o output) snapshot(meta *raft.SnapshotMeta, data []byte) output {
	o = o.number(uint64(meta.Version)).bytes([]byte(meta.ID)).number(meta.Index).number(meta.Term)
	return o.bytes(raft.EncodeConfiguration(meta.Configuration)).number(meta.ConfigurationIndex).
		bytes(data)
}

func (in *input) snapshot() (*raft.SnapshotMeta, []byte) {
	meta := &raft.SnapshotMeta{
		Version:            raft.SnapshotVersion(in.number()),
		ID:                 string(in.bytes()),
		Index:              in.number(),
		Term:               in.number(),
		Configuration:      raft.DecodeConfiguration(in.bytes()),
		ConfigurationIndex: in.number(),
	}

	data := in.bytes()
	meta.Size = int64(len(data))
	return meta, data
}
