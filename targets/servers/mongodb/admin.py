"""Finds the primary, and maintains the replica set. The arguments of the program are the ports."""

import contextlib
import sys
import time

from calls import Failed
from wire import ServerError, send

PORTS = {f"n{number}": int(port) for number, port in enumerate(sys.argv[1:], start=1)}
FIRST_MEMBERS = ["n1", "n2", "n3"]


def primary(first):
    """Returns the port of a member that claims to be the primary. Prefers the port `first`."""
    for port in sorted(PORTS.values(), key=lambda port: port != first):
        with contextlib.suppress(Failed, OSError, ServerError):
            if send(port, "admin", isMaster=1)["ismaster"]:
                return port
    raise Failed("no primary")


def host(port):
    return f"127.0.0.1:{port}"


def initiate(port):
    if "setName" in send(port, "admin", isMaster=1):
        return

    members = [
        {"_id": index, "host": host(PORTS[node])} for index, node in enumerate(FIRST_MEMBERS)
    ]
    settings = {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500}
    send(port, "admin", replSetInitiate={"_id": "test", "members": members, "settings": settings})


def step_down(port):
    send(primary(port), "admin", replSetStepDown=2, secondaryCatchUpPeriodSecs=1)


def checkpoint(port):
    send(port, "admin", fsync=1)


def shut_down(port):
    # The server closes the connection without a reply.
    with contextlib.suppress(ConnectionError):
        send(port, "admin", shutdown=1, timeoutSecs=1)


def read_config(port):
    return send(port, "admin", replSetGetConfig=1)["config"]


def votes(config):
    return {member["host"]: member["votes"] for member in config["members"]}


@contextlib.contextmanager
def changed_config(port):
    """Lends the configuration of the primary to a `with` statement, and then installs it."""
    port = primary(port)
    config = read_config(port)
    config["version"] += 1
    config.pop("term", None)

    yield config
    send(port, "admin", replSetReconfig=config, maxTimeMS=5000)


def remove_member(port, member):
    with changed_config(port) as config:
        removed = host(PORTS[member])
        config["members"] = [other for other in config["members"] if other["host"] != removed]


def add_member(port):
    """Adds a node that does not vote yet. The node gets its vote when it is a secondary."""
    known = votes(read_config(primary(port)))
    candidates = [other for other in [port, *PORTS.values()] if not known.get(host(other))]
    if not candidates:
        raise Failed("all nodes vote")
    new = candidates[0]

    if host(new) not in known:
        with changed_config(port) as config:
            unused = len(FIRST_MEMBERS) + config["version"]
            config["members"].append({"_id": unused, "host": host(new), "votes": 0, "priority": 0})

    await_secondary(new)

    with changed_config(port) as config:
        for member in config["members"]:
            if member["host"] == host(new):
                member.update(votes=1, priority=1)


def await_secondary(port):
    for _ in range(20):
        time.sleep(0.5)
        if send(port, "admin", isMaster=1)["secondary"]:
            return
    raise TimeoutError("the new member is no secondary yet")


OPERATIONS = {
    operation.__name__: operation
    for operation in [initiate, step_down, checkpoint, shut_down, remove_member, add_member]
}
