"""Counts the distinct signatures among the stored server failures.

  bench.py signatures
  bench.py signatures etcd
  bench.py signatures --normal-forms

Every schedule must still fail with the signature on its `# finding` line. With `--normal-forms`, no
two bugs of one version may have the same normal form, because a report would merge them.
"""

import argparse
import subprocess
import tempfile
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
    add("--normal-forms", action="store_true", help="compare normal forms instead")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use prebuilt binaries")


def run(args: argparse.Namespace) -> bool:
    table = read_toml(LIST)
    for target in args.targets:
        if target not in table:
            raise Error(f"unknown target '{target}': expected one of {', '.join(table)}")

    binary = binary_of("server", None, args.binaries)
    if args.normal_forms:
        verdicts = [compare_normal_forms(binary, it, table[it]) for it in args.targets or table]
        return all(verdicts)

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


def compare_normal_forms(binary: Path, target: str, entries: dict) -> bool:
    """Returns whether the bugs of each version have different normal forms."""
    bugs_of_version, bugs_of_form = defaultdict(set), defaultdict(set)
    for name, entry in entries.items():
        bugs_of_version[entry["version"]].add(entry.get("bug", name))

    for name, entry in entries.items():
        if len(bugs_of_version[entry["version"]]) > 1:
            schedule = f"targets/servers/{target}/findings/{name}.txt"
            cluster = f"targets/servers/{target}/{entry['cluster']}"
            form = normal_form(binary, schedule, cluster, entry["version"])

            bugs_of_form[entry["version"], form].add(entry.get("bug", name))
            print(f"{schedule}: {entry['version']}: {form}", flush=True)

    merged = [sorted(bugs) for bugs in bugs_of_form.values() if len(bugs) > 1]
    print(f"{target}: {len(bugs_of_form)} normal forms; merged bugs: {merged or 'none'}")
    return not merged


def normal_form(binary: Path, schedule: str, cluster: str, version: str) -> str:
    # The stored schedules are minimised already, so one execution of the minimiser is enough.
    with tempfile.TemporaryDirectory() as directory:
        options = ["--runs=1", "--print-cause", f"--out={directory}/out.txt"]
        options += [f"--cluster={cluster}", *install(cluster, version)]
        output = project.run([binary, "minimize", schedule, *options], stderr=subprocess.STDOUT)
    return output.rpartition("normal form: ")[2].strip()


def count(failures: list[tuple[str, str]]) -> list[int]:
    """Computes a table row from (bug, signature) pairs."""
    signatures_of_bug, bugs_of_signature = defaultdict(set), defaultdict(set)
    for bug, signature in failures:
        signatures_of_bug[bug].add(signature)
        bugs_of_signature[signature].add(bug)

    sharing = {bug for bugs in bugs_of_signature.values() if len(bugs) > 1 for bug in bugs}
    split = [bug for bug, signatures in signatures_of_bug.items() if len(signatures) > 1]
    return [len(failures), len(signatures_of_bug), len(bugs_of_signature), len(sharing), len(split)]
