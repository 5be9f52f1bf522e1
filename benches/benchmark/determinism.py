"""Checks that server executions do not depend on the user, the directory or the load.

  sudo benches/bench.py determinism targets/servers/etcd/cluster.toml --runs=1000

Runs the same random schedules twice, the second time as `nobody`, in a different directory and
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
from collections import Counter
from pathlib import Path

from . import project
from .binaries import binary_of
from .project import Error

HEADER = "modelfuzz check-target run "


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

    pairs = enumerate(zip(first, second, strict=True))
    different = [number for number, (one, other) in pairs if one != other]

    print("choices:", count(r"^choice: (?!no effect)([a-z-]+)", first))
    print("failures:", count(r"^failure: (.*)", first))
    print(f"{len(first) - len(different)} of {len(first)} schedules are equal")
    if different:
        print(f"error: these schedules differ: {different}", file=sys.stderr)
    return not different


def copy_cluster(cluster: Path, directory: Path) -> Path:
    """Copies the directory that contains a cluster file, and returns the file's new path."""
    shutil.copytree(cluster.parent, directory)
    return directory / cluster.name


def observe(program: str, cluster: Path, runs: int, **settings) -> list[str]:
    """Runs the schedules, and returns the text of each execution."""
    command = [program, "check-target", "--print-observations", f"--cluster={cluster.name}"]
    output = project.run(
        [*command, f"--runs={runs}", "--max-choices=60"], cwd=cluster.parent, **settings
    )

    executions = output.split(HEADER)[1:]
    if not executions or len(executions) != runs:
        raise Error(f"expected {runs} executions, found {len(executions)}")
    return executions


def observe_as_stranger(program: str, cluster: Path, runs: int) -> list[str]:
    """Runs the schedules as another user, with another environment, on a busy machine."""
    environment = {"PATH": os.environ["PATH"], "HOME": "/", "LANG": "de_DE", "TZ": "Asia/Tokyo"}
    user = {"user": "nobody", "group": 65534, "extra_groups": [], "umask": 0o77}

    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as load:
        try:
            return observe(program, cluster, runs, env=environment, **user)
        finally:
            load.kill()


def count(pattern: str, executions: list[str]) -> str:
    """Summarises how often each match of a pattern occurs."""
    texts = Counter(re.findall(pattern, "".join(executions), re.MULTILINE))
    return ", ".join(f"{number} {text}" for text, number in texts.most_common()) or "none"
