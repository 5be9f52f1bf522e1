"""Counts the causes of the stored failures of servers.

  bench.py causes
  bench.py causes etcd

Each schedule must still fail with the cause in its line `# finding`.
"""

import argparse
import subprocess
from collections import defaultdict
from pathlib import Path

from . import project
from .binaries import binary_of, install
from .project import ROOT, Error, read_toml
from .replay import COMPLETE
from .trial import FAILURE

LIST = "benches/server_bugs/findings.toml"

COLUMNS = [
    "target",
    "failures",
    "bugs",
    "causes",
    "bugs that share a cause",
    "bugs with several causes",
]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("targets", nargs="*", metavar="TARGET", help="directories in `targets/servers` [default: all]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use these binaries, and build nothing")


def run(args: argparse.Namespace) -> bool:
    table = read_toml(LIST)
    for target in args.targets:
        if target not in table:
            raise Error(f"unknown target '{target}': expected one of {', '.join(table)}")

    binary = binary_of("server", None, args.binaries)
    rows, verdicts = [], []
    for target in args.targets or table:
        failures = []
        for name, entry in table[target].items():
            schedule = f"targets/servers/{target}/findings/{name}.txt"
            cause = replay(
                binary, schedule, f"targets/servers/{target}/{entry['cluster']}", entry["version"]
            )
            failures.append((entry.get("bug", name), cause))

            lines = (ROOT / schedule).read_text(encoding="utf-8").splitlines()
            verdicts.append(f"# finding {cause}" in lines)
            print(f"{schedule}: {'passed' if verdicts[-1] else 'FAILED'}: {cause}")

        rows.append([target, *count(failures)])

    project.print_table(COLUMNS, rows)
    return all(verdicts)


def replay(binary: Path, schedule: str, cluster: str, version: str) -> str:
    """Returns the cause with which a schedule fails."""
    # This format runs the schedule only once.
    options = ["--format=events", f"--cluster={cluster}", *install(cluster, version)]
    output = project.run([binary, "replay", schedule, *options], COMPLETE, stderr=subprocess.STDOUT)

    failures = map(FAILURE.match, output.splitlines())
    return next((failure[1].strip() for failure in failures if failure), "no failure")


def count(failures: list[tuple[str, str]]) -> list[int]:
    """Returns the numbers of a row. Each failure is a bug with a cause."""
    causes_of_bug, bugs_of_cause = defaultdict(set), defaultdict(set)
    for bug, cause in failures:
        causes_of_bug[bug].add(cause)
        bugs_of_cause[cause].add(bug)

    sharing = {bug for bugs in bugs_of_cause.values() if len(bugs) > 1 for bug in bugs}
    split = [bug for bug, causes in causes_of_bug.items() if len(causes) > 1]
    return [len(failures), len(causes_of_bug), len(bugs_of_cause), len(sharing), len(split)]
