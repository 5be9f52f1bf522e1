"""Publishes messages with confirmations, and fetches single messages."""

import pika
from calls import Pool, serve

QUEUE = "test"


def open_channel(port):
    # An idle connection of this library sends no heartbeats.
    connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, heartbeat=0))
    channel = connection.channel()
    channel.confirm_delivery()
    return channel


def is_open(channel):
    try:
        channel.connection.process_data_events()
    except pika.exceptions.AMQPError:
        return False
    return channel.is_open


POOL = Pool(open_channel, is_open)


def connect(port):
    with POOL.connection(port):
        pass


def declare(port):
    with POOL.connection(port) as channel:
        channel.queue_declare(QUEUE, durable=True, arguments={"x-queue-type": "quorum"})


def enqueue(port, value):
    with POOL.connection(port) as channel:
        channel.basic_publish("", QUEUE, str(value), mandatory=True)


def dequeue(port):
    with POOL.connection(port) as channel:
        delivery, _, body = channel.basic_get(QUEUE)
        if delivery is None:
            return None

        channel.basic_ack(delivery.delivery_tag)
        return int(body)


serve(connect=connect, declare=declare, enqueue=enqueue, dequeue=dequeue)
