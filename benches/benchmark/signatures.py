"""Counts the distinct signatures among the stored server failures.

  bench.py signatures
  bench.py signatures etcd

Every schedule must still fail with the signature on its `# finding` line.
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
    "signatures",
    "bugs that share a signature",
    "bugs with several signatures",
]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add(
        "targets",
        nargs="*",
        metavar="TARGET",
        help="directories in `targets/servers` [default: all]",
    )
    add("--binaries", type=Path, metavar="DIRECTORY", help="use prebuilt binaries")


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
            signature = replay(
                binary, schedule, f"targets/servers/{target}/{entry['cluster']}", entry["version"]
            )
            failures.append((entry.get("bug", name), signature))

            lines = (ROOT / schedule).read_text(encoding="utf-8").splitlines()
            verdicts.append(f"# finding {signature}" in lines)
            print(f"{schedule}: {'passed' if verdicts[-1] else 'FAILED'}: {signature}")

        rows.append([target, *count(failures)])

    project.print_table(COLUMNS, rows)
    return all(verdicts)


def replay(binary: Path, schedule: str, cluster: str, version: str) -> str:
    """Replays a schedule, and returns its failure signature."""
    # This format runs the schedule only once.
    options = ["--format=events", f"--cluster={cluster}", *install(cluster, version)]
    output = project.run([binary, "replay", schedule, *options], COMPLETE, stderr=subprocess.STDOUT)

    failures = map(FAILURE.match, output.splitlines())
    return next((failure[1].strip() for failure in failures if failure), "no failure")


def count(failures: list[tuple[str, str]]) -> list[int]:
    """Computes a table row from (bug, signature) pairs."""
    signatures_of_bug, bugs_of_signature = defaultdict(set), defaultdict(set)
    for bug, signature in failures:
        signatures_of_bug[bug].add(signature)
        bugs_of_signature[signature].add(bug)

    sharing = {bug for bugs in bugs_of_signature.values() if len(bugs) > 1 for bug in bugs}
    split = [bug for bug, signatures in signatures_of_bug.items() if len(signatures) > 1]
    return [len(failures), len(signatures_of_bug), len(bugs_of_signature), len(sharing), len(split)]
