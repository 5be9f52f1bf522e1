"""The common part of the client programs in Python. docs/workloads.md describes their protocol."""

import collections
import contextlib
import json
import sys
import threading


class Failed(Exception):
    """A call that has certainly had no effect."""


class Pool:
    """The idle connections to each port. Calls that overlap use different connections."""

    def __init__(self, connect, is_open):
        self.connect = connect
        self.is_open = is_open
        self.idle = collections.defaultdict(list)

    @contextlib.contextmanager
    def connection(self, port):
        """Lends a connection, and closes it after an error. Raises Failed if there is no connection."""
        connection = self.take(port)
        try:
            yield connection
        except Exception:
            with contextlib.suppress(Exception):
                connection.close()
            raise
        self.idle[port].append(connection)

    def take(self, port):
        with contextlib.suppress(IndexError):
            while True:
                connection = self.idle[port].pop()
                if self.is_open(connection):
                    return connection

        try:
            return self.connect(port)
        except Exception as error:
            raise Failed(describe(error)) from error


def describe(error):
    return (str(error).strip() or type(error).__name__).splitlines()[0][:100]


def serve(**operations):
    """Answers calls forever. Each function gets the port and the arguments, and returns the result."""
    output = threading.Lock()

    def handle(call):
        try:
            outcome = {"result": operations[call["operation"]](call["port"], **call["arguments"])}
        except Failed as error:
            outcome = {"failed": describe(error)}
        except Exception as error:
            outcome = {"unknown": describe(error)}

        with output:
            print(json.dumps({"id": call["id"], **outcome}), flush=True)

    for line in sys.stdin:
        threading.Thread(target=handle, args=[json.loads(line)]).start()
