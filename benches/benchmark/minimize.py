"""Minimises one fresh find of each bug, and measures the result's length and the CPU time.

  bench.py minimize known historical
  bench.py minimize known historical/raft_rs --against=OLD_BINARIES

A bug that the search misses within its limit is left out. The finds stay in target/bench/finds, so
that every build minimises the same schedules.
"""

import argparse
import re
import shutil
import sys
import tempfile
from pathlib import Path
from statistics import mean

from . import bugs, cpu, journal, project
from .binaries import DIRECTORY, Program, prepare
from .bugs import Bug
from .trial import inputs_in, run_trial

RESULT = re.compile(r"minimised from \d+ to (\d+) choice")

# The length of a result, and the CPU-seconds that it took.
Measurement = tuple[int, float]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    bugs.add_arguments(parser)
    journal.add_argument(parser)
    parser.add_argument("--seed", type=int, default=1, help="the seed of each search")
    parser.add_argument("--against", type=Path, metavar="DIRECTORY", help="binaries to compare")


def run(args: argparse.Namespace) -> bool:
    builds: dict[str, Path | None] = {"before": args.against} if args.against else {}
    builds["now"] = args.binaries

    results: dict[str, dict[str, list[Measurement]]] = {}
    for bug in bugs.select(args):
        programs = {build: prepare(bug, binaries) for build, binaries in builds.items()}
        found = find(bug, next(iter(programs.values())), args.seed)
        if found is None:
            print(f"{bug.name}: not found", file=sys.stderr)
            continue

        for build, program in programs.items():
            key = f"{bug.name} {args.seed} {program.binary}"
            length, seconds = journal.run_once(args.results, key, minimize, program, found)
            print(f"{bug.name}, {build}: {length} choices, {seconds:.1f} s", file=sys.stderr)

            for group in (bug.target, "all"):
                results.setdefault(group, {}).setdefault(build, []).append((length, seconds))

    rows = []
    for group in sorted(results, key=lambda group: (group == "all", group)):
        cells = [cell for arm in results[group].values() for cell in summarize(arm)]
        rows.append([group, len(results[group]["now"]), *cells])

    columns = [
        f"{unit} {build}" if args.against else unit
        for build in builds
        for unit in ("Choices", "CPU-seconds")
    ]
    project.print_table(["Library", "Bugs", *columns], rows)
    return True


def find(bug: Bug, program: Program, seed: int) -> Path | None:
    """Returns a failing input, and searches for it unless an earlier run has done so."""
    directory = DIRECTORY / "finds" / f"{bug.name}-{seed}"
    found = directory / "input"

    if not directory.exists():
        with tempfile.TemporaryDirectory(prefix="modelfuzz-find-") as name:
            is_found = run_trial(bug, program, seed, bug.limit, Path(name)).is_found
            directory.mkdir(parents=True)

            # Any earlier input has shown another failure.
            if is_found:
                shutil.copy(max(inputs_in(Path(name)), key=lambda it: it.stat().st_mtime_ns), found)

    return found if found.exists() else None


def minimize(program: Program, found: Path) -> Measurement:
    with tempfile.TemporaryDirectory(prefix="modelfuzz-minimize-") as name:
        before = cpu.seconds_of_children()
        output = project.run(program.repeat("minimize", found, f"--out={name}/result.txt"))
        seconds = cpu.seconds_of_children() - before

    result = RESULT.search(output)
    if result is None:
        raise project.Error(f"`minimize {found}` printed no result\n{output}")
    return int(result[1]), seconds


def summarize(measurements: list[Measurement]) -> list[str]:
    """Formats the mean and the maximum of the lengths, and of the times."""
    lengths, seconds = zip(*measurements, strict=True)
    return [f"{mean(lengths):.1f} ({max(lengths)})", f"{mean(seconds):.1f} ({max(seconds):.1f})"]
