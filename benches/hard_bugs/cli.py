"""The command line of `benches/search.py`."""

from __future__ import annotations

import argparse
import contextlib
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from compare import target
from compare.records import append
from compare.target import PROJECT, TargetError
from compare.trial import Budget, Trial

from . import binaries, results, table
from .results import Record
from .table import Bug, Contender, Source

DESCRIPTION = """\
Measures the CPU time that the search needs to find hard bugs.

  python3 benches/search.py held-out --contender baseline --contender default
  python3 benches/search.py B4 --contender "short: --choices=60" --results target/short.jsonl

The command runs only the trials that the results lack, so you can interrupt and repeat it.
"""


@dataclass
class Task:
    """A trial that has not run yet."""

    contender: Contender
    bug: Bug
    seed: int
    limit: float


def parse(arguments: list[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="search.py",
        description=DESCRIPTION,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    halves = ", ".join(table.HALVES)
    add("bugs", nargs="*", metavar="BUG", help=f"bugs or halves ({halves}) [default: all]")
    add(
        "--contender",
        action="append",
        default=[],
        metavar="NAME[: OPTIONS]",
        help="a contender of benchmark.toml, or a new one with options [default: the table]",
    )
    add("--trials", type=int, metavar="N", help="trials for each bug [default: as in the table]")
    add("--seed", type=int, default=1, metavar="N", help="seed of the first trial [default: 1]")
    add("--limit", type=float, help="CPU-seconds of a trial [default: as in the table]")
    add("--binaries", type=Path, metavar="FOLDER", help="use these binaries, and build nothing")
    add(
        "--results",
        type=Path,
        default=table.FOLDER / "results.jsonl",
        metavar="FILE",
        help="the file of trials; the plot has the same name with .svg [default: the committed file]",
    )
    add(
        "--subject",
        default="default",
        metavar="NAME",
        help="the contender to compare with the others [default: `default`, or the last one]",
    )

    only = parser.add_mutually_exclusive_group().add_argument
    only("--report", action="store_true", help="only report the stored trials")
    only("--no-report", action="store_true", help="only run trials, which needs no packages")
    only("--replay", action="store_true", help="only build, and check the schedule of each bug")

    args = parser.parse_args(arguments)
    # libFuzzer replaces the seed 0 by a random one.
    for name in ("trials", "seed", "limit"):
        if (value := getattr(args, name)) is not None and value <= 0:
            parser.error(f"--{name} is {value}, but it must be greater than 0")

    args.results = args.results.resolve()
    args.binaries = args.binaries and args.binaries.resolve()
    return args


def missing_trials(contender: Contender, bug: Bug, args: argparse.Namespace) -> list[Task]:
    """Returns the trials that the results lack. Raises an error if their options differ."""
    if not contender.can_detect(bug):
        return []

    stored = results.read(args.results)
    for record in stored.values():
        is_same = (record.contender, record.bug) == (contender.name, bug.name)
        if is_same and record.options != contender.options_for(bug):
            raise TargetError(
                f"{args.results} has trials of `{contender.name}` for {bug.name} with the options "
                f"{record.options}: rename the contender, or change --results"
            )

    tasks = []
    limit = args.limit or bug.limit
    for seed in range(args.seed, args.seed + (args.trials or bug.trials)):
        record = stored.get((contender.name, bug.name, seed))
        if record is None or not record.covers(limit):
            tasks.append(Task(contender, bug, seed, limit))
    return tasks


def check_schedule(folder: Path, bug: Bug) -> None:
    """Raises an error unless the schedule of the bug shows the bug.

    The replay also fills the cache of compiled Go programs, so no trial pays for the compilation.
    """
    command = [str(folder / bug.binary), "replay", bug.schedule, *bug.options]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)

    for failure in target.CLASS.findall(done.stdout):
        if any(part in failure for part in bug.classes):
            return
    raise TargetError(f"`{' '.join(command)}` does not show the bug {bug.name}\n{done.stderr}")


def prepare(bugs: list[Bug], source: Source, args: argparse.Namespace) -> Path:
    """Returns a folder with binaries that have the bugs."""
    folder = args.binaries or binaries.build(bugs, source)
    for bug in bugs:
        check_schedule(folder, bug)
    return folder


def run_trial(task: Task, folder: Path) -> Record:
    """Runs one trial with the binaries in a folder."""
    options = task.contender.options_for(task.bug)
    classes = task.contender.classes_for(task.bug)
    budget = Budget(cpu_seconds=task.limit)
    replay_options = task.bug.options if task.contender.has_spec() else None
    binary = folder / task.bug.binary
    result = Trial(binary, options, task.seed, budget, classes, replay_options).run()

    return Record(
        contender=task.contender.name,
        bug=task.bug.name,
        seed=task.seed,
        seconds=round(result.cpu_seconds, 3),
        limit=task.limit,
        executions=result.executions,
        found=result.found,
        others=result.others,
        commit=binaries.commit_of(folder),
        options=options,
    )


def run_trials(bugs: list[Bug], args: argparse.Namespace) -> None:
    """Runs and stores all missing trials."""
    contenders = table.read_contenders(args.contender)
    tasks = []
    for bug in bugs:
        for contender in contenders:
            tasks += missing_trials(contender, bug, args)

    folders = {}
    for source in {task.contender.source() for task in tasks}:
        needed = {task.bug.name: task.bug for task in tasks if task.contender.source() == source}
        folders[source] = prepare(list(needed.values()), source, args)

    # In this order, a change of the machine's load affects all contenders alike.
    tasks.sort(key=lambda task: task.seed)
    for number, task in enumerate(tasks, 1):
        record = run_trial(task, folders[task.contender.source()])
        append(args.results, record)
        print(
            f"[{number}/{len(tasks)}] {record.bug}, {record.contender}, seed {record.seed}: "
            f"{'found' if record.found else 'not found'} in {record.seconds:.1f} CPU-seconds "
            f"and {record.executions} executions",
            file=sys.stderr,
        )


def print_report(bugs: list[Bug], args: argparse.Namespace) -> None:
    """Prints the tables for the selected bugs, and plots all stored trials."""
    try:
        from . import report
    except ModuleNotFoundError as error:
        raise TargetError(
            f"the report needs `{error.name}`: run `pip install -r benches/requirements.txt`"
        ) from None

    records = list(results.read(args.results).values())
    if not records:
        raise TargetError(f"{args.results} has no trials: run the command without --report")

    print(report.tables(records, bugs, args.subject))
    report.plot(records, table.read_bugs([]), args.results.with_suffix(".svg"))


def main(arguments: list[str] | None = None) -> int:
    """Runs the command and returns its exit code."""
    args = parse(arguments)

    try:
        bugs = table.read_bugs(args.bugs)
        with contextlib.chdir(PROJECT):
            if args.replay:
                folder = prepare(bugs, Source(), args)
                print(f"Each schedule shows its bug. The binaries are in {folder}.")
                return 0

            if not args.report:
                run_trials(bugs, args)
            if not args.no_report:
                print_report(bugs, args)
    except (TargetError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        print("interrupted: repeat the command to continue", file=sys.stderr)
        return 130
    return 0
