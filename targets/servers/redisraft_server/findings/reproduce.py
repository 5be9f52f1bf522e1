#!/usr/bin/env python3
"""Reproduces a bug from ../FINDINGS.md with real servers, without modelfuzz.

    REDIS_RAFT=DIRECTORY findings/reproduce.py BUG NEW_DIRECTORY

The first directory contains redis-server and redisraft.so. The script uses the ports 27001 to 27005.
It exits with code 0 if the bug has occurred. Without arguments, it lists the bugs.
"""

import os
import pathlib
import re
import resource
import signal
import socket
import subprocess
import sys
import threading
import time

MAX_ATTEMPTS = 20

# All processes that the script has started.
PROCESSES = []


class Server:
    """A server with a directory of its own."""

    def __init__(self, directory, number):
        self.number = number
        self.port = 27000 + number
        self.directory = directory / f"n{number}"
        self.directory.mkdir(parents=True)
        self.start()

    def start(self, prepare=None):
        """Starts the process. The function `prepare` runs in the new process."""
        programs = pathlib.Path(os.environ["REDIS_RAFT"]).resolve()
        command = [programs / "redis-server", "--bind", "127.0.0.1", "--port", str(self.port)]
        command += ["--save", "", "--crash-memcheck-enabled", "no"]
        command += ["--loadmodule", programs / "redisraft.so", "--raft.id", str(self.number)]
        command += ["--raft.addr", f"127.0.0.1:{self.port}"]

        # The output goes through a pipe, so that a file size limit does not affect it.
        self.process = subprocess.Popen(
            command,
            cwd=self.directory,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            preexec_fn=prepare,
        )
        PROCESSES.append(self.process)
        threading.Thread(target=self.save_output, args=[self.process], daemon=True).start()

    def save_output(self, process):
        with open(self.directory / "output", "ab", buffering=0) as output:
            for line in process.stdout:
                output.write(line)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def inject(self, name, fault):
        """Uses strace to inject a fault into the system calls for one file."""
        command = ["strace", "-f", "-qq", "-o", os.devnull, "-p", str(self.process.pid)]
        command += ["-P", self.directory / name, "-e", f"inject={fault}"]
        PROCESSES.append(subprocess.Popen(command))
        time.sleep(0.5)

    def send(self, request):
        """Sends a request and returns the connection. Waits until the server listens."""
        for _ in range(200):
            try:
                connection = socket.create_connection(("127.0.0.1", self.port), timeout=20)
                connection.sendall(f"{request}\r\n".encode())
                return connection
            except ConnectionRefusedError:
                time.sleep(0.05)
        sys.exit(f"n{self.number} does not accept connections")

    def call(self, request):
        with self.send(request) as connection:
            return connection.recv(10_000).decode().strip()

    def info(self, field):
        return re.search(rf"raft_{field}:(\w+)", self.call("INFO raft"))[1]

    def join(self, leader):
        self.call(f"RAFT.CLUSTER JOIN 127.0.0.1:{leader.port}")

    def has_printed(self, text):
        """Prints the first line of the output that contains the text, if there is one."""
        lines = (self.directory / "output").read_text(errors="replace").splitlines()
        line = next((line for line in lines if text in line), None)
        if line:
            print(f"n{self.number} has printed: {line}")
        return line is not None


def form(directory, size):
    """Returns the servers of a new cluster. The first server leads it."""
    servers = [Server(directory, number) for number in range(1, size + 1)]
    servers[0].call("RAFT.CLUSTER INIT")
    for server in servers[1:]:
        server.join(servers[0])
        time.sleep(1)
    return servers


def restart_after_join(directory):
    for attempt in range(MAX_ATTEMPTS):
        first, second = (Server(directory / str(attempt), number) for number in (1, 2))
        first.call("RAFT.CLUSTER INIT")
        second.join(first)

        # The first heartbeat creates this file. A moment later, the leader sends entries.
        while not (second.directory / "redisraft.db.meta").exists():
            pass
        second.kill()

        codes = []
        for _ in range(3):
            second.start()
            time.sleep(2)
            codes.append(second.process.poll())
            second.kill()
        first.kill()

        print("n2 was killed and started three times. Exit codes:", *codes)
        if None not in codes:
            return second.has_printed("Assertion")
    return False


def empty_log_file(directory):
    [server] = form(directory, 1)
    print("SET:", server.call("SET key value"))

    # strace kills the server when it is about to write the header of the new file.
    server.inject("redisraft.db.1", "write:signal=KILL")
    server.call("CONFIG SET raft.log-max-file-size 100")
    server.process.wait(timeout=10)

    server.start()
    time.sleep(1)
    print("GET after the restart:", server.call("GET key"))
    return server.info("state") == "uninitialized"


def skipped_entries(directory):
    first, second = form(directory, 2)
    first.call("RAFT.DEBUG COMPACT")
    third = Server(directory, 3)
    third.join(first)
    time.sleep(1)
    print("voters for n1:", first.info("num_voting_nodes"))

    def forbid_writes():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))

    # The disk of n1 is full while n1 starts. The others must not send anything in this time.
    for server in (second, third):
        server.process.send_signal(signal.SIGSTOP)
    first.kill()
    first.start(forbid_writes)
    time.sleep(0.7)
    resource.prlimit(first.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)

    print("voters for n1 after the restart:", first.info("num_voting_nodes"))
    return first.info("num_voting_nodes") == "2"


def delete_after_snapshot(directory):
    leader, *others, last = form(directory, 5)

    # n5 misses some writes, and gets a snapshot instead.
    last.kill()
    for value in range(3):
        leader.call(f"SET key {value}")
    leader.call("RAFT.DEBUG COMPACT")
    last.start()
    time.sleep(2)
    print("snapshots that n5 has received:", last.info("snapshots_received"))

    # Only n5 gets the next entry.
    for server in others:
        server.kill()
    with leader.send("SET key uncommitted"):
        time.sleep(0.3)
    leader.kill()

    # A new leader replaces this entry.
    last.process.send_signal(signal.SIGSTOP)
    for server in others:
        server.start()
    time.sleep(8)
    last.process.send_signal(signal.SIGCONT)
    time.sleep(5)
    return last.has_printed("'pos > 0' is not true")


def delete_own_addition(directory):
    old, *others = form(directory, 3)
    last = Server(directory, 4)

    # Only the old leader has the entry of the first attempt to join.
    for server in others:
        server.kill()
    with last.send(f"RAFT.CLUSTER JOIN 127.0.0.1:{old.port}"):
        time.sleep(0.3)
    old.process.send_signal(signal.SIGSTOP)
    last.kill()

    # The second attempt succeeds with a new leader.
    for server in (*others, last):
        server.start()
    time.sleep(8)
    last.join(next(server for server in others if server.info("role") == "leader"))

    # The old leader reaches n4 before the new leader does.
    for server in others:
        server.process.send_signal(signal.SIGSTOP)
    old.process.send_signal(signal.SIGCONT)
    time.sleep(0.8)
    old.kill()
    for server in others:
        server.process.send_signal(signal.SIGCONT)
    time.sleep(5)
    return last.has_printed("node_id != raft_get_nodeid(me)")


def sync_of_closed_file(directory):
    leader, *others = form(directory, 3)

    # The leader starts a second file, and neither file ends with a committed entry.
    for server in others:
        server.kill()
    with leader.send("SET key first"):
        time.sleep(0.1)
    leader.call("RAFT.DEBUG COMPACT 1")
    leader.inject("redisraft.db.1", "fsync:delay_enter=12s")
    with leader.send("SET key second"):
        time.sleep(0.1)

    # A new leader replaces both entries.
    leader.process.send_signal(signal.SIGSTOP)
    for server in others:
        server.start()
    time.sleep(8)
    leader.process.send_signal(signal.SIGCONT)
    time.sleep(6)
    return leader.has_printed("fsync(): ")


def shutdown_while_loading(directory):
    [server] = form(directory, 1)
    server.kill()

    # A leader sends this request to a removed server. Loading begins 100 ms after the start.
    server.start()
    server.call("RAFT.NODESHUTDOWN 1")
    server.process.wait(timeout=10)
    return server.has_printed("crashed by signal: 11")


BUGS = [
    empty_log_file,
    restart_after_join,
    skipped_entries,
    delete_after_snapshot,
    delete_own_addition,
    sync_of_closed_file,
    shutdown_while_loading,
]


def main():
    bugs = {bug.__name__: bug for bug in BUGS}
    if len(sys.argv) != 3 or sys.argv[1] not in bugs:
        sys.exit(f"usage: reproduce.py {'|'.join(bugs)} NEW_DIRECTORY")

    try:
        has_occurred = bugs[sys.argv[1]](pathlib.Path(sys.argv[2]).resolve())
    finally:
        for process in PROCESSES:
            process.kill()

    if not has_occurred:
        sys.exit("the bug has not occurred")


if __name__ == "__main__":
    main()
