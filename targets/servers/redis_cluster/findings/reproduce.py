#!/usr/bin/env python3
"""Reproduces a bug from FINDINGS.md with real processes on free loopback ports.

  reproduce.py paused_import PATH/valkey-server
  reproduce.py endless_loop PATH/redis-server

redis-cli must be in the same directory as the server. The exit code is 1 if the bug occurs, 0 if it
does not occur, and 125 if the script cannot tell.

Cluster bus messages pass through a proxy, which can delay them. The proxy never changes, drops or
reorders the messages of a connection.
"""

import socket
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path

CANNOT_TELL = 125
LOOPBACK = "127.0.0.1"

# The slot of `key2`, owned by the first master.
SLOT = 4998

# The slot of `key1`, owned by the second master.
SECOND_SLOT = 9189


def free_port():
    with socket.create_server((LOOPBACK, 0)) as listener:
        return str(listener.getsockname()[1])


def wait_until(condition):
    deadline = time.monotonic() + 30
    while not condition():
        if time.monotonic() > deadline:
            print("error: the cluster did not reach the next step", file=sys.stderr)
            sys.exit(CANNOT_TELL)
        time.sleep(0.05)


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Proxy:
    """The proxy for the connections that other servers open to one server."""

    def __init__(self, server, delayed):
        self.server = server
        self.delayed = delayed
        self.listener = socket.create_server((LOOPBACK, 0))
        self.port = str(self.listener.getsockname()[1])
        in_background(self.accept)

    def accept(self):
        while True:
            in_background(self.connect, self.listener.accept()[0])

    def connect(self, outer):
        with suppress(OSError), outer:
            # Bytes 40 to 79 of a message are the ID of its sender.
            peer = outer.recv(80, socket.MSG_PEEK | socket.MSG_WAITALL)[40:].decode()
            with socket.create_connection((LOOPBACK, self.server.bus)) as inner:
                in_background(self.forward, inner, outer, (self.server.id, peer))
                self.forward(outer, inner, (peer, self.server.id))

    def forward(self, source, target, direction):
        with suppress(OSError):
            while data := source.recv(65536):
                while direction in self.delayed:
                    time.sleep(0.01)
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


class Server:
    def __init__(self, cluster):
        self.program = cluster.program
        self.id = None
        self.port, self.bus = free_port(), free_port()
        self.proxy = Proxy(self, cluster.delayed)
        self.directory = Path(cluster.stack.enter_context(tempfile.TemporaryDirectory()))

        self.start()
        cluster.stack.callback(self.kill)
        self.id = self.send("CLUSTER MYID")

    def start(self):
        options = ["--bind", LOOPBACK, "--port", self.port, "--cluster-port", self.bus]
        options += ["--cluster-enabled", "yes", "--cluster-announce-bus-port", self.proxy.port]
        options += ["--repl-diskless-sync-delay", "0", "--logfile", "log"]
        self.process = subprocess.Popen([self.program, *options], cwd=self.directory)
        wait_until(self.answers)

        # Frequent messages shorten the run. Redis 7.0 refuses this option.
        self.send("CONFIG SET cluster-ping-interval 200")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def send(self, request):
        """Returns the reply, or an empty string if the server does not answer in five seconds."""
        command = [self.program.with_name("redis-cli"), "-p", self.port, *request.split()]
        try:
            done = subprocess.run(command, capture_output=True, text=True, timeout=5, check=False)
        except subprocess.TimeoutExpired:
            return ""
        return done.stdout.strip()

    def answers(self):
        return self.send("PING") == "PONG"

    def lines(self, text):
        log = (self.directory / "log").read_text(errors="replace")
        return [line for line in log.splitlines() if text in line]

    def follows(self, master):
        info = self.send("INFO replication")
        return f"master_port:{master.port}" in info and "master_link_status:up" in info

    def view_of(self, other):
        """Returns the fields of the other server's line in CLUSTER NODES."""
        for line in self.send("CLUSTER NODES").splitlines():
            if line.startswith(other.id):
                return line.split()
        return []

    def knows_as_replica(self, replica, master):
        return master.id in self.view_of(replica)

    def epoch(self):
        return int(self.view_of(self)[6])


class Cluster:
    def __init__(self, program, stack):
        self.program = program
        self.stack = stack
        self.delayed = set()

    def form(self, masters=2, replicas=1):
        """Returns two or three masters, and the replicas of the second master."""
        servers = [Server(self) for _ in range(masters + replicas)]
        first, second, others = servers[0], servers[1], servers[masters:]
        for epoch, server in enumerate(servers, 1):
            server.send(f"CLUSTER SET-CONFIG-EPOCH {epoch}")
        first.send("CLUSTER ADDSLOTSRANGE 0 8191")
        second.send("CLUSTER ADDSLOTSRANGE 8192 16382")
        servers[masters - 1].send("CLUSTER ADDSLOTS 16383")

        for server in (first, *servers[2:]):
            server.send(f"CLUSTER MEET {LOOPBACK} {second.port} {second.proxy.port}")
        wait_until(lambda: all(it.view_of(other) for it in servers for other in servers))

        for replica in others:
            replica.send(f"CLUSTER REPLICATE {second.id}")
        wait_until(lambda: all(replica.follows(second) for replica in others))
        wait_until(lambda: all(s.knows_as_replica(r, second) for s in servers for r in others))
        wait_until(lambda: all("state:ok" in server.send("CLUSTER INFO") for server in servers))
        return servers

    def delay(self, sender, receiver):
        self.delayed.add((sender.id, receiver.id))

    def resume(self, sender, receiver):
        self.delayed.remove((sender.id, receiver.id))

    def deliver(self):
        self.delayed.clear()
        time.sleep(3)


def migrate(source, target):
    """Moves the slot in the steps of `redis-cli --cluster reshard`."""
    steps = [
        (target, f"CLUSTER SETSLOT {SLOT} IMPORTING {source.id}"),
        (source, f"CLUSTER SETSLOT {SLOT} MIGRATING {target.id}"),
        (source, f"MIGRATE {LOOPBACK} {target.port} key2 0 5000"),
        (target, f"CLUSTER SETSLOT {SLOT} NODE {target.id}"),
        (source, f"CLUSTER SETSLOT {SLOT} NODE {target.id}"),
    ]
    for server, request in steps:
        if (reply := server.send(request)) != "OK":
            print(f"error: the reply to {request} is '{reply}'", file=sys.stderr)
            sys.exit(CANNOT_TELL)


def paused_import(cluster):
    source, target, _ = cluster.form()

    # A slow snapshot keeps the migration open.
    source.send("SET key2 value")
    source.send("CONFIG SET rdb-key-save-delay 5000000")
    source.send(f"CLUSTER MIGRATESLOTS SLOTSRANGE {SLOT} {SLOT} NODE {target.id}")
    wait_until(lambda: target.lines("New slot import job"))

    target.send("CLIENT PAUSE 10000 WRITE")
    source.send("CLUSTER CANCELSLOTMIGRATIONS")
    time.sleep(3)
    return target.lines("isPausedActions")


def paused_deletion(cluster):
    other, owner, _ = cluster.form()
    owner.send("SET key1 value")
    owner.send("CLIENT PAUSE 10000 WRITE")

    other.send(f"CLUSTER SETSLOT {SECOND_SLOT} IMPORTING {owner.id}")
    other.send(f"CLUSTER SETSLOT {SECOND_SLOT} NODE {other.id}")
    time.sleep(3)
    return owner.lines("isPausedActions")


def reused_votes(cluster):
    servers = _, master, replica = cluster.form()

    def fail_over(old, new):
        new.send("CLUSTER FAILOVER")
        wait_until(lambda: old.follows(new) and all(s.knows_as_replica(old, new) for s in servers))

    fail_over(master, replica)
    fail_over(replica, master)

    replica.send("CLUSTER FAILOVER")
    time.sleep(3)
    if len(replica.lines("election won")) > len(replica.lines("Starting a failover election")):
        return replica.lines("lection")
    return []


def late_vote(cluster):
    servers = voter, master, other, replica = cluster.form(masters=3)
    for server in servers:
        server.send("CONFIG SET cluster-node-timeout 2000")

    master.kill()
    wait_until(lambda: replica.lines("Start of election delayed"))
    cluster.delay(replica, other)
    cluster.delay(voter, replica)

    # With the short timeout, the voter would replace the connection that holds its vote.
    voter.send("CONFIG SET cluster-node-timeout 60000")

    # The first election fails. Its only vote arrives shortly before the second election.
    wait_until(lambda: len(replica.lines("Start of election delayed")) > 1)
    cluster.resume(voter, replica)
    time.sleep(0.2)
    voter.send("CONFIG SET cluster-node-timeout 2000")
    time.sleep(3)

    if other.lines("auth granted") or not replica.lines("election won"):
        return []
    return voter.lines("auth granted") + replica.lines("election won")


def endless_loop(cluster):
    observer, a, b, c, d = cluster.form(replicas=3)

    cluster.delay(b, observer)
    c.send("CLUSTER FAILOVER TAKEOVER")
    wait_until(lambda: observer.knows_as_replica(a, c) and b.follows(c))

    cluster.delay(c, observer)
    b.send("CLUSTER FAILOVER TAKEOVER")
    wait_until(lambda: a.follows(b) and d.follows(b))
    time.sleep(1)

    # Redis follows the chain of masters only for the first message of a restarted server.
    if observer.answers():
        d.kill()
        d.start()
        time.sleep(1)

    cluster.deliver()
    if observer.process.poll() is None and not observer.answers():
        return ["the other master runs, but does not answer PING"]
    return []


def migration_back(cluster):
    a, b, replica = cluster.form()
    a.send("SET key2 value")
    a.send("CLUSTER BUMPEPOCH")
    wait_until(lambda: int(b.view_of(a)[6]) == a.epoch())

    cluster.delay(b, a)
    cluster.delay(replica, a)
    migrate(a, b)
    migrate(b, a)
    cluster.deliver()

    replies = [server.send("GET key2") for server in (a, b)]
    if not all(reply.startswith("MOVED") for reply in replies):
        return []

    keys = [server.send("DBSIZE") for server in (a, b)]
    return [
        f"A has the port {a.port} and {keys[0]} keys, and replies {replies[0]}",
        f"B has the port {b.port} and {keys[1]} keys, and replies {replies[1]}",
    ]


def lower_epoch(cluster):
    other, old, new = cluster.form()
    other.send("SET key2 value")

    cluster.delay(old, new)
    new.send("CLUSTER FAILOVER TAKEOVER")
    wait_until(lambda: old.follows(new))
    time.sleep(1)

    # The import gives the new master a new epoch, because the other master has a higher one.
    other.send("CLUSTER BUMPEPOCH")
    wait_until(lambda: int(new.view_of(other)[6]) == other.epoch())
    migrate(other, new)

    before = new.epoch()
    cluster.deliver()
    after = new.epoch()
    return [f"the epoch of the master fell from {before} to {after}"] if after < before else []


def failover_in_migration(cluster):
    target, source, replica = cluster.form()

    source.send("SET key1 value")
    target.send(f"CLUSTER SETSLOT {SECOND_SLOT} IMPORTING {source.id}")
    source.send(f"CLUSTER SETSLOT {SECOND_SLOT} MIGRATING {target.id}")
    source.send(f"MIGRATE {LOOPBACK} {target.port} key1 0 5000")

    replica.send("CLUSTER FAILOVER")
    wait_until(lambda: source.follows(replica))
    if replica.send("EXISTS key1") == "0":
        return ["the new master says that the key does not exist"]
    return []


BUGS = [
    paused_import,
    paused_deletion,
    reused_votes,
    late_vote,
    endless_loop,
    migration_back,
    lower_epoch,
    failover_in_migration,
]


def main():
    bugs = {bug.__name__: bug for bug in BUGS}
    if len(sys.argv) != 3 or sys.argv[1] not in bugs or not Path(sys.argv[2]).is_file():
        print(f"{__doc__}\nThe bugs are {', '.join(bugs)}.", file=sys.stderr)
        return CANNOT_TELL

    with ExitStack() as stack:
        lines = bugs[sys.argv[1]](Cluster(Path(sys.argv[2]).absolute(), stack))
    print("\n".join([*lines, "the bug occurred" if lines else "the bug did not occur"]))
    return 1 if lines else 0


if __name__ == "__main__":
    sys.exit(main())
