"""Measures how many executions still enter the corpus once a search has warmed up.

  bench.py admissions
  bench.py admissions micro_raft --after=5000

Each target runs once from an empty corpus, with the options of the nightly job. Exits with 1 if any
target admits 15 % or more of the measured executions.
"""

import argparse
import re
import subprocess
import tempfile
from pathlib import Path

from . import cpu, project
from .binaries import binary_of
from .mutants import positive
from .project import Error, print_table, read_toml

RUST_TARGETS = ["chitchat", "micro_raft", "omnipaxos", "openraft", "raft_rs", "two_phase_commit"]
MAX_PERCENT = 15

# The exit code of a run that has continued after failures.
FOUND_FAILURES = 77

# libFuzzer prints such a line whenever it adds an input, or replaces one with a shorter input.
ADMISSION = re.compile(r"^#(\d+)\s+(?:NEW|REDUCE) ", re.MULTILINE)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("targets", nargs="*", metavar="TARGET", help="[default: all Rust targets]")
    add("--after", type=positive, default=20_000, metavar="N", help="warm-up [default: 20000]")
    add("--runs", type=positive, default=2000, metavar="N", help="executions [default: 2000]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use prebuilt binaries")


def run(args: argparse.Namespace) -> bool:
    total = args.after + args.runs

    rows, percents = [], []
    for target in args.targets or RUST_TARGETS:
        options = nightly_options(target)
        binary = binary_of(target, None, args.binaries)

        with tempfile.TemporaryDirectory(prefix="modelfuzz-admissions-") as directory:
            corpus = Path(directory, "corpus")
            corpus.mkdir()

            flags = ["-seed=1", "-reload=0", f"-runs={total}"]
            command = [binary, *flags, f"-artifact_prefix={directory}/", corpus, *options]

            before = cpu.seconds_of_children()
            codes = (0, FOUND_FAILURES) if "--keep-going" in options else (0,)
            output = project.run(command, codes, stderr=subprocess.STDOUT)
            seconds = cpu.seconds_of_children() - before
            files = len(list(corpus.iterdir()))

        # A run that stops early would otherwise appear to admit nothing.
        if f"Done {total} runs" not in output:
            raise Error(f"{target} ended before {total} executions\n{output[-2000:]}")

        admitted = sum(int(number) > args.after for number in ADMISSION.findall(output))
        percents.append(100 * admitted / args.runs)
        rows.append([f"`{target}`", f"{percents[-1]:.1f}%", f"{files:,}", f"{seconds:.0f}"])

    print_table(["Target", "Admitted", "Files in the corpus", "CPU-seconds"], rows)
    return max(percents) < MAX_PERCENT


def nightly_options(target: str) -> list[str]:
    """Returns the options that get a target past its known bugs."""
    entries = read_toml(".ci/data/fuzz-targets.toml")["fuzz"]
    libraries = [name for name, entry in entries.items() if "cluster" not in entry]
    if target not in libraries:
        raise Error(f"unknown target '{target}': expected one of {', '.join(libraries)}")

    options = entries[target].get("options", [])
    if entries[target].get("known_failures"):
        options.append("--keep-going")
    return options
