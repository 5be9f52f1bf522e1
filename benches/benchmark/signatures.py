"""Checks that stored server failures still have the signature on their `# finding` line.

bench.py signatures
bench.py signatures etcd
"""

import argparse
import subprocess
from pathlib import Path

from . import project
from .binaries import binary_of, install
from .project import ROOT, read_toml
from .replay import COMPLETE
from .trial import FAILURE

LIST = "benches/server_bugs/findings.toml"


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
    table = project.select(read_toml(LIST), args.targets)
    binary = binary_of("server", None, args.binaries)

    verdicts = []
    for target, entries in table.items():
        for name, entry in entries.items():
            schedule = f"targets/servers/{target}/findings/{name}.txt"
            signature = replay(
                binary, schedule, f"targets/servers/{target}/{entry['cluster']}", entry["version"]
            )

            lines = (ROOT / schedule).read_text(encoding="utf-8").splitlines()
            verdicts.append(f"# finding {signature}" in lines)
            print(f"{schedule}: {'passed' if verdicts[-1] else 'FAILED'}: {signature}")

    return all(verdicts)


def replay(binary: Path, schedule: str, cluster: str, version: str) -> str:
    """Replays a schedule, and returns its failure signature."""
    # This format runs the schedule only once.
    options = ["--format=events", f"--cluster={cluster}", *install(cluster, version)]
    output = project.run([binary, "replay", schedule, *options], COMPLETE, stderr=subprocess.STDOUT)

    failures = map(FAILURE.match, output.splitlines())
    return next((failure[1].strip() for failure in failures if failure), "no failure")
