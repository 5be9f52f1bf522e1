"""Reads and writes single documents. All calls except `read` go to a primary."""

import contextlib
import time

from admin import OPERATIONS, host, primary, read_config, votes
from calls import Failed, describe, serve
from wire import MAJORITY, ServerError, Session, send

DUPLICATE_KEY = 11000
ATTEMPTS = 8

# The successful replies. Their times order all calls, as in one causally consistent session.
REPLIES = []


def execute(port, **command):
    reply = send(port, "test", **command)
    REPLIES.append(reply)
    return reply


def write(port, **command):
    return execute(primary(port), **command, writeConcern=MAJORITY)


def retried_write(port, **command):
    """Repeats a retryable write. Ignores the first reply, as if the network had lost it."""
    session = Session()

    for attempt in range(ATTEMPTS):
        with contextlib.suppress(Failed, OSError, ServerError):
            reply = write(port, **command, **session.fields)
            if attempt > 0:
                session.release()
                return reply

        time.sleep(1)

    raise TimeoutError("no retry has succeeded")


def require_change(reply):
    """Fails a write without a match. A former primary can confirm such a write from old data."""
    if reply["n"] == 0:
        raise Failed("no document matches")


def find(port, key, **fields):
    rows = execute(port, find="store", filter={"_id": key}, **fields)["cursor"]["firstBatch"]
    return value_of(rows[0] if rows else None)


def value_of(document):
    """Returns the number of a document. A damaged document gets a value that nobody has written."""
    return None if document is None else document.get("value", -1)


def get(port, key):
    return find(primary(port), key, readConcern={"level": "linearizable"})


def read(port, key, level):
    """Reads on the node of the call, which must wait until it has the data of all earlier calls."""
    latest = max(REPLIES, key=lambda reply: reply["operationTime"])
    fields = {
        "readConcern": {"level": level, "afterClusterTime": latest["operationTime"]},
        "$clusterTime": latest["$clusterTime"],
        "$readPreference": {"mode": "nearest"},
    }

    try:
        return find(port, key, maxTimeMS=10_000, **fields)
    except (Failed, ServerError) as error:
        # The stable phase accepts a definite failure, but each member must catch up.
        if is_outside(port):
            raise Failed("the node is no member") from error
        raise RuntimeError(describe(error)) from error


def is_outside(port):
    try:
        return host(port) not in votes(read_config(primary(port)))
    except Failed:
        return False


def put(port, key, value):
    update = {"q": {"_id": key}, "u": {"value": value}, "upsert": True}
    write(port, update="store", updates=[update])


def modify(port, key, value):
    update = {"q": {"_id": key}, "u": {"$set": {"value": value}}}
    require_change(write(port, update="store", updates=[update]))


def insert(port, key, value):
    try:
        write(port, insert="store", documents=[{"_id": key, "value": value}])
    except ServerError as error:
        if error.code == DUPLICATE_KEY:
            raise Failed("the document exists") from error
        raise


def delete(port, key):
    require_change(write(port, delete="store", deletes=[{"q": {"_id": key}, "limit": 1}]))


def swap(port, key, value, write=write):
    update = {"$set": {"value": value}}
    reply = write(port, findAndModify="store", query={"_id": key}, update=update, upsert=True)
    return value_of(reply["value"])


def retried_swap(port, key, value):
    return swap(port, key, value, retried_write)


def retried_increase(port, key):
    update = {"q": {"_id": key}, "u": {"$inc": {"value": 1000}}, "upsert": True}
    retried_write(port, update="store", updates=[update])


serve(
    get=get,
    read=read,
    put=put,
    modify=modify,
    insert=insert,
    delete=delete,
    swap=swap,
    retried_swap=retried_swap,
    retried_increase=retried_increase,
    **OPERATIONS,
)
