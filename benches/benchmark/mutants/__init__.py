"""Makes small changes to a Rust library, and counts the changes that a target notices.

  bench.py mutants raft_rs --runs=90 --results=raft.jsonl
  bench.py mutants raft_rs --runs=4000 --results=raft.jsonl --sample=60
  bench.py mutants raft_rs --only=100,540-550 --list

Run the command in the directory of a project. It builds the target once, with all mutants, and changes
no file of the project. Then it fuzzes the unmutated system, and each mutant that would change a
value in that run. All runs have the same seed, and start with an empty corpus.

With the same --results, the command continues an interrupted series. With higher limits, it runs
only the mutants that are not killed yet. The exit code is 1 if the run of a mutant had an error.
docs/internals/mutation-testing.md explains the outcomes.
"""

import argparse
import sys
import tempfile
import time
from pathlib import Path

from ..project import ROOT, Error, read_toml
from . import report
from .build import build
from .cargo import Project
from .fuzz import Fuzzer, Limits
from .rewrite import Mutant, default_files
from .series import Series

SUITES = "benches/mutants.toml"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("target", help="the name of a target in Rust")
    add("--crate", metavar="NAME", help="the library to mutate [default: the project's package]")
    add("--files", nargs="+", metavar="FILE", help="paths from its lib.rs [default: all]")
    add(
        "--option",
        action="append",
        default=[],
        help="an option of the target, as in --option=--nodes=5; can be repeated",
    )

    add("--runs", type=positive, default=1000, metavar="N", help="executions [default: 1000]")
    add("--limit", type=positive, default=20, help="CPU-seconds of a mutant [default: 20]")
    add("--seed", type=positive, default=1, help="the seed of all runs [default: 1]")
    add("--jobs", type=positive, default=1, metavar="N", help="parallel runs [default: 1]")
    add("--only", type=numbers, metavar="NUMBERS", help="select mutants, as in 7,20-29")
    add("--results", type=Path, metavar="FILE", help="continue this file [default: a new file]")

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


def select(mutants: list[Mutant], only: set[int] | None) -> list[Mutant]:
    if only is None:
        return mutants
    if max(only) > len(mutants):
        raise Error(f"there is no mutant {max(only)}: the last number is {len(mutants)}")
    return [mutant for mutant in mutants if mutant.number in only]
