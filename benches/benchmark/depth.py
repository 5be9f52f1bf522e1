"""Measures how the executions needed to find a bug grow with its depth.

  bench.py depth --plot=depth.svg
  bench.py depth last_task --trials=3 --searches=random,model
  bench.py depth --searches=random,edges,model --results=benches/deep_bugs/results.jsonl

Needs cargo-fuzz. Each trial starts from an empty corpus. A search that finds nothing at one depth
skips the greater ones. Trials that are already in --results do not run again, so use a new file
after changing the search.
"""

import argparse
import functools
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from . import project
from .mutants import positive
from .project import ROOT, Error, print_table, read_toml
from .trial import EXECUTIONS, FAILURE, SEED_STEP, inputs_in

PACKAGE = "benches/deep_bugs"

# The exit codes of a run that passes or fails. cargo-fuzz turns a failure into 1.
VERDICTS = (0, 1, 77)

# By default, libFuzzer would keep an ordinary target's inputs too short to reach any of the bugs.
FULL_LENGTH = ["-len_control=0", "-max_len=3840"]


@dataclass(frozen=True)
class Search:
    """A way to fuzz a family."""

    label: str
    has_states: bool = False
    # Only `cargo fuzz` builds have edge coverage.
    has_edges: bool = False
    is_ordinary: bool = False
    # The number of executions after which the corpus is pruned and a new process starts.
    restart_after: int | None = None
    is_deepest_only: bool = False


SEARCHES = {
    "random": Search("random testing"),
    "edges": Search("edge coverage", has_edges=True),
    "model": Search("model guidance", has_states=True, has_edges=True),
    "plain": Search("model guidance without edges", has_states=True, is_deepest_only=True),
    "restarts": Search(
        "model guidance with restarts",
        has_states=True,
        has_edges=True,
        restart_after=500,
        is_deepest_only=True,
    ),
    "ordinary-edges": Search("ordinary target, edges", has_edges=True, is_ordinary=True),
    "ordinary-model": Search(
        "ordinary target, model", has_states=True, has_edges=True, is_ordinary=True
    ),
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
    add("--results", type=Path, metavar="FILE", help="read and extend this file")
    add("--plot", type=Path, metavar="FILE", help="draw the results, with matplotlib")


def run(args: argparse.Namespace) -> bool:
    families = {it["name"]: Family(**it) for it in read_toml(f"{PACKAGE}/bugs.toml")["families"]}
    searches = args.searches.split(",")
    for names, known in ((args.families, families), (searches, SEARCHES)):
        for name in names:
            if name not in known:
                raise Error(f"unknown name '{name}': expected one of {', '.join(known)}")

    # Import this now, so that a missing package does not surface an hour later.
    if args.plot:
        from .depth_plot import plot

    results = []
    for name in args.families or families:
        family = families[name]
        cells = {search: measure(family, search, args) for search in searches}
        results.append((family, cells))
        print_family(family, cells)

    print(f"Cells show the executions per find, and the finds in {args.trials} trials.")
    if args.plot:
        plot(results, args.trials, args.runs, args.plot)
    return True


def measure(family: Family, search: str, args: argparse.Namespace) -> dict[int, Cell]:
    cells = {}
    for depth in family.depths[-1:] if SEARCHES[search].is_deepest_only else family.depths:
        cell = cells[depth] = Cell()

        for seed in range(args.seed, args.seed + args.trials):
            key = {
                "family": family.name,
                "search": search,
                "depth": depth,
                "seed": seed,
                "runs": args.runs,
            }
            record = find_record(args.results, key)
            if record is None:
                record = key | run_trial(family, SEARCHES[search], depth, seed, args.runs)
                add_record(args.results, record)

            cell.finds += record["is_found"]
            cell.executions += record["executions"]

        print(f"{family.name}, {search}, depth {depth}: {cell}", file=sys.stderr)
        if cell.finds == 0:
            break
    return cells


def find_record(path: Path | None, key: dict) -> dict | None:
    if path is None or not path.exists():
        return None

    records = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    return next((record for record in records if key.items() <= record.items()), None)


def add_record(path: Path | None, record: dict) -> None:
    if path is not None:
        with path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(record) + "\n")


def run_trial(family: Family, search: Search, depth: int, seed: int, runs: int) -> dict:
    """Fuzzes until the bug appears. After a restart, loading the corpus counts towards `runs`."""
    binary = "deep_ordinary" if search.is_ordinary else f"deep_{family.name}"
    coverage = "model" if search.has_states else "none"
    options = f"--depth={depth} --inject={family.bug} --coverage={coverage}"
    environment = os.environ | {"MODELFUZZ_OPTIONS": options, "FAMILY": family.name}
    environment["RUST_BACKTRACE"] = "0"

    executions = 0
    with tempfile.TemporaryDirectory(prefix="depth-", dir=scratch_directory()) as name:
        corpus = Path(name, "corpus")
        corpus.mkdir()

        while executions < runs:
            if executions > 0:
                prune(binary, corpus, environment)

            limit = min(search.restart_after or runs, runs - executions)
            command = (
                cargo_fuzz("run", binary, corpus) if search.has_edges else [build(binary), corpus]
            )
            command += [f"-seed={seed}", f"-runs={limit}", f"-artifact_prefix={name}/"]
            command += ["-verbosity=0", "-reload=0", "-print_final_stats=1"]
            command += FULL_LENGTH if search.is_ordinary else []

            is_found, count = fuzz(command, environment, limit)
            executions += count
            if is_found:
                check_without_bug(family, depth, Path(name))
                break
            seed += SEED_STEP

    return {"is_found": is_found, "executions": executions}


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

    # `replay` would refuse an ordinary target's input, which may contain disabled choices.
    command = [build(f"deep_{family.name}"), copy, f"--depth={depth}"]
    project.run(command, stderr=subprocess.STDOUT)


def prune(binary: str, corpus: Path, environment: dict) -> None:
    output = project.run(
        cargo_fuzz("cmin", binary, corpus), env=environment, stderr=subprocess.STDOUT
    )

    # cargo-fuzz exits with 0 even if the merge fails.
    if "Failed to minimize" in output or "new files with" not in output:
        raise Error(f"could not prune the corpus of {binary}\n{output[-4000:]}")


def scratch_directory() -> Path:
    """`cargo fuzz cmin` renames the corpus, which must be on the package's file system."""
    directory = ROOT / "target/bench"
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def cargo_fuzz(name: str, binary: str, corpus: Path) -> list:
    return ["cargo", "fuzz", name, "-O", "-s", "none", "--fuzz-dir", PACKAGE, binary, corpus, "--"]


@functools.cache
def build(binary: str) -> Path:
    """Builds a target without instrumentation, as `modelfuzz run` does."""
    options = ["--package=deep_bugs", f"--bin={binary}", f"--target-dir={ROOT}/target"]
    project.run(["cargo", "build", "--release", *options])
    return ROOT / "target/release" / binary


def print_family(family: Family, cells: Cells) -> None:
    rows = []
    for search, row in cells.items():
        rows.append([SEARCHES[search].label, *(row.get(depth, "") for depth in family.depths)])

    print_table([f"`{family.name}`", *(f"Depth {depth}" for depth in family.depths)], rows)
    print()
