"""The command line."""

import argparse
import os
import pathlib
import signal
import sys
import tempfile
import threading
import traceback

from .choices import ERRORS, LEFT_OUT, wait
from .clients import CHANGED
from .output import MergedOutput
from .recorded import CLUSTER, FAILURE, steps
from .servers import OPTIONS, PROGRAMS, ServerEnded, isolate, name_nodes
from .values import CannotTell
from .verdict import find_verdict

# `git bisect run` understands these codes.
DID_NOT_OCCUR, OCCURRED, CANNOT_TELL = 0, 1, 125

# The seconds in which the servers can react to the last step, unless a server should end.
LAST_WAIT = 1


def parse_options():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "folder",
        nargs="?",
        type=pathlib.Path,
        help="a new folder for the files and the output of the servers [default: a temporary one]",
    )
    parser.add_argument(
        "--here",
        type=pathlib.Path,
        default=CLUSTER["here"],
        metavar="FOLDER",
        help="the folder that commands call {here} [default: %(default)s]",
    )
    parser.add_argument(
        "--patience",
        type=float,
        default=10,
        metavar="SECONDS",
        help="how long to wait for a reply, a start or an end that the simulation had [default: 10]",
    )
    parser.add_argument(
        "--no-isolation",
        action="store_true",
        help="use the network of this machine, in which others may reach the servers",
    )
    parser.parse_args(namespace=OPTIONS)
    OPTIONS.here = OPTIONS.here.resolve()


def create_folder():
    if not OPTIONS.folder:
        OPTIONS.folder = pathlib.Path(tempfile.mkdtemp(prefix="servers-"))
        return

    OPTIONS.folder = OPTIONS.folder.resolve()
    try:
        OPTIONS.folder.mkdir(0o700, parents=True)
    except OSError as error:
        raise CannotTell(f"could not create a new folder: {error}") from None


def run():
    """Runs the steps. Returns whether the failure occurred, and why."""
    create_folder()
    print(f"failure in the simulation: {FAILURE['class'] or 'none'}")
    print(f"files and output of the servers: {OPTIONS.folder}")
    if not OPTIONS.no_isolation:
        isolate()
    name_nodes()

    # These signals raise KeyboardInterrupt, so that the servers end, too.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    threading.excepthook = lambda thread: ERRORS.append(thread.exc_value)

    if FAILURE["check"] == "output":
        OPTIONS.merged_output = MergedOutput()

    ended = None
    try:
        steps()
        wait(OPTIONS.patience if "code" in FAILURE else LAST_WAIT)
    except ServerEnded as error:
        ended = error
    finally:
        # From now on, the clients wait. So the end of the servers is not a part of the history.
        CHANGED.acquire()
        for program in list(PROGRAMS.values()):
            program.kill()
        if OPTIONS.merged_output:
            OPTIONS.merged_output.save(OPTIONS.folder)
    return find_verdict(ended)


def main():
    parse_options()
    try:
        has_occurred, reason = run()
        code = OCCURRED if has_occurred else DID_NOT_OCCUR
    except CannotTell as error:
        code, reason = CANNOT_TELL, error
    except KeyboardInterrupt:
        code, reason = CANNOT_TELL, "the script was interrupted"
    except Exception:
        # Python would exit with 1, which means that the failure occurred.
        code, reason = CANNOT_TELL, f"an error of the script\n{traceback.format_exc()}"

    verdicts = {
        OCCURRED: "the failure occurred",
        DID_NOT_OCCUR: "the failure did not occur",
        CANNOT_TELL: "could not tell whether the failure occurred",
    }
    try:
        print()
        if code != OCCURRED:
            left_out = "; ".join(["the times at which messages arrive", *sorted(LEFT_OUT)])
            print(f"this script cannot repeat {left_out}")
        print(f"{verdicts[code]}: {reason}")
        sys.stdout.flush()
    finally:
        # Threads may still wait for replies.
        os._exit(code)


if __name__ == "__main__":
    main()
