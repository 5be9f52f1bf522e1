"""Checks that server executions do not depend on the user, the directory or the load.

  sudo benches/bench.py determinism targets/servers/etcd/cluster.toml --runs=50

Runs `check-target` twice, the second time as `nobody`, in a different directory and
environment, and alongside a busy process. Both runs must produce the same events, results and
system call hashes.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from . import project
from .binaries import binary_of
from .project import Error


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("cluster", type=Path, help="the cluster file")
    add("--runs", type=int, default=100, metavar="N", help="schedules [default: 100]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use a prebuilt `server` binary")


def run(args: argparse.Namespace) -> bool:
    if os.geteuid() != 0:
        raise Error("only root can run a program as the user `nobody`: use sudo")

    with tempfile.TemporaryDirectory() as directory:
        program = shutil.copy(binary_of("server", None, args.binaries), directory)
        one = copy_cluster(args.cluster, Path(directory, "one"))
        other = copy_cluster(args.cluster, Path(directory, "another directory", "below"))
        project.run(["chmod", "-R", "a+rX", directory])

        first = observe(program, one, args.runs)
        second = observe_as_stranger(program, other, args.runs)

    if first != second:
        print(f"error: the executions differ: hash {first}, then {second}", file=sys.stderr)
        print("help: lower --runs to find the first schedule that differs", file=sys.stderr)
        return False

    print(f"{args.runs} executions have the hash {first} in both runs")
    return True


def copy_cluster(cluster: Path, directory: Path) -> Path:
    """Copies the directory that contains a cluster file, and returns the file's new path."""
    shutil.copytree(cluster.parent, directory)
    return directory / cluster.name


def observe(program: str, cluster: Path, runs: int, **settings) -> str:
    """Runs the schedules, and returns the hash of their executions."""
    command = [program, "check-target", f"--cluster={cluster.name}", f"--runs={runs}"]

    # Neither a bug in the server (1) nor the verdict "unknown" (5) matters here.
    output = project.run(command, codes=(0, 1, 5), cwd=cluster.parent, **settings)

    # Executions that all end at once would agree without having tested anything.
    executions = re.search(r"^\w+ +executions: (.*)", output, re.M)
    if not executions or executions[1].startswith(f"{runs} of {runs} "):
        raise Error(f"expected an execution without a failure in this output:\n{output}")
    print(executions[1])

    found = re.search(rf"^ok +other process: {runs} schedules .*\(hash (\w+)\)", output, re.M)
    if not found:
        raise Error(f"expected the hash of {runs} executions in this output:\n{output}")
    return found[1]


def observe_as_stranger(program: str, cluster: Path, runs: int) -> str:
    """Runs the schedules as another user, with another environment, on a busy machine."""
    environment = {"PATH": os.environ["PATH"], "HOME": "/", "LANG": "de_DE", "TZ": "Asia/Tokyo"}
    user = {"user": "nobody", "group": 65534, "extra_groups": [], "umask": 0o77}

    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as load:
        try:
            return observe(program, cluster, runs, env=environment, **user)
        finally:
            load.kill()
