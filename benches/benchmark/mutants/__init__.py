"""Mutates a Rust library, and counts the mutants that a target detects.

  bench.py mutants raft_rs --runs=90 --results=raft.jsonl
  bench.py mutants raft_rs --runs=4000 --results=raft.jsonl --sample=60
  bench.py mutants raft_rs --only=100,540-550 --list

Run this command in a project directory. It builds the target once with all mutants compiled in,
without modifying the project. It then fuzzes the unmutated system, followed by every mutant that
would have changed a value in that run. All runs use the same seed and an empty corpus.

Pass the same --results to resume an interrupted series. If you raise the limits, only mutants that
have not been killed run again. Exits with 1 if any mutant's run ends in an error. See
docs/internals/mutation-testing.md for the possible outcomes.
"""

import argparse
import functools
import sys
import tempfile
import time
from pathlib import Path

from ..binaries import DIRECTORY, Program, binary_of, exclusive
from ..bugs import Bug
from ..cargo import Project
from ..project import ROOT, Error, read_toml
from . import report
from .build import build
from .fuzz import Fuzzer, Limits
from .rewrite import Mutant, default_files
from .series import Series

SUITES = "benches/mutants.toml"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("target", help="the name of a Rust target")
    add("--crate", metavar="NAME", help="the library to mutate [default: the project's package]")
    add("--files", nargs="+", metavar="FILE", help="paths from its lib.rs [default: all]")
    add(
        "--option",
        action="append",
        default=[],
        help="a target option, as in --option=--nodes=5 (repeatable)",
    )

    add("--runs", type=positive, default=1000, metavar="N", help="executions [default: 1000]")
    add("--limit", type=positive, default=20, help="CPU-seconds per mutant [default: 20]")
    add("--seed", type=positive, default=1, help="the seed of all runs [default: 1]")
    add("--jobs", type=positive, default=1, metavar="N", help="parallel runs [default: 1]")
    add("--only", type=numbers, metavar="NUMBERS", help="select mutants, as in 7,20-29")
    add("--results", type=Path, metavar="FILE", help="resume this file [default: a new file]")

    add("--list", action="store_true", help="list the mutants that were not killed, by function")
    add("--sample", type=positive, metavar="N", help="show the code of N random survivors")
    add("--sample-seed", type=int, default=1, metavar="SEED", help="[default: 1]")


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"invalid value '{text}': expected a positive integer")
    return int(text)


def numbers(text: str) -> set[int]:
    selected = set()
    for part in text.split(","):
        first, _, last = part.partition("-")
        span = range(positive(first), positive(last or first) + 1)
        if not span:
            raise argparse.ArgumentTypeError(f"invalid range '{part}': put the lower number first")
        selected.update(span)
    return selected


def run(args: argparse.Namespace) -> bool:
    project = Project.above(Path.cwd(), args.target)

    suite = read_toml(SUITES).get(args.target, {}) if project.root == ROOT else {}
    crate = project.library(args.crate or suite.get("crate"))
    suite_files = suite["files"] if crate.name == suite.get("crate") else None
    files = args.files or suite_files or default_files(crate.directory)
    options = [*suite.get("options", []), *args.option]

    name = f"{args.target}-{time.time_ns()}.jsonl"
    results = args.results or project.target_directory / "mutants" / name

    with tempfile.TemporaryDirectory(prefix="modelfuzz-mutants-") as directory:
        binary = Path(directory, args.target)
        mutants, left_out = build(project, crate, files, binary)
        mutants = select(mutants, args.only)

        fuzzer = Fuzzer(binary, options, args.seed, project.root)
        series = Series(results, fuzzer, Limits(args.runs, args.limit))
        print(f"to continue this series later, use --results={results}", file=sys.stderr)
        outcomes = series.complete([mutant.number for mutant in mutants], left_out, args.jobs)

    if args.list:
        report.print_lists(mutants, outcomes)
    if args.sample:
        report.print_sample(mutants, outcomes, crate.directory, args.sample, args.sample_seed)
    report.print_totals(outcomes, series.unmutated)
    return report.print_errors(outcomes) == 0


def prepare(bug: Bug, binaries: Path | None) -> Program:
    """Returns the program for a mutant in a bug list, building it unless given a directory."""
    if binaries is None:
        binary = build_suite(bug.target)
    else:
        binary = binary_of(f"{bug.target}_mutants", None, binaries)

    options = [*read_toml(SUITES)[bug.target]["options"], *bug.options]
    return Program(binary, options, (f"MODELFUZZ_MUTANT={bug.mutant}",))


@functools.cache
@exclusive()
def build_suite(target: str) -> Path:
    project, suite = Project.above(ROOT, target), read_toml(SUITES)[target]

    DIRECTORY.mkdir(parents=True, exist_ok=True)
    binary = DIRECTORY / f"{target}_mutants"
    build(project, project.library(suite["crate"]), suite["files"], binary)
    return binary


def select(mutants: list[Mutant], only: set[int] | None) -> list[Mutant]:
    if only is None:
        return mutants
    if max(only) > len(mutants):
        raise Error(f"there is no mutant {max(only)}: the last number is {len(mutants)}")
    return [mutant for mutant in mutants if mutant.number in only]
