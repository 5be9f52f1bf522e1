#!/usr/bin/env python3
"""Runs three sentinels and three Redis servers, kills some of them, and keeps the logs.

    cluster.py DIRECTORY [--quorum=N] [--rounds=N] [--seed=N]

In each round, the script kills the current master with SIGKILL. It also kills a sentinel at a
random time, and starts both again.

DIRECTORY/n1.log, n2.log and n3.log are the sentinels' logs. DIRECTORY/all.log has the lines of all
sentinels in the order in which they were written, with the name of the sentinel in each line.
"""

import argparse
import pathlib
import random
import signal
import socket
import subprocess
import time

SENTINELS = ["n1", "n2", "n3"]
SERVERS = ["n4", "n5", "n6"]
TEMPLATE = pathlib.Path(__file__).with_name("sentinel.conf")


class Cluster:
    """Six processes on this machine. Use it with `with`, which kills the processes at the end."""

    def __init__(self, directory, first_port=27001, quorum=2):
        self.directory = pathlib.Path(directory).resolve()
        self.directory.mkdir(parents=True, exist_ok=False)
        self.ports = {node: first_port + at for at, node in enumerate(SENTINELS + SERVERS)}
        self.processes = {}
        self.sentinels = {}  # The sentinel of each process id.

        for node in self.ports:
            (self.directory / node).mkdir()
        for node in SENTINELS:
            (self.directory / node / "sentinel.conf").write_text(self.configuration(node, quorum))

    def configuration(self, node, quorum):
        """Returns the configuration of a sentinel."""
        text = TEMPLATE.read_text()
        values = {
            "node": node,
            "data_dir": str(self.directory / node),
            "port": str(self.ports[node]),
        }
        values.update({f"port.{other}": str(port) for other, port in self.ports.items()})
        for name, value in values.items():
            text = text.replace("{" + name + "}", value)

        monitor = f"sentinel monitor mymaster 127.0.0.1 {self.ports['n4']} "
        return text.replace(f"{monitor}2", f"{monitor}{quorum}")

    def start(self, node, master=None):
        """Starts a process. A Redis server becomes a replica of `master`."""
        port = str(self.ports[node])
        if node in SENTINELS:
            # All sentinels append to one file, so its lines have the order of the events.
            with open(self.directory / "output", "a") as output:
                command = ["redis-sentinel", str(self.directory / node / "sentinel.conf")]
                process = subprocess.Popen(command, stdout=output)
            self.sentinels[str(process.pid)] = node
        else:
            command = ["redis-server", "--port", port, "--bind", "127.0.0.1", "--save", ""]
            command += ["--dir", str(self.directory / node), "--repl-diskless-sync-delay", "0"]
            command += ["--replicaof", f"127.0.0.1 {self.ports[master]}"] if master else []
            process = subprocess.Popen(command, stdout=subprocess.DEVNULL)

        self.processes[node] = process
        wait_until(lambda: self.call(node, "PING"), f"{node} answers")

    def start_all(self):
        """Starts all processes and waits until the sentinels know each other and the replicas."""
        for node in SERVERS:
            self.start(node, master=None if node == "n4" else "n4")
        for node in SENTINELS:
            self.start(node)

        wait_until(lambda: all(map(self.knows_cluster, SENTINELS)), "all sentinels are ready")

    def knows_cluster(self, sentinel):
        """Returns whether a sentinel has found both replicas and both other sentinels."""
        state = self.call(sentinel, "SENTINEL", "MASTER", "mymaster")
        counts = [b"num-slaves\r\n$1\r\n2\r\n", b"num-other-sentinels\r\n$1\r\n2\r\n"]
        return all(count in state for count in counts)

    def kill(self, node):
        """Kills a process with SIGKILL."""
        self.signal(node, signal.SIGKILL)
        self.processes.pop(node).wait()

    def signal(self, node, number):
        self.processes[node].send_signal(number)

    def call(self, node, *words):
        """Sends a command and returns the answer, which is empty if the node does not answer."""
        request = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
        try:
            with socket.create_connection(("127.0.0.1", self.ports[node]), timeout=1) as connection:
                connection.sendall(request.encode())
                return connection.recv(1 << 16)
        except OSError:
            return b""

    def master(self, sentinel):
        """Returns the node that a sentinel considers the master."""
        answer = self.call(sentinel, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        words = answer.decode().split()
        for node, port in self.ports.items():
            if str(port) in words:
                return node
        return None

    def has_replaced(self, old_master):
        """Returns whether all sentinels agree on a new master."""
        masters = {self.master(node) for node in SENTINELS}
        return len(masters) == 1 and masters.isdisjoint({old_master, None})

    def lines(self):
        """Returns (sentinel, log line) pairs in chronological order."""
        lines = (self.directory / "output").read_text().splitlines()
        # A line of a sentinel starts with its process id and `:X`.
        return [(self.sentinels[line.split(":")[0]], line) for line in lines if ":X " in line]

    def print_events(self, *events):
        """Prints the lines that contain one of the events."""
        for node, line in self.lines():
            if any(event in line for event in events):
                print(node, line)

    def write_logs(self):
        lines = self.lines()
        for node in SENTINELS:
            text = "".join(f"{line}\n" for writer, line in lines if writer == node)
            (self.directory / f"{node}.log").write_text(text)

        all_lines = [line.replace(" # ", f" {node} # ", 1) for node, line in lines]
        (self.directory / "all.log").write_text("\n".join(all_lines) + "\n")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for node in list(self.processes):
            self.kill(node)
        self.write_logs()


def wait_until(condition, description, seconds=60):
    """Waits until a condition holds."""
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"not true after {seconds} s: {description}")
        time.sleep(0.05)


def run_round(cluster, generator):
    """Kills the master, and restarts a sentinel during the failover."""
    observer, victim = generator.sample(SENTINELS, 2)
    old_master = cluster.master(observer)
    cluster.kill(old_master)

    time.sleep(generator.uniform(0.9, 3))
    cluster.kill(victim)
    time.sleep(generator.uniform(0, 1))
    cluster.start(victim)

    wait_until(lambda: cluster.has_replaced(old_master), "the sentinels agree on a new master")
    new_master = cluster.master(observer)
    print(f"{old_master} was killed, and {new_master} is the new master")

    cluster.start(old_master, master=new_master)
    time.sleep(2)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("directory")
    parser.add_argument("--quorum", type=int, default=2)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()

    generator = random.Random(options.seed)
    with Cluster(options.directory, quorum=options.quorum) as cluster:
        cluster.start_all()
        for _ in range(options.rounds):
            run_round(cluster, generator)


if __name__ == "__main__":
    main()
