"""The common part of the client programs in Python. docs/guides/workloads.md describes their protocol."""

import collections
import contextlib
import inspect
import json
import os
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor


class Failed(Exception):
    """A call that has certainly had no effect."""


class Pool:
    """The idle connections to each port. Calls that overlap use different connections."""

    def __init__(self, connect, is_open):
        self.connect = connect
        self.is_open = is_open
        self.idle = collections.defaultdict(list)

    def connection(self, port):
        """Lends a connection to a `with` statement. Raises Failed if there is no connection."""
        return self.lending(port, self.take(port))

    @contextlib.contextmanager
    def lending(self, port, connection):
        """Takes a connection back at the end of a `with` statement, or closes it after an error."""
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


def answers(operations, call):
    """Runs a call. Yields its outcome, and then the items of its stream."""
    items = ()
    try:
        result = operations[call["operation"]](call["port"], **call["arguments"])
        if inspect.isgenerator(result):
            items = result
            result = next(items, None)
    except Failed as error:
        yield {"failed": describe(error)}
    except Exception as error:
        yield {"unknown": describe(error)}
    else:
        yield {"result": result}

    for item in items:
        yield {"item": item}


def serve(**operations):
    """Answers calls forever. Each function gets the port and the arguments, and returns the result.

    A function can also yield its result, and then yield the items of a stream. It must handle
    all errors after its result, or the program ends.
    """
    output = threading.Lock()

    def handle(call):
        try:
            for answer in answers(operations, call):
                with output:
                    print(json.dumps({"id": call["id"], **answer}), flush=True)
        except Exception:
            # If only this thread ended, modelfuzz would blame a server for the missing answer.
            traceback.print_exc()
            os._exit(1)

    # A statement that waits for a lock also delays the later statements of its session.
    sessions = collections.defaultdict(lambda: ThreadPoolExecutor(max_workers=1))

    for line in sys.stdin:
        call = json.loads(line)
        if "session" in call["arguments"]:
            sessions[call["arguments"]["session"]].submit(handle, call)
        else:
            threading.Thread(target=handle, args=[call]).start()
