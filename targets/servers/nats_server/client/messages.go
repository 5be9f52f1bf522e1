package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// readAttempts limits how long a read waits for a server that lags behind the leader.
const readAttempts = 10

// beyondTheEnd is the error for a position that the stream has not reached.
const beyondTheEnd = "stream store EOF"

// numbers makes the names of messages and of requests unique, even if `form` repeats a call.
var numbers atomic.Uint64

// publish returns the position of a new message. With a position in the arguments, the last message
// of the key must have this position. Otherwise the result is 0.
func (s *server) publish(call arguments) (any, error) {
	_, position, err := s.append(call.Key, call.Position)
	if call.Position > 0 && hasCode(err, nats.JSErrCodeStreamWrongLastSequence) {
		return 0, nil
	}
	return position, err
}

// append publishes a new message, and returns its text and its position.
func (s *server) append(key string, expected uint64) (string, uint64, error) {
	text := fmt.Sprintf("%s-%d", key, numbers.Add(1))
	message := nats.NewMsg(stream + "." + key)
	message.Data = []byte(text)
	if expected > 0 {
		message.Header.Set(nats.ExpectedLastSubjSeqHdr, fmt.Sprint(expected))
	}

	report("Publish %s to %s after %d", text, key, expected)
	var answer nats.PubAck
	if err := exchange(s.user, message, &answer); err != nil {
		return "", 0, err
	}

	report("Confirm %s at %d", text, answer.Sequence)
	return text, answer.Sequence, nil
}

// read publishes a marker, and returns the positions of all messages up to the marker. NATS allows
// stale reads. But a replica that has the marker must also have all earlier changes.
func (s *server) read(arguments) (any, error) {
	marker, end, err := s.append("marker", 0)
	if err != nil {
		return nil, err
	}

	var positions []uint64
	for next := uint64(1); next <= end; {
		position, err := s.readFrom(next)
		if err != nil {
			return nil, err
		}
		positions = append(positions, position)
		next = position + 1
	}
	return positions, s.list(marker, end)
}

// readFrom asks any replica for its first message from a position on, and returns its position.
func (s *server) readFrom(first uint64) (uint64, error) {
	body := encode(fields{"seq": first, "next_by_subj": stream + ".*"})

	for range readAttempts {
		reply, err := s.user.Request("$JS.API.DIRECT.GET."+stream, body, timeout)
		if err != nil {
			return 0, err
		}
		if reply.Header.Get("Status") != "" {
			time.Sleep(pause)
			continue
		}

		position, err := strconv.ParseUint(reply.Header.Get(nats.JSSequence), 10, 64)
		if err != nil {
			return 0, err
		}

		report("Read %s at %d", reply.Data, position)
		if position > first {
			report("Miss %d to %d", first, position-1)
		}
		return position, nil
	}
	return 0, fmt.Errorf("the server has no message from position %d on", first)
}

// list asks the leader which positions before a marker have messages.
func (s *server) list(marker string, end uint64) error {
	var info nats.StreamInfo
	if err := request(s.user, "STREAM.INFO."+stream, fields{"deleted_details": true}, &info); err != nil {
		return err
	}
	if info.State.LastSeq < end {
		return errors.New("the server does not have the marker")
	}

	for position := uint64(1); position < end; position++ {
		if position < info.State.FirstSeq || slices.Contains(info.State.Deleted, position) {
			report("Miss %d to %d", position, position)
		} else {
			report("Keep %d with %s", position, marker)
		}
	}
	return nil
}

// delete removes the message at a position.
func (s *server) delete(call arguments) (any, error) {
	body := fields{"seq": call.Position, "no_erase": true}
	return nil, s.remove("STREAM.MSG.DELETE.", body, call.Position, call.Position)
}

// purge removes all messages before a position.
func (s *server) purge(call arguments) (any, error) {
	// The position 0 would mean all messages.
	end := max(call.Position, 2)
	return nil, s.remove("STREAM.PURGE.", fields{"seq": end}, 1, end-1)
}

func (s *server) remove(subject string, body fields, first, last uint64) error {
	number := numbers.Add(1)
	report("Delete %d to %d for %d", first, last, number)

	err := request(s.user, subject+stream, body, nil)
	if err != nil {
		if strings.Contains(err.Error(), beyondTheEnd) {
			report("RefuseDelete %d", number)
		}
		return err
	}

	report("ConfirmDelete %d", number)
	return nil
}
