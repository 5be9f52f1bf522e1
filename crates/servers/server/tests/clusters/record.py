#!/usr/bin/env python3
"""Runs scenarios on real Linux, and updates their observations in linux.txt: record.py [NAME]...

Each node has its own network namespace, and a router between them drops packets during faults.
All scenarios run at once. The longest takes 17 minutes. The script needs `ip`, and either root or
unprivileged user namespaces.
"""

import os
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
SCENARIOS = tomllib.loads((HERE / "scenarios.toml").read_text())
RECORDING = HERE / "linux.txt"

NODES = ["n1", "n2"]
NETWORK = "10.0.0"
ROUTER = f"{NETWORK}.254"

# These durations, in seconds, equal those of the simulated cluster.
SUSPENSION = 2
GRACE_PERIOD = 30


def ip(arguments):
    subprocess.run(["ip", *arguments.split()], check=True)


def address(node):
    return f"{NETWORK}.{node[1:]}"


class Cluster:
    """Real processes, whose router is this process's network namespace. Choices are methods."""

    def __init__(self, scenario, directory):
        self.directory = directory
        self.processes = {}
        self.powered = set()
        self.cuts = []

        # Without a route, the router would answer for a powered-off machine with an ICMP error.
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        ip("link set lo up")
        ip("route add blackhole default")
        for node in NODES:
            (directory / node).mkdir()
            (directory / node / "code.py").write_text(scenario[node])
            self.power_on(node)

        self.start = self.now = time.time() + 2
        for node in NODES:
            self.restart(node)
        self.tick(0)

    def power_on(self, node):
        ip(f"netns add {node}")
        ip(f"link add name {node} type veth peer name eth0 netns {node}")
        ip(f"-n {node} address add {address(node)} peer {ROUTER} dev eth0")
        ip(f"-n {node} link set eth0 up")
        ip(f"-n {node} route add default via {ROUTER}")
        ip(f"address add {ROUTER} peer {address(node)} dev {node}")
        ip(f"link set {node} up")

        # Linux 6.5 added four quick SYN retries. The simulation follows tcp(7) and older kernels.
        ip(f"netns exec {node} sysctl --quiet --ignore net.ipv4.tcp_syn_linear_timeouts=0")
        self.powered.add(node)

    def restart(self, node):
        if node not in self.powered:
            self.power_on(node)

        program = [sys.executable, "-S", HERE / "node.py", node[1:], NETWORK, str(self.start)]
        command = ["ip", "netns", "exec", node, *program, "code.py"]
        with open(self.directory / node / "output", "a") as output:
            self.processes[node] = subprocess.Popen(
                command, cwd=self.directory / node, stdout=output
            )

    def tick(self, seconds):
        self.now += int(seconds)
        time.sleep(max(0, self.now - time.time()))

    def crash(self, node, unsynced):
        process = self.processes.pop(node)
        if process.poll() is not None:
            sys.exit(f"error: {node} exited unexpectedly with code {process.returncode}")

        if unsynced == "lose":
            ip(f"link delete {node}")
            ip(f"netns delete {node}")
            self.powered.remove(node)
        process.kill()
        process.wait()

    def stop(self, node):
        self.processes[node].terminate()
        try:
            self.processes[node].wait(GRACE_PERIOD)
            del self.processes[node]
        except subprocess.TimeoutExpired:
            self.crash(node, "keep")
        self.now = time.time()

    def timeout(self, node):
        self.processes[node].send_signal(signal.SIGSTOP)
        self.tick(SUSPENSION)
        self.processes[node].send_signal(signal.SIGCONT)

    def cut(self, link):
        sender, receiver = link.split("->")
        self.cuts.append(f"from {address(sender)} to {address(receiver)} blackhole")
        ip(f"rule add {self.cuts[-1]}")

    def partition(self, _side):
        self.cut("n1->n2")
        self.cut("n2->n1")

    def heal(self):
        while self.cuts:
            ip(f"rule delete {self.cuts.pop()}")


def run_scenario(name):
    """Prints the observations of a scenario. This process must be in namespaces of its own."""
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)

    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(SCENARIOS[name], Path(directory))
        for choice in SCENARIOS[name]["schedule"]:
            kind, *operands = choice.split()
            getattr(cluster, kind)(*operands)

        for node in NODES:
            for line in Path(directory, node, "output").read_text().splitlines():
                print(f"{name} {node}: {line}")


def record(names):
    for name in names:
        if name not in SCENARIOS:
            sys.exit(f"error: unknown scenario '{name}': expected some of {', '.join(SCENARIOS)}")

    # The PID namespace ends the nodes together with their scenario.
    unshare = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--kill-child"]
    runs = {}
    for name in names:
        command = [*unshare, sys.executable, __file__, name]
        runs[name] = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        time.sleep(0.7)

    new = []
    for name, run in runs.items():
        new += run.communicate()[0].splitlines()
        if run.returncode != 0:
            sys.exit(f"error: the scenario '{name}' ended with code {run.returncode}")

    kept = SCENARIOS.keys() - names
    old = [line for line in RECORDING.read_text().splitlines() if line.split()[0] in kept]
    lines = sorted(old + new, key=lambda line: list(SCENARIOS).index(line.split()[0]))
    RECORDING.write_text("".join(f"{line}\n" for line in lines))


if os.getpid() == 1:
    run_scenario(sys.argv[1])
else:
    record(sys.argv[1:] or list(SCENARIOS))
