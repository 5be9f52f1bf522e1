"""Checks that the stored schedules still show their bugs.

  bench.py replay hard
  bench.py replay servers debian
  bench.py replay known --fixed

With --fixed, no schedule may show its bug.
"""

import argparse
import sys

from . import bugs, project
from .binaries import prepare
from .project import ROOT, Error
from .trial import FAILURE

# The exit codes of a complete replay: no failure, a failure, and events that differ from the file.
# After another code, a version must not count as a version without the bug.
COMPLETE = (0, 1, 3)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    bugs.add_arguments(parser)


def run(args: argparse.Namespace) -> bool:
    verdicts = []
    for bug in bugs.select(args):
        if bug.schedule is None:
            print(f"warning: {bug.name} is NOT checked: it has no schedule", file=sys.stderr)
            continue

        command = prepare(bug, args.binaries).repeat("replay", bug.schedule)
        lines = project.run(command, COMPLETE).splitlines()
        cause = next((failure[1] for failure in map(FAILURE.match, lines) if failure), "")

        shows_bug = bug.has_cause(cause) and bug.has_choices(ROOT / bug.schedule)
        verdicts.append(shows_bug != args.fixed)
        print(f"{bug.name}: {'passed' if verdicts[-1] else 'FAILED'}: {cause or 'no failure'}")

    if not verdicts:
        raise Error("none of these bugs has a schedule: use `find` to search for them")
    return all(verdicts)
