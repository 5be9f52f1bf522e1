#!/usr/bin/env python3
"""Searches for the bugs of bugs.toml, each in the published version that has it.

For each bug, the script replays the schedule and fuzzes from an empty corpus. Then it fuzzes the
fixed version as a control.

The exit code is 0 if all checks pass, 1 if a check fails, and 2 after an error. It is 3 if no check
fails, but a control is inconclusive.
"""

from __future__ import annotations

import argparse
import hashlib
import math
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from compare import known_bugs, target
from compare.known_bugs import OUTPUT, TABLE, Bug
from compare.trial import ANY_FAILURE, Budget, Result, Trial

HEADER = """\
| bug | in | description | found by | executions | seconds | failure | fixed version | schedule |
| --- | --- | --- | --- | --- | --- | --- | --- | --- |"""

# A run of three times the mean length finds a bug with a probability of 1 - exp(-3), or 95%.
CONTROL_FACTOR = 3


class Status(IntEnum):
    """The verdict of a check. The values are exit codes."""

    PASSED = 0
    FAILED = 1
    INCONCLUSIVE = 3


@dataclass
class Check:
    """A verdict and its cells in the table. A check that did not run has no verdict."""

    status: Status | None
    cells: list


def parse(arguments: list[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("names", nargs="*", metavar="BUG", help="names of bugs, such as B3 [default: all]")
    add("--replay", action="store_true", help="only replay the schedules, do not fuzz")
    add("--seconds", type=int, default=600, help="seconds of a trial [default: 600]")
    add("--trials", type=int, default=3, help="trials for each bug [default: 3]")
    add("--control", type=int, default=600, help="seconds in the fixed version [default: 600]")
    add("--jobs", type=int, default=2, help="trials that run at a time [default: 2]")
    return parser.parse_args(arguments)


def select_bugs(args: argparse.Namespace) -> list[Bug]:
    """Returns the bugs that the command can check."""
    selected = []
    for bug in known_bugs.read(args.names):
        if bug.schedule or not args.replay:
            selected.append(bug)
        elif args.names:
            raise target.TargetError(f"{bug.name} has no schedule: remove --replay to fuzz for it")
        else:
            print(f"warning: {bug.name} is NOT checked: it has no schedule", file=sys.stderr)
    return selected


def replay_shows(binary: Path, bug: Bug) -> bool:
    """Returns whether the schedule of the bug shows the bug in a binary."""
    command = [str(binary), "replay", str(TABLE.parent / bug.schedule), *bug.options]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, errors="replace", check=False)

    # A binary that could not replay the schedule must not count as a version without the bug.
    if done.returncode not in target.REPLAY_CODES:
        raise target.TargetError(f"`{' '.join(command)}` failed with exit status {done.returncode}")

    for line in done.stdout.splitlines():
        failure = target.CLASS.match(line)
        if failure and any(part in failure[1] for part in bug.classes):
            return True
    return False


def check_schedule(bug: Bug, binary: Path, fixed: Path | None) -> Check:
    """Checks that the schedule shows the bug only in the version that has the bug."""
    if not bug.schedule:
        return Check(None, ["none"])
    if not replay_shows(binary, bug):
        return Check(Status.FAILED, ["does NOT show the bug"])

    # The schedule of one target has no meaning for another target.
    if fixed and not bug.fixed_target and replay_shows(fixed, bug):
        return Check(Status.FAILED, ["also fails in the fixed version"])
    return Check(Status.PASSED, ["shows the bug"])


def search(binary: Path, bug: Bug, args: argparse.Namespace) -> list[Result]:
    """Looks for the bug from an empty corpus and stores the schedules of the failures."""
    budget = Budget(seconds=args.seconds)
    seeds = range(1, args.trials + 1)
    trials = [Trial(binary, bug.options, seed, budget, bug.classes) for seed in seeds]
    with ThreadPoolExecutor(args.jobs) as pool:
        results = list(pool.map(Trial.run, trials))

    for result in results:
        if result.schedule:
            digest = hashlib.sha256(result.schedule.encode()).hexdigest()[:16]
            path = OUTPUT / "found" / f"{bug.name}-{digest}.txt"
            known_bugs.write(path, result.schedule)
            print(f"{bug.name}: wrote {path}", file=sys.stderr)
    return results


def check_search(results: list[Result]) -> Check:
    """Checks that each trial has found the bug."""
    hits = [result for result in results if result.found]
    misses = [result for result in results if not result.found]

    found = f"{len(hits)} of {len(results)}"
    if misses:
        found += f" ({sum(result.executions for result in misses)} executions without it)"
    if not hits:
        return Check(Status.FAILED, [found, "-", "-", "-"])

    executions = statistics.median_low(result.executions for result in hits)
    seconds = round(statistics.median_low(result.seconds for result in hits))
    failures = "; ".join(sorted({result.found for result in hits}))
    return Check(Status.FAILED if misses else Status.PASSED, [found, executions, seconds, failures])


def check_control(version: str, control: Result, results: list[Result]) -> Check:
    """Checks that the fixed version had no failure in a run that was long enough for the bug."""
    if control.found:
        return Check(Status.FAILED, [f"{version}: {control.found}"])

    hits = sum(result.found is not None for result in results)
    if hits == 0:
        return Check(Status.INCONCLUSIVE, [f"{version}: inconclusive, no trial found the bug"])

    needed = math.ceil(CONTROL_FACTOR * sum(result.executions for result in results) / hits)
    if control.executions < needed:
        text = f"{version}: inconclusive, only {control.executions} of {needed} executions"
        return Check(Status.INCONCLUSIVE, [text])
    return Check(Status.PASSED, [f"{version}: no failure in {control.executions} executions"])


def check_bug(bug: Bug, args: argparse.Namespace) -> list[Check]:
    """Returns the checks of a bug in the order of the columns."""
    binary = bug.build()
    fixed = bug.build_fixed()

    schedule = check_schedule(bug, binary, fixed)
    if args.replay:
        return [Check(None, ["-"] * 5), schedule]

    results = search(binary, bug, args)
    control = Check(None, ["none"])
    if fixed:
        options = bug.fixed_options if bug.fixed_target else bug.options
        result = Trial(fixed, options, 1, Budget(seconds=args.control), ANY_FAILURE).run()
        control = check_control(bug.fixed, result, results)
    return [check_search(results), control, schedule]


def print_row(bug: Bug, checks: list[Check]) -> None:
    cells = [bug.name, f"{bug.target} {bug.version}", bug.summary]
    for check in checks:
        cells += [str(cell).replace("|", "\\|") for cell in check.cells]
    print(f"| {' | '.join(cells)} |", flush=True)


def main(arguments: list[str] | None = None) -> int:
    """Runs the command and returns its exit code."""
    args = parse(arguments)
    statuses = set()

    try:
        bugs = select_bugs(args)
        print(HEADER)
        for bug in bugs:
            checks = check_bug(bug, args)
            print_row(bug, checks)
            statuses.update(check.status for check in checks)
    except (target.TargetError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2

    if Status.FAILED in statuses:
        return Status.FAILED
    return Status.INCONCLUSIVE if Status.INCONCLUSIVE in statuses else Status.PASSED


if __name__ == "__main__":
    sys.exit(main())
