"""Times the README's first command and `cargo test`, each in a fresh clone.

bench.py build-time
bench.py build-time first-run --commit=main~10
"""

import argparse
import os
import re
import tempfile
from pathlib import Path

from . import cpu, project
from .project import ROOT, Error, print_table

# libFuzzer exits with this code when it finds a failure.
FOUND_FAILURE = 77

# Environment variables with these prefixes would affect the build or the tests.
SETTINGS = re.compile(r"CI$|CARGO_(BUILD|INCREMENTAL|PROFILE|TARGET)|RUSTFLAGS|RUSTC_WRAPPER|TLA")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("only", nargs="?", choices=["first-run", "tests"], help="one command [default: both]")
    add("--commit", default="HEAD", help="the commit to clone [default: HEAD]")


def run(args: argparse.Namespace) -> bool:
    commit = project.run(["git", "rev-parse", "--short=8", f"{args.commit}^{{commit}}"])

    rows = []
    if args.only != "tests":
        rows.append(measure(commit, first_command(commit), FOUND_FAILURE))
    if args.only != "first-run":
        rows.append(measure(commit, "cargo test", 0))

    print_table(["Command", "CPU-minutes", "Gigabytes on disk"], rows)
    return True


def first_command(commit: str) -> str:
    readme = project.run(["git", "show", f"{commit}:README.md"])
    block = re.search(r"^```sh main\n(.*?)\n```", readme, re.MULTILINE | re.DOTALL)
    if not block:
        raise Error(f"the README of commit {commit} has no `sh main` block")
    return block[1].replace("\\\n", "").replace("\n", "; ")


def measure(commit: str, command: str, code: int) -> list[str]:
    """Runs a shell command in a fresh clone, and returns its table row."""
    with tempfile.TemporaryDirectory() as directory:
        clone = Path(directory, "modelfuzz")
        project.run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, clone])
        project.run(["git", "checkout", "--quiet", "--detach", commit], cwd=clone)

        # `cargo install` must not replace the program that the user has installed.
        environment = {name: text for name, text in os.environ.items() if not SETTINGS.match(name)}
        environment["CARGO_INSTALL_ROOT"] = directory
        environment["PATH"] = f"{directory}/bin:{os.environ['PATH']}"

        before = cpu.seconds_of_children()
        project.run(["bash", "-ec", command], (code,), clone, env=environment)
        minutes = (cpu.seconds_of_children() - before) / 60

        size = int(project.run(["du", "--summarize", "--block-size=1", directory]).split()[0])
    return [f"`{command}`", f"{minutes:.1f}", f"{size / 1e9:.1f}"]
