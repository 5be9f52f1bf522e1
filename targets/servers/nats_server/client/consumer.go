package main

import (
	"errors"

	"github.com/nats-io/nats.go"
)

// fetch takes the next message of the consumer, but does not acknowledge the message.
func (s *server) fetch(arguments) (any, error) {
	_, position, err := s.next()
	if err != nil {
		return nil, err
	}
	return position, s.reportFloor()
}

// consume takes the next message of the consumer, and waits until its acknowledgement is confirmed.
func (s *server) consume(arguments) (any, error) {
	message, position, err := s.next()
	if err != nil {
		return nil, err
	}

	if message != nil {
		report("Acknowledge %d", position)
		if _, err := s.user.Request(message.Reply, []byte("+ACK"), timeout); err != nil {
			return nil, err
		}
		report("ConfirmAcknowledge %d", position)
	}
	return position, s.reportFloor()
}

// next returns the next message of the consumer with its position, or nil and 0 if there is none.
func (s *server) next() (*nats.Msg, uint64, error) {
	inbox, err := s.user.SubscribeSync(nats.NewInbox())
	if err != nil {
		return nil, 0, err
	}
	defer inbox.Unsubscribe()

	number := numbers.Add(1)
	report("Fetch %d", number)
	subject := "$JS.API.CONSUMER.MSG.NEXT." + stream + "." + consumer
	if err := s.user.PublishRequest(subject, inbox.Subject, encode(fields{"batch": 1, "no_wait": true})); err != nil {
		return nil, 0, err
	}

	message, err := inbox.NextMsg(timeout)
	if err != nil {
		return nil, 0, err
	}
	if status := message.Header.Get("Status"); status == "404" {
		return nil, 0, nil
	} else if status != "" {
		return nil, 0, errors.New(status + " " + message.Header.Get("Description"))
	}

	metadata, err := message.Metadata()
	if err != nil {
		return nil, 0, err
	}

	position := metadata.Sequence.Stream
	report("Deliver %s at %d for %d", message.Data, position, number)
	return message, position, nil
}

// reportFloor asks for the position up to which the consumer will deliver no more messages.
func (s *server) reportFloor() error {
	var info nats.ConsumerInfo
	if err := request(s.user, "CONSUMER.INFO."+stream+"."+consumer, nil, &info); err != nil {
		return err
	}

	report("Finish %d", info.AckFloor.Stream)
	return nil
}
