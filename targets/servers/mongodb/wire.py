"""Sends commands to single members of a replica set.

pymongo cannot move a session between direct connections, and repeats a commit even if retries are
off. So this module sends the messages itself.
"""

import itertools
import select
import socket
import struct

import bson
from calls import Pool

MAJORITY = {"w": "majority"}

# The length, two numbers of requests, the type, the flags, and the kind of the only section.
HEADER = struct.Struct("<iiiiIB")
OP_MSG = 2013


class ServerError(Exception):
    """A reply with an error."""

    def __init__(self, reply, error):
        super().__init__(error.get("errmsg", error))
        self.code = error.get("code")
        self.labels = reply.get("errorLabels", [])


def is_open(connection):
    readable, _, _ = select.select([connection], [], [], 0)
    return not readable


POOL = Pool(lambda port: socket.create_connection(("127.0.0.1", port)), is_open)


def send(port, database, **command):
    """Returns the reply to a command. Also raises the errors inside a successful reply."""
    body = bson.encode({**command, "$db": database})

    with POOL.connection(port) as connection:
        connection.sendall(HEADER.pack(HEADER.size + len(body), 1, 0, OP_MSG, 0, 0) + body)
        length, *_ = HEADER.unpack(receive(connection, HEADER.size))
        reply = bson.decode(receive(connection, length - HEADER.size))

    if not reply["ok"]:
        raise ServerError(reply, reply)
    if "writeErrors" in reply:
        raise ServerError(reply, reply["writeErrors"][0])
    if "writeConcernError" in reply:
        raise ServerError(reply, reply["writeConcernError"])
    return reply


def receive(connection, length):
    data = b""
    while len(data) < length:
        part = connection.recv(length - len(data))
        if not part:
            raise ConnectionError("the connection has ended")
        data += part
    return data


class Session:
    """A session for one transaction or one retryable write. Later sessions reuse its ID."""

    numbers = itertools.count(1)
    idle = []

    def __init__(self):
        number = next(self.numbers)
        try:
            self.id = self.idle.pop()
        except IndexError:
            self.id = bson.Binary(number.to_bytes(16, "big"), bson.binary.UUID_SUBTYPE)

        self.fields = {"lsid": {"id": self.id}, "txnNumber": bson.Int64(number)}

    def release(self):
        self.idle.append(self.id)
