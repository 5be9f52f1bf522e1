"""Searches for historical bugs with the spec and with symptoms alone, and minimises the finds.

  bench.py historical
  bench.py historical historical/raft_rs --trials=1
  bench.py historical joint_left_twice

The names are those of `bench.py find known`, and benches/known_bugs/README.md explains the two
searches. Every find with the spec is minimised twice: with a tenth of the usual budget,
and with all of it.
"""

import argparse
import re
import shutil
import subprocess
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import mean
from typing import NamedTuple

from . import cpu, find, journal, project
from .binaries import Program, prepare
from .bugs import Bug
from .find import DEFAULT, SYMPTOMS
from .project import Error, print_section, print_table
from .trial import Result

MINIMISED = re.compile(r"minimised from (\d+) to (\d+) choice")
UNFINISHED = "note: stopped by a signal or at a limit"


class Minimised(NamedTuple):
    """The choices of a failing schedule before and after minimising, and the cost."""

    before: int
    after: int
    cpu_seconds: float
    # Whether the minimiser ended before its budget did.
    has_converged: bool
    # The choices after minimising with a tenth of the budget.
    early: int


@dataclass
class Outcome:
    """The trials of both searches for one bug."""

    bug: Bug
    trials: dict[str, list[Result]]
    minimised: list[Minimised]

    def is_found(self, search: str) -> bool:
        return find.is_mostly_found(self.trials[search])


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("names", nargs="*", default=["historical"], metavar="NAME", help="[default: historical]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use prebuilt binaries")
    find.add_trial_arguments(parser)
    parser.set_defaults(list="known", fixed=False)


def run(args: argparse.Namespace) -> bool:
    # Build everything first, so that a build error does not surface an hour later.
    selected = find.select(args)
    searches = [searches_for(bug, args.binaries) for bug in selected]

    measured = [
        (bug, programs[DEFAULT], find.measure(bug, programs, args))
        for bug, programs in zip(selected, searches, strict=True)
    ]
    outcomes = [
        Outcome(bug, trials, minimise_finds(bug, program, trials[DEFAULT], args.results))
        for bug, program, trials in measured
    ]

    rows = {row: it for one in outcomes for row, it in find.rows_of(one.bug, one.trials).items()}
    find.print_results(rows, with_moments=True)
    print()
    print_finds(outcomes)

    print_summary(outcomes)
    print_missed(outcomes)
    print_lengths([it for one in outcomes for it in one.minimised])
    return True


def searches_for(bug: Bug, binaries: Path | None) -> dict[str, Program]:
    if not bug.symptom_options:
        raise Error(f"{bug.name} has no `symptom_options`: add them, or use `bench.py find`")

    program = prepare(bug, binaries)
    options = [*program.options, *bug.symptom_options]
    return {DEFAULT: program, SYMPTOMS: replace(program, options=options, with_spec=program)}


def minimise_finds(
    bug: Bug, program: Program, trials: list[Result], results: Path | None
) -> list[Minimised]:
    finds = [trial.input for trial in trials if trial.input]
    return [
        Minimised(*journal.run_once(results, f"{bug.name} lengths {it}", minimise, program, it))
        for it in finds
    ]


def minimise(program: Program, found: str) -> Minimised:
    _, early, _ = run_minimiser(program, found, "--work-percent=10")

    start = cpu.seconds_of_children()
    before, after, has_converged = run_minimiser(program, found)
    return Minimised(before, after, cpu.seconds_of_children() - start, has_converged, early)


def run_minimiser(program: Program, found: str, *options: str) -> tuple[int, int, bool]:
    """Returns the choices before and after minimising, and whether the minimiser has converged."""
    with tempfile.TemporaryDirectory(prefix="modelfuzz-minimize-") as name:
        # Beside the original, a text file has the options of whichever search found it last.
        copy = shutil.copy(found, Path(name, "input"))
        command = program.repeat("minimize", copy, f"--out={name}/result.txt", *options)
        output = project.run(command, stderr=subprocess.STDOUT)

    lengths = MINIMISED.search(output)
    if lengths is None:
        raise Error(f"`minimize {found}` printed no result\n{output}")
    return int(lengths[1]), int(lengths[2]), UNFINISHED not in output


def print_finds(outcomes: list[Outcome]) -> None:
    rows = []
    for one in outcomes:
        for it in one.minimised:
            after = f"{it.after}" if it.has_converged else f"{it.after} (unfinished)"
            rows.append([f"`{one.bug.name}`", it.before, it.early, after, f"{it.cpu_seconds:.1f}"])

    columns = ["Choices found", "With a tenth of the budget", "After minimising", "CPU-seconds"]
    print_table(["Bug", *columns], rows)


def by_library(outcomes: list[Outcome]) -> dict[str, list[Outcome]]:
    libraries: dict[str, list[Outcome]] = {}
    for one in outcomes:
        libraries.setdefault(f"`{one.bug.target}`", []).append(one)
    return libraries


def print_summary(outcomes: list[Outcome]) -> None:
    rows = []
    for label, group in (by_library(outcomes) | {"**all**": outcomes}).items():
        finds = [sum(one.is_found(search) for one in group) for search in (DEFAULT, SYMPTOMS)]
        rows.append([label, len(group), *finds])

    print_section("summary")
    print_table(["Library", "Bugs", "Found with the spec", "With symptoms alone"], rows)

    blocks = [[(one.trials[DEFAULT], one.trials[SYMPTOMS])] for one in outcomes]
    print(f"\nSpeedup over {SYMPTOMS}: {find.describe_speedup(blocks)}.")
    print(find.describe_trials([one.bug for one in outcomes]))


def print_missed(outcomes: list[Outcome]) -> None:
    print_section("missed")

    missed = [one for one in outcomes if not one.is_found(DEFAULT)]
    if not missed:
        print("The search with the spec found every historical bug in most trials.")
        return

    print("In most trials, the search with the spec missed these historical bugs:\n")
    for library, group in by_library(missed).items():
        names = [
            f"`{one.bug.name}`" + (" (found with symptoms alone)" if one.is_found(SYMPTOMS) else "")
            for one in group
        ]
        print(f"- {library}: {', '.join(names)}")


def print_lengths(results: list[Minimised]) -> None:
    print_section("lengths")
    if not results:
        print("The search found nothing to minimise.")
        return

    before, after, seconds, has_converged, early = zip(*results, strict=True)
    rows = [
        ["choices in the find", f"{mean(before):.1f}", max(before)],
        ["choices with a tenth of the budget", f"{mean(early):.1f}", max(early)],
        ["choices after minimising", f"{mean(after):.1f}", max(after)],
        ["CPU-seconds", f"{mean(seconds):.1f}", f"{max(seconds):.1f}"],
    ]
    print_table([f"{len(results)} finds", "Mean", "Maximum"], rows)
    print(f"\nThe budget ran out for {has_converged.count(False)} of them.")
