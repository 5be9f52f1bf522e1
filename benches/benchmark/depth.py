"""Measures how the executions needed to find a bug grow with its depth.

  bench.py depth --plot=depth.svg
  bench.py depth last_task --trials=3 --searches=random,model

Needs cargo-fuzz. Each trial starts from an empty corpus. A search that finds nothing at one depth
skips the greater ones.
"""

import argparse
import functools
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from . import journal, project
from .mutants import positive
from .project import ROOT, Error, print_section, print_table, read_toml
from .trial import EXECUTIONS, FAILURE, inputs_in

PACKAGE = "benches/deep_bugs"

# The exit codes of a run that passes, tests too little or fails. cargo-fuzz turns the last two into 1.
VERDICTS = (0, 1, 5, 77)


@dataclass(frozen=True)
class Search:
    """A way to fuzz a family."""

    label: str
    has_states: bool = False
    # Only `cargo fuzz` builds have edge coverage.
    has_edges: bool = False


SEARCHES = {
    "random": Search("random testing"),
    "edges": Search("edge coverage", has_edges=True),
    "model": Search("model guidance", has_states=True, has_edges=True),
}


@dataclass
class Family:
    """An entry in the package's bugs.toml."""

    name: str
    # The value for `--inject`.
    bug: str
    depths: list[int]
    # What the depth counts.
    unit: str
    is_held_out: bool = False


@dataclass
class Cell:
    """The trials of one search at one depth."""

    finds: int = 0
    executions: int = 0

    def __str__(self) -> str:
        return f"{self.executions / self.finds:,.0f} ({self.finds})" if self.finds else "none"


# A family's cells, by search and depth.
Cells = dict[str, dict[int, Cell]]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("families", nargs="*", metavar="FAMILY", help="[default: all]")
    add("--searches", default=",".join(SEARCHES), metavar="NAMES", help="[default: %(default)s]")
    add("--trials", type=positive, default=10, metavar="N", help="per depth [default: 10]")
    add("--runs", type=positive, default=3000, metavar="N", help="per trial [default: 3000]")
    add("--seed", type=positive, default=101, help="the first seed [default: 101]")
    journal.add_argument(parser)
    add("--plot", type=Path, metavar="FILE", help="draw the results, with matplotlib")


def run(args: argparse.Namespace) -> bool:
    families = {it["name"]: Family(**it) for it in read_toml(f"{PACKAGE}/bugs.toml")["families"]}
    families = project.select(families, args.families)
    searches = project.select(SEARCHES, args.searches.split(","))

    # Import this now, so that a missing package does not surface an hour later.
    if args.plot:
        from .depth_plot import plot

    results = []
    for family in families.values():
        cells = {search: measure(family, search, args) for search in searches}
        results.append((family, cells))

    print_results(results, searches)
    print(f"\nCells show the executions per find, and the finds in {args.trials} trials.")
    print_summary(results, searches, args.trials, args.runs)
    if args.plot:
        plot(results, args.trials, args.runs, args.plot)
    return True


def measure(family: Family, search: str, args: argparse.Namespace) -> dict[int, Cell]:
    cells = {}
    for depth in family.depths:
        cell = cells[depth] = Cell()

        for seed in range(args.seed, args.seed + args.trials):
            key = f"{family.name} {search} depth={depth} seed={seed} runs={args.runs}"
            arguments = (family, SEARCHES[search], depth, seed, args.runs)
            is_found, executions = journal.run_once(args.results, key, run_trial, *arguments)

            cell.finds += is_found
            cell.executions += executions

        print(f"{family.name}, {search}, depth {depth}: {cell}", file=sys.stderr)
        if cell.finds == 0:
            break
    return cells


def run_trial(family: Family, search: Search, depth: int, seed: int, runs: int) -> tuple[bool, int]:
    """Returns whether a search found the bug, and its number of executions."""
    binary = f"deep_{family.name}"
    coverage = "model" if search.has_states else "none"
    options = f"--depth={depth} --inject={family.bug} --coverage={coverage}"
    environment = os.environ | {"MODELFUZZ_OPTIONS": options, "RUST_BACKTRACE": "0"}

    with tempfile.TemporaryDirectory(prefix="modelfuzz-depth-") as name:
        corpus = Path(name, "corpus")
        corpus.mkdir()

        command = cargo_fuzz(binary, corpus) if search.has_edges else [build(binary), corpus]
        command += [f"-seed={seed}", f"-runs={runs}", f"-artifact_prefix={name}/"]
        command += ["-verbosity=0", "-reload=0", "-print_final_stats=1"]

        is_found, executions = fuzz(command, environment, runs)
        if is_found:
            check_without_bug(family, depth, Path(name))
    return is_found, executions


def fuzz(command: list, environment: dict, limit: int) -> tuple[bool, int]:
    """Runs one process. Returns whether it failed, and its number of executions."""
    output = project.run(command, VERDICTS, env=environment, stderr=subprocess.STDOUT)
    failure, count = FAILURE.search(output), EXECUTIONS.search(output)

    if count and (failure or int(count[1]) >= limit):
        return failure is not None, int(count[1])

    words = shlex.join(map(str, command))
    raise Error(f"`{words}` neither found the bug nor finished\n{output[-4000:]}")


def check_without_bug(family: Family, depth: int, failures: Path) -> None:
    """Fails unless the failing input passes without the bug, which has several signatures."""
    (failing,) = inputs_in(failures)
    copy = shutil.copy(failing, failures / "input")

    command = [build(f"deep_{family.name}"), copy, f"--depth={depth}"]
    project.run(command, stderr=subprocess.STDOUT)


def cargo_fuzz(binary: str, corpus: Path) -> list:
    return ["cargo", "fuzz", "run", "-O", "-s", "none", "--fuzz-dir", PACKAGE, binary, corpus, "--"]


@functools.cache
def build(binary: str) -> Path:
    """Builds a target without instrumentation, as `modelfuzz run` does."""
    options = ["--package=deep_bugs", f"--bin={binary}", f"--target-dir={ROOT}/target"]
    project.run(["cargo", "build", "--release", *options])
    return ROOT / "target/release" / binary


def print_results(results: list[tuple[Family, Cells]], searches: dict[str, Search]) -> None:
    rows = []
    for family, cells in results:
        for depth in family.depths:
            rows.append(
                [f"`{family.name}`", depth, *(row.get(depth, "") for row in cells.values())]
            )

    print_table(["Bug", "Depth", *(it.label.capitalize() for it in searches.values())], rows)


def print_summary(
    results: list[tuple[Family, Cells]], searches: dict[str, Search], trials: int, runs: int
) -> None:
    def deepest(row: dict[int, Cell]) -> int | str:
        return max((depth for depth, it in row.items() if 2 * it.finds > trials), default="none")

    rows = [
        [f"`{family.name}`", max(family.depths), *map(deepest, cells.values())]
        for family, cells in results
    ]

    print_section("summary")
    print_table(
        ["Bug", "Deepest tried", *(it.label.capitalize() for it in searches.values())], rows
    )
    print(
        f"\nCells show the greatest depth found in most of {trials} trials of {runs:,} executions."
    )
