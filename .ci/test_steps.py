"""Runs a script that has three steps. The second step fails before its last command."""

import subprocess
from pathlib import Path

SCRIPT = """
set -euo pipefail
source "$0"
steps=(first bad-step last)
step_first() { echo ran first; }
step_bad_step() { (exit 7); echo ran after the error; }
step_last() { echo ran last; }
run_steps "$@"
"""


def run(*arguments: str) -> subprocess.CompletedProcess:
    command = ["bash", "-c", SCRIPT, Path(__file__).with_name("steps"), *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def ran(done: subprocess.CompletedProcess) -> list[str]:
    return [line for line in done.stdout.splitlines() if line.startswith("ran ")]


def test_a_failure_ends_only_its_own_step():
    done = run()
    assert (done.returncode, ran(done)) == (1, ["ran first", "ran last"])

    summary = done.stdout.partition("== summary\n")[2].splitlines()
    results = [(line.split()[0], line.partition(" s  ")[2]) for line in summary]
    assert results == [
        ("first", "passed"),
        ("bad-step", "FAILED with exit code 7"),
        ("last", "passed"),
    ]


def test_a_step_runs_alone():
    done = run("last")
    assert (done.returncode, ran(done)) == (0, ["ran last"])


def test_an_unknown_name_runs_no_step():
    done = run("first", "bad")
    assert (done.returncode, ran(done)) == (2, [])
    assert "invalid argument 'bad'" in done.stderr


def test_the_list_has_all_steps():
    assert run("--list").stdout.split() == ["first", "bad-step", "last"]
