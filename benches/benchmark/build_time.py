"""Times the first build of the README's example and of its two commands, each from a fresh clone.

The example is a new project, as in the README. Needs cargo-fuzz.
"""

import argparse
import os
import re
import tempfile
from pathlib import Path

from . import cpu, project
from .project import ROOT, print_table

# libFuzzer exits with this code when it finds a failure.
FOUND_FAILURE = 77

# Environment variables with these prefixes would affect the build.
SETTINGS = re.compile(r"CI$|CARGO_(BUILD|INCREMENTAL|PROFILE|TARGET)|RUSTFLAGS|RUSTC_WRAPPER")

EXAMPLE = ".ci/lib/readme-example ../example; cd ../example; "


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    pass


def run(_args: argparse.Namespace) -> bool:
    commit = project.run(["git", "rev-parse", "HEAD"])
    build = "cargo fuzz build -s none"
    sanitized = "RUSTC_BOOTSTRAP=1 cargo fuzz build"

    rows = [
        [f"the README's example, with `{build}`", *measure(commit, EXAMPLE + build, 0)],
        ["the same with AddressSanitizer", *measure(commit, EXAMPLE + sanitized, 0)],
        ["`cargo demo`, with its search", *measure(commit, "cargo demo", FOUND_FAILURE)],
        ["`cargo test`, with its tests", *measure(commit, "cargo test", 0)],
    ]
    print_table(["First build", "CPU-minutes", "Gigabytes on disk"], rows)
    return True


def measure(commit: str, command: str, code: int) -> list[str]:
    """Runs a shell command in a fresh clone, and returns its CPU-minutes and gigabytes."""
    with tempfile.TemporaryDirectory() as directory:
        clone = Path(directory, "modelfuzz")
        project.run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, clone])
        project.run(["git", "checkout", "--quiet", "--detach", commit], cwd=clone)

        environment = {name: text for name, text in os.environ.items() if not SETTINGS.match(name)}

        before = cpu.seconds_of_children()
        project.run(["bash", "-ec", command], (code,), clone, env=environment)
        minutes = (cpu.seconds_of_children() - before) / 60

        size = int(project.run(["du", "--summarize", "--block-size=1", directory]).split()[0])
    return [f"{minutes:.1f}", f"{size / 1e9:.1f}"]
