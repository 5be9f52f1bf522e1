package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// removed is the name of the only server that an execution may remove.
var removed atomic.Value

func streamConfig(replicas int) fields {
	return fields{
		"name":         stream,
		"subjects":     []string{stream + ".*"},
		"num_replicas": replicas,
		// Followers then answer reads, too, from their own copy of the stream.
		"allow_direct": true,
	}
}

// create creates the stream and its consumer.
func (s *server) create(arguments) (any, error) {
	if err := request(s.user, "STREAM.CREATE."+stream, streamConfig(3), nil); err != nil {
		return nil, err
	}

	config := fields{"durable_name": consumer, "ack_policy": "explicit", "ack_wait": 10 * time.Second}
	body := fields{"stream_name": stream, "config": config}
	return nil, request(s.user, "CONSUMER.DURABLE.CREATE."+stream+"."+consumer, body, nil)
}

// findStream fails only if a server answers that the stream does not exist. So a lost stream has
// another cause than a cluster without a leader.
func (s *server) findStream(arguments) (any, error) {
	for range readAttempts {
		err := request(s.user, "STREAM.INFO."+stream, nil, nil)
		if err == nil || hasCode(err, nats.JSErrCodeStreamNotFound) {
			return true, err
		}
		time.Sleep(timeout)
	}
	return false, nil
}

// stepDown makes the leader of a Raft group give up its role.
func (s *server) stepDown(call arguments) (any, error) {
	switch call.Group {
	case "stream":
		return nil, request(s.user, "STREAM.LEADER.STEPDOWN."+stream, nil, nil)
	case "consumer":
		return nil, request(s.user, "CONSUMER.LEADER.STEPDOWN."+stream+"."+consumer, nil, nil)
	default:
		return nil, request(s.system, "META.LEADER.STEPDOWN", nil, nil)
	}
}

// scale changes the number of replicas.
func (s *server) scale(call arguments) (any, error) {
	report("ChangeMembers")
	return nil, request(s.user, "STREAM.UPDATE."+stream, streamConfig(call.Replicas), nil)
}

// moveReplica moves the replica of a member to another server.
func (s *server) moveReplica(call arguments) (any, error) {
	return nil, removePeer(s.user, "STREAM.PEER.REMOVE."+stream, call.Member)
}

// removeServer removes a server from JetStream.
func (s *server) removeServer(call arguments) (any, error) {
	return nil, removePeer(s.system, "SERVER.REMOVE", call.Member)
}

// removePeer refuses a second member. NATS lets an operator delete a majority of the replicas, so
// the resulting loss would be no bug.
func removePeer(connection *nats.Conn, subject, member string) error {
	removed.CompareAndSwap(nil, member)
	if removed.Load() != member {
		return errors.New("an earlier call has tried to remove another member")
	}

	report("ChangeMembers")
	return request(connection, subject, fields{"peer": member}, nil)
}

// compareReplicas fails unless each reachable replica has the same positions as the leader.
func (s *server) compareReplicas(arguments) (any, error) {
	var leader nats.StreamInfo
	if err := request(s.user, "STREAM.INFO."+stream, nil, &leader); err != nil {
		return nil, err
	}
	if leader.Cluster == nil {
		return nil, errors.New("the server does not name the replicas")
	}

	missing := leader.Cluster.Replicas
	inbox, err := s.system.SubscribeSync(nats.NewInbox())
	if err != nil {
		return nil, err
	}
	defer inbox.Unsubscribe()

	body := encode(fields{"account": "$G", "streams": true})
	if err := s.system.PublishRequest("$SYS.REQ.SERVER.PING.JSZ", inbox.Subject, body); err != nil {
		return nil, err
	}

	for len(missing) > 0 {
		reply, err := inbox.NextMsg(pause)
		if errors.Is(err, nats.ErrTimeout) {
			break
		} else if err != nil {
			return nil, err
		}

		var status serverStatus
		if err := json.Unmarshal(reply.Data, &status); err != nil {
			return nil, err
		}

		index := slices.IndexFunc(missing, func(peer *nats.PeerInfo) bool { return peer.Name == status.Server.Name })
		if index < 0 {
			continue
		}
		if err := status.compareWith(leader.State); err != nil {
			return nil, err
		}
		missing = slices.Delete(missing, index, index+1)
	}

	// During a part of the stable phase, one server is away.
	if len(missing) > 1 {
		return nil, fmt.Errorf("%d replicas do not answer", len(missing))
	}
	return len(missing), nil
}

// serverStatus is the answer of one server to the request JSZ.
type serverStatus struct {
	Server struct{ Name string }
	Data   struct {
		Accounts []struct {
			Streams []struct{ State nats.StreamState } `json:"stream_detail"`
		} `json:"account_details"`
	}
}

func (status serverStatus) compareWith(leader nats.StreamState) error {
	for _, account := range status.Data.Accounts {
		for _, replica := range account.Streams {
			if own := describe(replica.State); own != describe(leader) {
				return fmt.Errorf("%s has %s, but the leader has %s", status.Server.Name, own, describe(leader))
			}
			return nil
		}
	}

	// A damaged server may refuse to load the stream, and a removed server deletes the stream.
	if os.Getenv("MAY_LACK_STREAM") != "" || removed.Load() == status.Server.Name {
		return nil
	}
	return fmt.Errorf("%s is a replica, but lacks the stream", status.Server.Name)
}

func describe(state nats.StreamState) string {
	return fmt.Sprintf("%d messages from %d to %d", state.Msgs, state.FirstSeq, state.LastSeq)
}
