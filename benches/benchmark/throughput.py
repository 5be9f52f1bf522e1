"""Measures the executions per CPU-second of the default search.

  bench.py throughput raft_rs etcd --limit=60

The names and their options come from .ci/data/fuzz-targets.toml. Each target runs once from an empty
corpus, and restarts after a failure. The time includes starting it.
"""

import argparse
from pathlib import Path

from . import cpu, project
from .binaries import prepare
from .bugs import Bug
from .find import FAILURES, fill_caches
from .mutants import positive
from .project import Error, print_table, read_toml
from .trial import run_trial

# What the targets on the benchmarks page stand for.
KINDS = {
    "raft_rs": "Rust",
    "openraft": "async Rust",
    "c_raft": "C",
    "etcd_raft": "Go",
    "hashicorp_raft": "Go in WebAssembly",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("names", nargs="+", metavar="NAME", help="the targets")
    add("--limit", type=positive, default=30, help="CPU-seconds per target [default: 30]")
    add("--seed", type=positive, default=1, help="[default: 1]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use prebuilt binaries")


def run(args: argparse.Namespace) -> bool:
    entries = project.select(read_toml(".ci/data/fuzz-targets.toml")["fuzz"], args.names)
    rows = [measure(endless_search(name, entry), args) for name, entry in entries.items()]

    print_table(["Target", "Kind", "Executions per CPU-second"], rows)
    return True


def endless_search(name: str, entry: dict) -> Bug:
    """Returns a bug without signatures, which no trial can find."""
    cluster, options = entry.get("cluster"), entry.get("options", [])
    if cluster:
        for failure in entry.get("known_failures", []):
            options.append(f"--known-failure={failure['signature']} -- {failure['reason']}")

    target = "server" if cluster else name
    return Bug(name, target, [], options=options, cluster=cluster, version=entry.get("version"))


def measure(bug: Bug, args: argparse.Namespace) -> list[str]:
    program = prepare(bug, args.binaries)
    if not bug.cluster:
        fill_caches(program)

    # A server's last execution can end well after the limit, which is all that the trial reports.
    before = cpu.seconds_of_children()
    executions = run_trial(bug, program, args.seed, args.limit, FAILURES / bug.name).executions
    if executions == 0:
        raise Error(f"{bug.name} ran no execution in {args.limit} CPU-seconds: raise --limit")

    rate = executions / (cpu.seconds_of_children() - before)
    label = f"`{bug.name}` {bug.version or ''}".strip()
    kind = "servers" if bug.cluster else KINDS.get(bug.name, "")
    return [label, kind, f"{rate:,.0f}" if rate >= 10 else f"{rate:.2g}"]
