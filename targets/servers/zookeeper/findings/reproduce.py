#!/usr/bin/env python3
"""Reproduces a bug from FINDINGS.md with real servers on free loopback ports.

  reproduce.py newer_snapshot DIRECTORY
  reproduce.py older_epoch DIRECTORY
  reproduce.py rewritten_snapshot DIRECTORY
  reproduce.py unsynced_epoch DIRECTORY
  reproduce.py unsynced_log DIRECTORY

DIRECTORY contains the ZooKeeper jars, such as bin/3.9.5. The script needs java and strace. The exit
code is 1 if the bug occurs, 0 if it does not occur, and 125 if the script cannot tell.
"""

import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

CANNOT_TELL = 125

# Opcodes in the client protocol.
CREATE, EXISTS, SYNC = 1, 3, 9
NO_NODE = -101
ALL_PERMISSIONS = 31

SYNCS = "fsync,fdatasync,sync,syncfs,sync_file_range"
RENAMES = "rename,renameat,renameat2"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def give_up(reason):
    print(f"error: {reason}", file=sys.stderr)
    sys.exit(CANNOT_TELL)


def wait_until(condition):
    for _ in range(300):
        if condition():
            return
        time.sleep(0.2)
    give_up("the cluster did not reach the next step")


def with_length(data):
    return struct.pack(">i", len(data)) + data


class Session:
    """A client that does not close its session, so only its start and `create` are transactions."""

    def __init__(self, server):
        wait_until(server.serves)
        self.stream = socket.create_connection(("127.0.0.1", server.port), 60).makefile("rwb")
        self.send(struct.pack(">iqiq", 0, 0, 600_000, 0) + with_length(bytes(16)))
        self.receive()

    def send(self, message):
        self.stream.write(with_length(message))
        self.stream.flush()

    def receive(self):
        length = self.stream.read(4)
        if not length:
            raise ConnectionError("the server has closed the connection")
        return self.stream.read(int.from_bytes(length, "big"))

    def call(self, operation, path, rest=b""):
        """Returns the error code of a request, which is 0 after a success."""
        self.send(struct.pack(">ii", 1, operation) + with_length(path.encode()) + rest)
        return struct.unpack_from(">iqi", self.receive())[2]

    def create(self, path):
        acl = struct.pack(">ii", 1, ALL_PERMISSIONS) + with_length(b"world")
        acl += with_length(b"anyone")
        if code := self.call(CREATE, path, with_length(b"") + acl + bytes(4)):
            give_up(f"the creation of {path} failed with the code {code}")

    def has(self, path):
        self.call(SYNC, path)
        return self.call(EXISTS, path, b"\0") != NO_NODE


class Server:
    def __init__(self, number, jars, members, stack):
        self.jars = jars
        self.port = free_port()
        self.process = None

        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.data = self.directory / "version-2"
        stack.callback(self.kill)

        settings = [f"dataDir={self.directory}", f"clientPort={self.port}"]
        settings += ["clientPortAddress=127.0.0.1", "admin.enableServer=false"]
        settings += ["tickTime=2000", "initLimit=10", "syncLimit=5", "preAllocSize=16"]
        (self.directory / "zoo.cfg").write_text("\n".join(settings + members))
        (self.directory / "myid").write_text(str(number))

    def start(self, *strace):
        """Starts the server. Given strace options, it logs system calls to the `trace` file."""
        command = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{self.jars}/*"]
        command += ["org.apache.zookeeper.server.quorum.QuorumPeerMain", "./zoo.cfg"]
        if strace:
            command = ["strace", "-f", "-y", "-o", "trace", "-e", "signal=none", *strace, *command]

        with (self.directory / "output").open("w") as output:
            self.process = subprocess.Popen(
                command, cwd=self.directory, stdout=output, stderr=output, start_new_session=True
            )

    def start_until(self, calls, count, *strace):
        """Starts the server under strace, which kills it just before a thread's system call."""
        kill = f"inject={calls}:signal=KILL:when={count}"
        self.start("-e", f"trace={calls}", "-e", kill, *strace)

    def kill(self):
        if self.process and not self.has_ended():
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def has_ended(self):
        return self.process.poll() is not None

    def serves(self):
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.port), 5) as connection:
            connection.sendall(b"srvr")
            return b"Mode:" in connection.makefile("rb").read()
        return False

    def lines(self, file, text):
        lines = (self.directory / file).read_text(errors="replace").splitlines()
        return [line.replace(f"{self.directory}/", "") for line in lines if text in line]


def newer_snapshot(first, second, leader):
    """Makes a server take a snapshot with a transaction that the next leader does not have."""
    for server in (leader, second, first):
        server.start()
        if server is not leader:
            wait_until(server.serves)
    session = Session(leader)
    time.sleep(1)

    # The followers must not close their connections before the leader has logged the znode.
    for follower in (first, second):
        follower.process.send_signal(signal.SIGSTOP)
    with suppress(ConnectionError):
        session.create("/uncommitted")
    for server in (first, second, leader):
        server.kill()

    # The old leader wins the election and takes a snapshot. It is killed before it stores a new
    # epoch.
    leader.start_until(RENAMES, 1)
    second.start()
    wait_until(leader.has_ended)

    first.start()
    wait_until(lambda: first.serves() and second.serves())
    leader.start()

    if Session(leader).has("/uncommitted") and not Session(second).has("/uncommitted"):
        return [*leader.lines("output", "Truncating log"), "only one server has /uncommitted"]
    return []


def older_epoch(follower, second, third):
    """Kills a follower while it stores the transactions of a newer epoch."""
    for server in (follower, second, third):
        server.start()
    Session(follower).create("/old")
    time.sleep(1)

    follower.kill()
    third.kill()
    third.start()
    Session(third).create("/new")

    follower.start_until("fdatasync", 1)
    wait_until(follower.has_ended)

    follower.start()
    wait_until(lambda: follower.has_ended() or follower.serves())
    return follower.lines("output", "is older than the last zxid")[:1]


def rewritten_snapshot(first, second, late):
    """Kills a new leader while it writes the snapshot that it has received as a follower."""
    first.start()
    second.start()
    Session(second).create("/confirmed")
    first.kill()
    second.kill()

    # The late server gets the znode in a snapshot, and begins the next epoch.
    second.start()
    late.start()
    wait_until(late.serves)
    second.kill()
    late.kill()

    snapshot = max(late.data.glob("snapshot.*"))
    late.start_until("write", 1, "-P", snapshot)
    first.start()
    wait_until(late.has_ended)
    size = snapshot.stat().st_size

    late.start()
    wait_until(late.serves)
    second.start()

    if any(Session(server).has("/confirmed") for server in (first, second, late)):
        return []
    return [f"{snapshot.name} had {size} bytes after the kill", "no server has /confirmed"]


def unsynced_epoch(follower, _second, leader):
    """Shows that a follower serves clients, although no sync follows the rename of its epoch."""
    leader.start()
    follower.start("-e", f"trace={SYNCS},{RENAMES}")
    wait_until(follower.serves)

    calls = follower.lines("trace", "(")
    if any(call.count("version-2>") for call in calls) or "currentEpoch" not in calls[-1]:
        return []
    return calls[-4:]


def unsynced_log(follower, _second, leader):
    """Makes two servers commit a znode that the follower holds only in the page cache."""
    leader.start()
    follower.start_until("fdatasync", 2)
    session = Session(leader)

    # The majority needs the follower, so the follower has synced the start of the session.
    (log,) = follower.data.glob("log.*")
    synced = log.read_bytes()
    with suppress(ConnectionError):
        session.create("/first")
    wait_until(follower.has_ended)

    follower.start("-e", f"trace={SYNCS}")
    wait_until(follower.serves)
    session = Session(leader)
    if not session.has("/first"):
        give_up("the servers have not committed /first")
    session.create("/second")

    syncs = follower.lines("trace", "sync")
    if any(log.name in call or "snapshot" in call for call in syncs):
        return []

    # A power failure can now undo the last write to the old log. The script does this by hand.
    follower.kill()
    log.write_bytes(synced)
    follower.start()

    session = Session(follower)
    if session.has("/first") or not session.has("/second"):
        return []
    return [*syncs, f"no call syncs {log.name}", "the follower has /second, but lacks /first"]


def main():
    functions = newer_snapshot, older_epoch, rewritten_snapshot, unsynced_epoch, unsynced_log
    bugs = {bug.__name__: bug for bug in functions}
    if len(sys.argv) != 3 or sys.argv[1] not in bugs or not Path(sys.argv[2]).is_dir():
        print(__doc__, file=sys.stderr)
        return CANNOT_TELL

    for program in ("java", "strace"):
        if not shutil.which(program):
            give_up(f"there is no program '{program}': install it")

    jars = Path(sys.argv[2]).absolute()
    members = [f"server.{n}=127.0.0.1:{free_port()}:{free_port()}" for n in (1, 2, 3)]
    with ExitStack() as stack:
        servers = [Server(number, jars, members, stack) for number in (1, 2, 3)]
        try:
            lines = bugs[sys.argv[1]](*servers)
        except OSError as error:
            give_up(error)

    print("\n".join([*lines, "the bug occurred" if lines else "the bug did not occur"]))
    return 1 if lines else 0


if __name__ == "__main__":
    sys.exit(main())
