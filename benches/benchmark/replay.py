"""Checks that the stored schedules still reproduce their bugs.

  bench.py replay hard
  bench.py replay servers debian
  bench.py replay known --fixed

With --fixed, checks that none of them does.
"""

import argparse
import sys

from . import bugs, project
from .binaries import prepare
from .project import ROOT, Error
from .trial import FAILURE

# Exit codes of a completed replay: no failure, a failure, events that differ from the file, or a
# pass that cannot show a fix. After any other code, the schedule may not have run at all.
COMPLETE = (0, 1, 3, 5)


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
        signature = next((failure[1] for failure in map(FAILURE.match, lines) if failure), "")

        shows_bug = bug.has_signature(signature) and bug.has_choices(ROOT / bug.schedule)
        verdicts.append(shows_bug != args.fixed)
        print(f"{bug.name}: {'passed' if verdicts[-1] else 'FAILED'}: {signature or 'no failure'}")

    if not verdicts:
        raise Error("none of these bugs has a schedule: use `find` to search for them")
    return all(verdicts)
