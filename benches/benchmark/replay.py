"""Checks that the stored schedules still reproduce their bugs.

  bench.py replay hard
  bench.py replay servers debian
  bench.py replay known --fixed

A bug that comes from our own changes must also disappear without them. With --fixed, checks that no
schedule reproduces its bug in the version that has the fix.
"""

import argparse
import subprocess
import sys

from . import bugs, project
from .binaries import Program, prepare
from .project import ROOT, Error
from .trial import signature_in

# Exit codes of a completed replay: no failure, a failure, events that differ from the file, or a
# pass that cannot show a fix. After any other code, the schedule may not have run at all.
COMPLETE = (0, 1, 3, 5)

# Without its bug, a schedule may have an impossible choice. It then passes, but exits with
# the code of a setup error.
IMPOSSIBLE = "is impossible in this cluster"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    bugs.add_arguments(parser)


def run(args: argparse.Namespace) -> bool:
    verdicts = []
    for bug in bugs.select(args):
        if bug.schedule is None:
            print(f"warning: {bug.name} is NOT checked: it has no schedule", file=sys.stderr)
            continue

        program = prepare(bug, args.binaries)
        signature = replay(program, bug.schedule)

        shows_bug = bool(signature) and bug.has_signature(signature)
        shows_bug = shows_bug and bug.has_choices(ROOT / bug.schedule)
        if bug.changes and (other := replay(program.without_bug(), bug.schedule)):
            shows_bug, signature = False, f"without the bug: {other}"

        verdicts.append(shows_bug != args.fixed)
        print(f"{bug.name}: {'passed' if verdicts[-1] else 'FAILED'}: {signature or 'no failure'}")

    if not verdicts:
        raise Error("none of these bugs has a schedule: use `find` to search for them")
    return all(verdicts)


def replay(program: Program, schedule: str) -> str | None:
    """Returns the signature of the schedule's failure, if it has one."""
    # A system that crashes reports this only on standard error.
    command = program.repeat("replay", schedule)
    try:
        output = project.run(command, COMPLETE, stderr=subprocess.STDOUT)
    except Error as error:
        if IMPOSSIBLE in str(error):
            return None
        raise
    return next(filter(None, map(signature_in, output.splitlines())), None)
