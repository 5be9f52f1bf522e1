#!/usr/bin/env python3
"""Finds known bugs again, each in the published version that has it: python3 benches/known_bugs/find.py --help."""

from __future__ import annotations

import argparse
import hashlib
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "benches"))

from compare import known_bugs, target  # noqa: E402
from compare.known_bugs import OUTPUT, TABLE, Bug  # noqa: E402
from compare.trial import ANY_FAILURE, Budget, Result, Trial  # noqa: E402

HEADER = """\
| bug | in | what | found by | executions | seconds | failure | fixed version | schedule |
| --- | --- | --- | --- | --- | --- | --- | --- | --- |"""


def parse() -> argparse.Namespace:
    """Parses the command line."""
    parser = argparse.ArgumentParser(
        description="Find the bugs of benches/known_bugs/bugs.toml again. For each bug, build the version that has it, "
        "replay the schedule that shows it, and fuzz from an empty corpus. Then fuzz the fixed version, which must "
        "have no failure. Exit with status 1 if a result differs."
    )
    parser.add_argument(
        "names", nargs="*", metavar="BUG", help="names of bugs, such as B3 [default: all]"
    )
    parser.add_argument(
        "--replay", action="store_true", help="only replay the schedules, do not fuzz"
    )
    parser.add_argument(
        "--seconds", type=int, default=600, metavar="N", help="seconds of a trial [default: 600]"
    )
    parser.add_argument(
        "--trials", type=int, default=3, metavar="N", help="trials for each bug [default: 3]"
    )
    parser.add_argument(
        "--control",
        type=int,
        default=60,
        metavar="N",
        help="seconds in the fixed version [default: 60]",
    )
    parser.add_argument(
        "--jobs", type=int, default=2, metavar="N", help="trials that run at a time [default: 2]"
    )
    return parser.parse_args()


def replays(binary: Path, bug: Bug, options: list[str]) -> bool:
    """Returns whether the schedule of the bug shows it."""
    command = [str(binary), "replay", str(TABLE.parent / bug.schedule), *options]
    output = subprocess.run(
        command, stdout=subprocess.PIPE, text=True, errors="replace", check=False
    ).stdout
    failures = filter(None, map(target.CLASS.match, output.splitlines()))
    return any(part in failure[1] for failure in failures for part in bug.classes)


def search(binary: Path, bug: Bug, args: argparse.Namespace) -> list[Result]:
    """Looks for the bug from an empty corpus and stores the schedules of the failures."""
    trials = [
        Trial(binary, bug.options, seed, Budget(None, args.seconds), bug.classes)
        for seed in range(1, args.trials + 1)
    ]
    with ThreadPoolExecutor(args.jobs) as pool:
        results = list(pool.map(Trial.run, trials))
    for schedule in filter(None, (result.schedule for result in results)):
        path = (
            OUTPUT
            / "found"
            / f"{bug.name}-{hashlib.sha256(schedule.encode()).hexdigest()[:16]}.txt"
        )
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(schedule, encoding="utf-8")
        print(f"{bug.name}: wrote {path}", file=sys.stderr)
    return results


def check(bug: Bug, args: argparse.Namespace) -> tuple[str, bool]:
    """Checks a bug. Returns its row of the table, and whether all results are as expected."""
    binary, fixed = bug.build(), bug.build_fixed()
    schedule = found = seconds = executions = failures = control = "-"
    expected = True
    if bug.schedule:
        shown = replays(binary, bug, bug.options)
        # The schedule of one target has no meaning for another one.
        elsewhere = bool(fixed) and not bug.fixed_target and replays(fixed, bug, bug.options)
        expected = shown and not elsewhere
        schedule = (
            "shows the bug"
            if expected
            else "also fails in the fixed version"
            if shown
            else "does NOT show the bug"
        )
    if not args.replay:
        results = search(binary, bug, args)
        hits = [result for result in results if result.found is not None]
        found = f"{len(hits)} of {len(results)}"
        if len(hits) < len(results):
            expected = False
            found += f" ({sum(result.executions for result in results if result.found is None)} executions without it)"
        if hits:
            executions = statistics.median_low(result.executions for result in hits)
            seconds = round(statistics.median_low(result.seconds for result in hits))
            failures = "; ".join(sorted({result.found for result in hits})).replace("|", "\\|")
    if not fixed:
        control = "none"
    elif not args.replay and args.control:
        options = bug.fixed_options if bug.fixed_target else bug.options
        result = Trial(fixed, options, 1, Budget(None, args.control), ANY_FAILURE).run()
        expected = expected and result.found is None
        control = f"{bug.fixed}: {result.found or f'no failure in {result.executions} executions'}".replace(
            "|", "\\|"
        )
    row = [
        bug.name,
        f"{bug.target} {bug.version}",
        bug.summary,
        found,
        executions,
        seconds,
        failures,
        control,
        schedule,
    ]
    return f"| {' | '.join(map(str, row))} |", expected


def main() -> int:
    """Runs the command and returns its exit code."""
    args = parse()
    all_expected = True
    try:
        bugs = known_bugs.read(args.names)
        print(HEADER)
        for bug in bugs:
            row, expected = check(bug, args)
            print(row, flush=True)
            all_expected = all_expected and expected
    except (target.TargetError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    return 0 if all_expected else 1


if __name__ == "__main__":
    sys.exit(main())
