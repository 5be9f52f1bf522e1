#!/usr/bin/python3
"""Reproduces the bug in FINDINGS.md without modelfuzz: endless_rollback.py MONGOD [control]

The script exits with code 1 if the bug occurs. In the control, the new member has finished its
initial sync before the write that is rolled back.
"""

import contextlib
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pymongo


class Member:
    """A server with the default settings."""

    def __init__(self, parent, number):
        self.port = 27100 + number
        self.entry = {"_id": number, "host": f"127.0.0.1:{self.port}"}
        self.directory = Path(parent, f"n{number}")
        self.directory.mkdir()
        self.process = None

    def start(self):
        options = ["--replSet=test", f"--port={self.port}", f"--dbpath={self.directory}"]
        with (self.directory / "log").open("a") as log:
            self.process = subprocess.Popen([sys.argv[1], *options], stdout=log)

        self.client = pymongo.MongoClient(
            self.entry["host"], directConnection=True, retryWrites=False
        )
        self.client.admin.command("ping")

    def kill(self):
        if self.process is not None:
            self.client.close()
            self.process.kill()
            self.process.wait()

    def has_role(self, role):
        return self.client.admin.command("isMaster")[role]

    def insert(self, name, concern):
        self.client.test.command("insert", "c", documents=[{"_id": name}], writeConcern=concern)

    def documents(self):
        return [document["_id"] for document in self.client.test.c.find()]


def wait_for(function):
    """Returns the first true result of a function."""
    for _ in range(600):
        with contextlib.suppress(pymongo.errors.PyMongoError):
            if result := function():
                return result
        time.sleep(0.1)
    raise TimeoutError("the replica set did not reach the next state")


def shows_bug(n1, n2, n3, n4, is_control):
    for member in [n1, n2, n3]:
        member.start()

    # A long timeout keeps n1 the primary while the other voters are down.
    settings = {"electionTimeoutMillis": 120_000, "catchUpTimeoutMillis": 1000}
    members = [n1.entry, n2.entry, n3.entry]
    config = {"_id": "test", "members": members, "settings": settings}
    n1.client.admin.command("replSetInitiate", config)
    wait_for(lambda: n1.client.admin.command("replSetStepUp"))

    members.append({**n4.entry, "votes": 0, "priority": 0})
    wait_for(lambda: n1.client.admin.command("replSetReconfig", {**config, "version": 2}))

    if is_control:
        n4.start()
        wait_for(lambda: n4.has_role("secondary"))

    # n2 and n3 need a checkpoint after their own initial sync.
    n1.insert("old", {"w": 3, "j": True})
    time.sleep(3)
    for member in [n2, n3]:
        member.client.admin.command("fsync")
        member.kill()
    n1.insert("rolled back", {"w": 1})

    if not is_control:
        n4.start()
    wait_for(lambda: "rolled back" in n4.documents())

    # The new primary must not get the write from n4.
    n4.process.send_signal(signal.SIGSTOP)
    n1.kill()
    n2.start()
    n3.start()
    wait_for(lambda: n2.client.admin.command("replSetStepUp"))
    wait_for(lambda: n2.has_role("ismaster"))
    n2.insert("new", {"w": "majority"})

    n4.process.send_signal(signal.SIGCONT)
    time.sleep(20)
    attempts = (n4.directory / "log").read_text().count("Rollback failed with retryable error")
    documents = wait_for(n4.documents)
    print(f"n2 has {n2.documents()}. n4 has {documents} after {attempts} failed rollbacks")
    return attempts > 1 and "new" not in documents


if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["control"]):
    print("error: invalid arguments: expected MONGOD [control]", file=sys.stderr)
    sys.exit(2)

with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as cleanup:
    servers = [Member(directory, number) for number in range(1, 5)]
    for server in servers:
        cleanup.callback(server.kill)

    if shows_bug(*servers, is_control=len(sys.argv) == 3):
        sys.exit("the bug occurred")
print("the bug did not occur")
