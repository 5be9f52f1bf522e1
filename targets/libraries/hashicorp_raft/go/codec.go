package main

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"
)

// output encodes messages and records.
type output []byte

// buffer is the memory for messages and records. It is reused, because most are sent or written
// immediately.
var buffer = make(output, 0, 1024)

func (o output) number(n uint64) output { return binary.AppendUvarint(o, n) }

func (o output) bool(truth bool) output {
	if truth {
		return append(o, 1)
	}
	return append(o, 0)
}

func (o output) bytes(bytes []byte) output { return append(o.number(uint64(len(bytes))), bytes...) }

func (o output) header(h raft.RPCHeader) output {
	return o.number(uint64(h.ProtocolVersion)).bytes(h.ID).bytes(h.Addr)
}

func (o output) entries(logs []*raft.Log) output {
	o = o.number(uint64(len(logs)))
	for _, log := range logs {
		o = o.number(uint64(log.Type)).number(log.Index).number(log.Term).bytes(log.Data).
			bytes(log.Extensions)
	}
	return o
}

// input decodes messages and records.
type input struct{ left []byte }

func (in *input) number() uint64 {
	n, length := binary.Uvarint(in.left)
	in.left = in.left[length:]
	return n
}

func (in *input) bool() bool { return in.number() != 0 }

func (in *input) bytes() []byte {
	length := in.number()
	bytes := in.left[:length:length]
	in.left = in.left[length:]
	return bytes
}

func (in *input) header() raft.RPCHeader {
	return raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersion(in.number()),
		ID:              in.bytes(),
		Addr:            in.bytes(),
	}
}

func (in *input) entries() []*raft.Log {
	logs := make([]*raft.Log, in.number())
	for i := range logs {
		logs[i] = &raft.Log{
			Type:       raft.LogType(in.number()),
			Index:      in.number(),
			Term:       in.number(),
			Data:       in.bytes(),
			Extensions: in.bytes(),
		}
	}
	return logs
}

// The kinds of commands.
const (
	kindVoteRequest = iota
	kindVoteResponse
	kindPreVoteRequest
	kindPreVoteResponse
	kindAppendRequest
	kindAppendResponse
	kindSnapshotRequest
	kindSnapshotResponse
	kindTimeoutNowRequest
	kindTimeoutNowResponse
)

func (o output) command(command any) output {
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		o = o.number(kindVoteRequest).header(c.RPCHeader).number(c.Term).bytes(c.Candidate)
		return o.number(c.LastLogIndex).number(c.LastLogTerm).bool(c.LeadershipTransfer)
	case *raft.RequestVoteResponse:
		return o.number(kindVoteResponse).header(c.RPCHeader).number(c.Term).bytes(c.Peers).
			bool(c.Granted)
	case *raft.RequestPreVoteRequest:
		return o.number(kindPreVoteRequest).header(c.RPCHeader).number(c.Term).
			number(c.LastLogIndex).number(c.LastLogTerm)
	case *raft.RequestPreVoteResponse:
		return o.number(kindPreVoteResponse).header(c.RPCHeader).number(c.Term).bool(c.Granted)
	case *raft.AppendEntriesRequest:
		o = o.number(kindAppendRequest).header(c.RPCHeader).number(c.Term).bytes(c.Leader)
		return o.number(c.PrevLogEntry).number(c.PrevLogTerm).entries(c.Entries).
			number(c.LeaderCommitIndex)
	case *raft.AppendEntriesResponse:
		o = o.number(kindAppendResponse).header(c.RPCHeader).number(c.Term).number(c.LastLog)
		return o.bool(c.Success).bool(c.NoRetryBackoff)
	case *raft.InstallSnapshotRequest:
		o = o.number(kindSnapshotRequest).header(c.RPCHeader).number(uint64(c.SnapshotVersion)).
			number(c.Term).bytes(c.Leader)
		o = o.number(c.LastLogIndex).number(c.LastLogTerm).bytes(c.Peers).bytes(c.Configuration)
		return o.number(c.ConfigurationIndex).number(uint64(c.Size))
	case *raft.InstallSnapshotResponse:
		return o.number(kindSnapshotResponse).header(c.RPCHeader).number(c.Term).bool(c.Success)
	case *raft.TimeoutNowRequest:
		return o.number(kindTimeoutNowRequest).header(c.RPCHeader)
	case *raft.TimeoutNowResponse:
		return o.number(kindTimeoutNowResponse).header(c.RPCHeader)
	}
	panic(fmt.Sprintf("unknown command %T", command))
}

func (in *input) command() any {
	kind, header := in.number(), in.header()
	switch kind {
	case kindVoteRequest:
		return &raft.RequestVoteRequest{
			RPCHeader:          header,
			Term:               in.number(),
			Candidate:          in.bytes(),
			LastLogIndex:       in.number(),
			LastLogTerm:        in.number(),
			LeadershipTransfer: in.bool(),
		}
	case kindVoteResponse:
		return &raft.RequestVoteResponse{
			RPCHeader: header,
			Term:      in.number(),
			Peers:     in.bytes(),
			Granted:   in.bool(),
		}
	case kindPreVoteRequest:
		return &raft.RequestPreVoteRequest{
			RPCHeader:    header,
			Term:         in.number(),
			LastLogIndex: in.number(),
			LastLogTerm:  in.number(),
		}
	case kindPreVoteResponse:
		return &raft.RequestPreVoteResponse{
			RPCHeader: header,
			Term:      in.number(),
			Granted:   in.bool(),
		}
	case kindAppendRequest:
		return &raft.AppendEntriesRequest{
			RPCHeader:         header,
			Term:              in.number(),
			Leader:            in.bytes(),
			PrevLogEntry:      in.number(),
			PrevLogTerm:       in.number(),
			Entries:           in.entries(),
			LeaderCommitIndex: in.number(),
		}
	case kindAppendResponse:
		return &raft.AppendEntriesResponse{
			RPCHeader:      header,
			Term:           in.number(),
			LastLog:        in.number(),
			Success:        in.bool(),
			NoRetryBackoff: in.bool(),
		}
	case kindSnapshotRequest:
		return &raft.InstallSnapshotRequest{
			RPCHeader:          header,
			SnapshotVersion:    raft.SnapshotVersion(in.number()),
			Term:               in.number(),
			Leader:             in.bytes(),
			LastLogIndex:       in.number(),
			LastLogTerm:        in.number(),
			Peers:              in.bytes(),
			Configuration:      in.bytes(),
			ConfigurationIndex: in.number(),
			Size:               int64(in.number()),
		}
	case kindSnapshotResponse:
		return &raft.InstallSnapshotResponse{
			RPCHeader: header,
			Term:      in.number(),
			Success:   in.bool(),
		}
	case kindTimeoutNowRequest:
		return &raft.TimeoutNowRequest{RPCHeader: header}
	case kindTimeoutNowResponse:
		return &raft.TimeoutNowResponse{RPCHeader: header}
	}
	panic(fmt.Sprintf("unknown kind of command %d", kind))
}
