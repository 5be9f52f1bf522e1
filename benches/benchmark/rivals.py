"""Builds the searches that need another binary: that of an earlier commit, and edges alone."""

import json
import os
import sys
from dataclasses import asdict, replace
from pathlib import Path

from .binaries import DIRECTORY, DIRECTORY_VARIABLE, Program, prepare
from .bugs import Bug, adapters
from .project import ROOT, Error, run

# A commit's own scripts know how to build its targets.
BUILD = """
import json, sys
from benchmark import binaries, bugs
keys = json.loads(sys.argv[1]).items()
binaries.prepare(bugs.Bug(**{key: it for key, it in keys if it}), None)
"""

# The part of cargo-fuzz's instrumentation that counts edges.
EDGE_FLAGS = [
    "--cfg=fuzzing",
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
]


def at_commit(bug: Bug, commit: str) -> Program:
    """Returns the program for a bug, with the search and the target of another commit."""
    commit = run(["git", "rev-parse", "--verify", f"{commit}^{{commit}}"], cwd=ROOT)
    checkout = ROOT / "target/commits" / commit

    if not checkout.exists():
        run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, checkout])
    run(["git", "checkout", "--quiet", "--detach", commit], cwd=checkout)
    return build(bug, checkout, DIRECTORY / commit, {})


def with_edges_alone(bug: Bug) -> Program:
    """Returns the program for a bug, with edge coverage in place of the model's."""
    if bug.cluster or adapters().get(bug.target, {}).keys() & {"debian_source", "module"}:
        raise Error(f"{bug.name} is not in a Rust library, so it has no edges: remove --edges")

    # With an explicit target, cargo does not instrument build scripts.
    host = run(["rustc", "--print=host-tuple"])
    variables = {"RUSTFLAGS": " ".join(EDGE_FLAGS), "CARGO_BUILD_TARGET": host}

    program = build(bug, ROOT, DIRECTORY / "edges", variables)
    return replace(program, options=[*program.options, "--coverage=none"])


def build(bug: Bug, checkout: Path, binaries: Path, variables: dict[str, str]) -> Program:
    environment = os.environ | variables | {DIRECTORY_VARIABLE: str(binaries)}
    command = [sys.executable, "-c", BUILD, json.dumps(asdict(bug))]
    run(command, cwd=checkout / "benches", env=environment)
    return prepare(bug, binaries)
