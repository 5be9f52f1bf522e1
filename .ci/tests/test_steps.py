"""Runs a script that has three steps. The second step fails before its last command."""

import subprocess
from pathlib import Path

import pytest

SCRIPT = """
set -euo pipefail
source "$0"
steps=(first bad-step last)
step_first() { echo ran first; }
step_bad_step() { (exit 7); echo ran after the error; }
step_last() { echo ran last; }
run_steps "$@"
"""

# Opening a named pipe waits for the other end, so the last two steps must run side by side.
TWO_LANES = """
set -euo pipefail
source "$0"
steps=(setup reader writer)
second_lane=(writer)
step_setup() { mkfifo pipe; }
step_reader() { timeout 60 cat pipe; }
step_writer() { echo ran both | timeout 60 tee pipe; (exit 7); echo ran after the error; }
run_steps "$@"
"""


@pytest.fixture(autouse=True)
def empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(*arguments: str, script: str = SCRIPT) -> subprocess.CompletedProcess:
    command = ["bash", "-c", script, Path(__file__).parents[1] / "lib/steps", *arguments]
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
        ("total", ""),
    ]
    assert Path("target/step-times/steps.txt").read_text().splitlines() == summary


def test_the_second_lane_runs_beside_the_first_and_can_fail():
    done = run(script=TWO_LANES)
    assert (done.returncode, ran(done)) == (1, ["ran both", "ran both"])
    assert (done.stdout.count("passed"), done.stdout.count("FAILED with exit code 7")) == (2, 1)


def test_a_step_runs_alone():
    done = run("last")
    assert (done.returncode, ran(done)) == (0, ["ran last"])


def test_an_unknown_name_runs_no_step():
    done = run("first", "bad")
    assert (done.returncode, ran(done)) == (2, [])
    assert "invalid argument 'bad'" in done.stderr


def test_the_list_has_all_steps():
    assert run("--list").stdout.split() == ["first", "bad-step", "last"]
