#!/usr/bin/env python3
"""Checks that executions of servers do not depend on the user, the folder or the load.

    sudo benches/determinism.py target/release/server targets/etcd/cluster.toml --runs=1000

The script runs the same random schedules twice, with all optional choices that the cluster file
allows. The second run is by the user `nobody`, in a copy of the folder of the cluster file, with
another environment, and beside a busy process. Both runs must have the same events, results and
hashes of all system calls. The script needs root to change the user.

With `--earlier`, another build makes the first run. This shows that a change of modelfuzz has no
effect on executions.
"""

import argparse
import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HEADER = "modelfuzz check-target run "
CHOICES = ["disk", "late", "crash-at", "tear", "slow", "jump", "pause"]


def copy_cluster(cluster, folder):
    """Copies the folder of a cluster file, and turns all faults on. Returns the new file."""
    shutil.copytree(cluster.parent, folder)
    text = re.sub(r"^choices = \[.*?\]", "", cluster.read_text(), flags=re.M | re.S)
    choices = CHOICES + (["upgrade"] if re.search(r"^upgrade =", text, re.M) else [])

    copy = folder / cluster.name
    copy.write_text(f"choices = {choices}\n{text}")
    return copy


def observe(program, cluster, options, **settings):
    """Runs the schedules. Returns the text of each execution."""
    command = [program, "check-target", "--print-observations", f"--cluster={cluster.name}"]
    result = subprocess.run(
        command + options,
        cwd=cluster.parent,
        stdout=subprocess.PIPE,
        text=True,
        check=True,
        **settings,
    )
    return result.stdout.split(HEADER)[1:]


def observe_as_stranger(program, cluster, options):
    """Runs the schedules as another user, with another environment, on a busy machine."""
    environment = {"PATH": os.environ["PATH"], "HOME": "/", "LANG": "de_DE", "TZ": "Asia/Tokyo"}
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as load:
        try:
            user = {"user": "nobody", "group": 65534, "extra_groups": [], "umask": 0o77}
            return observe(program, cluster, options, env=environment, **user)
        finally:
            load.kill()


def count(pattern, executions):
    """Describes how often each text occurs that a pattern selects."""
    texts = re.findall(pattern, "".join(executions), re.M)
    return ", ".join(
        f"{number} {text}" for text, number in collections.Counter(texts).most_common()
    )


def main():
    """Compares both runs. The exit code is 1 if they differ."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("program", type=pathlib.Path, help="the binary of the target `server`")
    parser.add_argument("cluster", type=pathlib.Path, help="the cluster file")
    parser.add_argument("--runs", type=int, default=100, help="the number of schedules")
    parser.add_argument("--earlier", type=pathlib.Path, help="the binary for the first run")
    arguments, options = parser.parse_known_args()
    options.append(f"--runs={arguments.runs}")

    with tempfile.TemporaryDirectory() as name:
        root = pathlib.Path(name)
        program = shutil.copy(arguments.program, root)
        one = copy_cluster(arguments.cluster.resolve(), root / "one")
        other = copy_cluster(arguments.cluster.resolve(), root / "another folder" / "below")
        subprocess.run(["chmod", "-R", "a+rX", root], check=True)

        earlier = arguments.earlier.resolve() if arguments.earlier else program
        first = observe(earlier, one, options)
        second = observe_as_stranger(program, other, options)

    if len(first) != arguments.runs:
        sys.exit(f"error: expected {arguments.runs} executions, found {len(first)}")
    different = [
        run for run, pair in enumerate(zip(first, second, strict=True)) if len(set(pair)) > 1
    ]

    print("choices:", count(r"^choice: (?!no effect)([a-z-]+)", first))
    print("events:", count(r"^event: (Crash|Restart|observe \w+)", first))
    print("failures:", count(r"^failure: (.*)", first))
    print(f"{len(first) - len(different)} of {len(first)} schedules are equal")
    if different:
        sys.exit(f"error: these schedules differ: {different}")


if __name__ == "__main__":
    main()
