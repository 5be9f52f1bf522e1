"""Checks the systems in benches/state_matching against their public specs.

  bench.py state-matching
  bench.py state-matching paxos --runs=200

The correct code must conform. A planted bug counts as found if all five searches find it.
"""

import argparse
import re
import sys
from pathlib import Path

from . import project
from .binaries import binary_of
from .mutants import positive
from .project import ROOT, Error, print_section, print_table

# The repository and path of each system's spec. `micro-raft` has its own.
SPECS = {
    "two-phase": ("tlaplus/Examples", "specifications/transaction_commit/TwoPhase.tla"),
    "paxos": ("tlaplus/Examples", "specifications/Paxos/Paxos.tla"),
    "multi-paxos": ("tlaplus/Examples", "specifications/MultiPaxos-SMR/MultiPaxos_MC.tla"),
    "ewd998": ("tlaplus/Examples", "specifications/ewd998/EWD998.tla"),
    "raft": ("ongardie/raft.tla", "raft.tla"),
    "raft-batches": ("ongardie/raft.tla", "raft.tla"),
    "raft-rs": ("etcd-io/raft", "tla/etcdraft.tla"),
    "vsr": ("Vanlightly/vsr-tlaplus", "vsr-revisited/paper/VSR.tla"),
    "micro-raft": None,
}

COLUMNS = ["System", "Spec", "CPU-milliseconds per execution", "Planted bugs found", "Remarks"]
MILLISECONDS = {"s": 1000, "ms": 1, "µs": 0.001}

# How many executions were not checked to their end.
REMARKS = {
    "end in a known failure": r"ended (\d+) of",
    "are undecided": r"undecided in (\d+) of",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("systems", nargs="*", metavar="SYSTEM", help="[default: all]")
    add("--runs", type=positive, default=2000, metavar="N", help="executions [default: 2000]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use a prebuilt binary")


def run(args: argparse.Namespace) -> bool:
    specs = project.select(SPECS, args.systems)
    if args.binaries is None:
        options = ["--package=modelfuzz-state-matching", f"--target-dir={ROOT}/target"]
        project.run(["cargo", "build", "--release", "--locked", *options])
    binary = binary_of("state_matching", None, args.binaries or ROOT / "target/release")

    rows, outputs = [], {}
    for system, spec in specs.items():
        paths = [Path(project.run([".ci/lib/checkout", spec[0]]), spec[1])] if spec else []
        output = outputs[system] = project.run([binary, system, *paths, args.runs])
        print(output, file=sys.stderr)

        name = f"`{paths[0].name}`" if spec else "its own"
        rows.append([f"`{system}`", name, *summarise(system, output, args.runs)])

    print_table(COLUMNS, rows)
    if "micro-raft" in outputs:
        print_section("summary")
        print(describe_micro_raft(outputs["micro-raft"], args.runs))
    return True


def summarise(system: str, output: str, runs: int) -> list[str]:
    """Returns the last three cells of a system's row."""
    if system == "raft-rs":
        choices = int(search(r"schedules of 60: (\d+)", output)[1])
        return [f"{milliseconds('choices,', output) * choices / runs:.1f}", "", ""]

    if system == "micro-raft":
        state = milliseconds(r"state: \d+ executions in", output) / runs
        events = milliseconds(r"events: \d+ executions in", output) / runs
        return [f"{state:.1f}", "", f"{events:.1f} with events instead of state"]

    found = set(re.findall(r"^(\S+): found in", output, re.MULTILINE))
    missed = set(re.findall(r"^(\S+): not found", output, re.MULTILINE))
    bugs = f"{len(found - missed)} of {len(found | missed)}"

    remarks = []
    for remark, pattern in REMARKS.items():
        if count := re.search(pattern, output):
            remarks.append(f"{int(count[1]):,} executions {remark}")
    return [f"{milliseconds('conform in', output) / runs:.1f}", bugs, "; ".join(remarks)]


def describe_micro_raft(output: str, runs: int) -> str:
    events, state = (
        1000 * runs / milliseconds(rf"{mode}: \d+ executions in", output)
        for mode in ("events", "state")
    )
    return (
        f"`micro_raft` runs {events:,.0f} executions per CPU-second with events, "
        f"and {state:,.0f} with state matching."
    )


def milliseconds(prefix: str, output: str) -> float:
    """Returns the first duration that follows a pattern."""
    number, unit = search(rf"{prefix} ([\d.]+)(s|ms|µs)", output).groups()
    return float(number) * MILLISECONDS[unit]


def search(pattern: str, output: str) -> re.Match:
    if match := re.search(pattern, output):
        return match
    raise Error(f"the output of state_matching does not match '{pattern}'")
