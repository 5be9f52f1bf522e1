"""Publishes messages with confirmations, and reports each delivery before it answers the server."""

import contextlib
import math
import time

import admin
import pika
from calls import Failed, Pool, describe, serve

QUEUE = "test"
DEAD_LETTERS = "dead"

# The number of messages that a consumer may hold, and the number after which `consume` ends.
PREFETCH = 2
CONSUMED = 3

PERSISTENT = pika.BasicProperties(delivery_mode=2)

CONFIRMED = set()
DELIVERED = set()

# For each published message, the confirmed messages that were waiting before it.
EARLIER = {}


def open_channel(port):
    # An idle connection of this library sends no heartbeats.
    connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, heartbeat=0))
    channel = connection.channel()
    channel.confirm_delivery()
    return channel


def is_open(channel):
    if not channel.is_open:
        return False

    try:
        channel.connection.process_data_events()
    except pika.exceptions.AMQPError:
        return False
    return channel.is_open


POOL = Pool(open_channel, is_open)


def declare(port):
    # By default, RabbitMQ 4 drops a message after 20 deliveries.
    quorum = {"x-queue-type": "quorum", "x-delivery-limit": 1_000_000}
    forwarding = {
        "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": DEAD_LETTERS,
        "x-dead-letter-strategy": "at-least-once",
        "x-overflow": "reject-publish",
    }

    with POOL.connection(port) as channel:
        channel.queue_declare(DEAD_LETTERS, durable=True, arguments=quorum)
        channel.queue_declare(QUEUE, durable=True, arguments=quorum | forwarding)


def enqueue(port, value):
    with POOL.connection(port) as channel:
        EARLIER[value] = sorted(CONFIRMED - DELIVERED)
        channel.basic_publish("", QUEUE, str(value), PERSISTENT, mandatory=True)
        CONFIRMED.add(value)


def purge(port):
    with POOL.connection(port) as channel:
        channel.queue_purge(QUEUE)


def dequeue(port, answer):
    with POOL.connection(port) as channel:
        delivery, _, body = channel.basic_get(QUEUE)
        if delivery is not None:
            yield message(delivery, body)

            with contextlib.suppress(pika.exceptions.AMQPError):
                send_answer(channel, delivery, answer)


def consume(port, answer):
    """Answers a few messages. The consumer may hold further messages when it ends."""
    with consumer(port, [QUEUE], answer) as messages:
        yield None

        with contextlib.suppress(pika.exceptions.AMQPError):
            yield from messages(CONSUMED)


def drain(port):
    """Acknowledges the messages of both queues for ever. Connects again if its consumers end."""
    has_begun = False
    while True:
        try:
            with consumer(port, [QUEUE, DEAD_LETTERS], "ack") as messages:
                if not has_begun:
                    has_begun = True
                    yield None
                yield from messages(math.inf)
        except (Failed, pika.exceptions.AMQPError) as error:
            # A definite failure would allow a node to refuse its clients for ever.
            if not has_begun:
                raise RuntimeError(describe(error)) from error

        time.sleep(2)


@contextlib.contextmanager
def consumer(port, queues, answer):
    """Subscribes to some queues, and lends the function `messages` to a `with` statement."""
    arrived = []
    channel = POOL.take(port)

    def messages(count):
        """Yields and answers a number of messages, unless the server cancels a consumer."""
        while count > 0 and channel.is_open and len(channel.consumer_tags) == len(queues):
            if not arrived:
                channel.connection.process_data_events(time_limit=5)
                continue

            _, delivery, _, body = arrived.pop(0)
            yield message(delivery, body)
            send_answer(channel, delivery, answer)
            count -= 1

    try:
        channel.basic_qos(prefetch_count=PREFETCH)
        for queue in queues:
            channel.basic_consume(queue, lambda *arguments: arrived.append(arguments))
        yield messages
    finally:
        with contextlib.suppress(pika.exceptions.AMQPError):
            channel.connection.close()


def message(delivery, body):
    """Describes a delivery for the spec."""
    value = int(body) if body.isdigit() else -1
    DELIVERED.add(value)

    return {
        "value": value,
        "published": value in EARLIER,
        "earlier": EARLIER.get(value, []),
        "redelivered": delivery.redelivered,
        "dead": delivery.routing_key == DEAD_LETTERS,
    }


def send_answer(channel, delivery, answer):
    if answer == "ack":
        channel.basic_ack(delivery.delivery_tag)
    elif answer == "close":
        channel.connection.close()
    else:
        channel.basic_reject(delivery.delivery_tag, requeue=answer == "requeue")


serve(
    declare=declare,
    enqueue=enqueue,
    purge=purge,
    dequeue=dequeue,
    consume=consume,
    drain=drain,
    count_nodes=admin.count_nodes,
    move_leader=admin.move_leader,
    checkpoint=admin.checkpoint,
    remove_member=admin.remove_member,
    add_member=admin.add_member,
)
