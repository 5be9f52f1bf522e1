"""Runs trials with a shell in place of a fuzz binary."""

import json
import sys
from pathlib import Path

import pytest

from compare import known_bugs
from compare.target import TargetError
from compare.trial import Budget, Result, Trial, read_log


def run_shell(script: str, classes: list[str], seconds: int = 60) -> Result:
    return Trial(Path("/bin/sh"), ["-c", script], 1, Budget(seconds=seconds), classes).run()


def test_a_trial_continues_after_other_failures():
    # The last argument is the corpus. The first process leaves a file there for the second one.
    result = run_shell(
        """
        for last; do :; done
        echo "stat::number_of_executed_units: 10" >&2
        if [ -e "$last/seen" ]; then echo "failure: wanted bug"; else echo "failure: other"; fi >&2
        touch "$last/seen"
        exit 77
        """,
        ["wanted"],
    )
    assert (result.found, result.executions, result.others) == ("wanted bug", 20, {"other": 1})


def test_a_bug_after_the_end_of_the_budget_does_not_count():
    result = run_shell("sleep 1.1; echo failure: wanted >&2; exit 77", ["wanted"], seconds=1)
    assert (result.found, result.seconds, result.others) == (None, 1, {})


def run_with_cpu_limit(script: str, seconds: float) -> Result:
    return Trial(Path("/bin/sh"), ["-c", script], 1, Budget(cpu_seconds=seconds), ["wanted"]).run()


def test_waiting_costs_no_cpu_time():
    assert run_with_cpu_limit("sleep 0.5; echo failure: wanted >&2; exit 77", 0.2).found


def test_the_cpu_time_includes_orphans():
    orphan = f"({sys.executable} -c 'import time\nwhile time.process_time() < 0.3: pass' &)"
    result = run_with_cpu_limit(f"{orphan}; echo failure: wanted >&2; exit 77", 10)
    assert result.found and result.cpu_seconds >= 0.3

    result = run_with_cpu_limit(f"{orphan}; exec sleep 60", 0.2)
    assert result.cpu_seconds == 0.2 and result.seconds < 60


def test_a_replay_names_the_failure_after_a_deadly_signal(tmp_path):
    binary = tmp_path / "fuzzer"
    binary.write_text(
        """#!/bin/sh
        if [ "$1" = replay ]; then echo "failure: wanted"; exit 1; fi
        for last; do :; done
        touch "$last/../failures/crash-1"
        echo "SUMMARY: libFuzzer: deadly signal" >&2
        exit 77
        """
    )
    binary.chmod(0o755)

    result = Trial(binary, [], 1, Budget(cpu_seconds=1), ["wanted"], ["--nodes=3"]).run()
    assert (result.found, result.others) == ("wanted", {})


def test_rejected_options_are_an_error():
    with pytest.raises(TargetError, match="(?s)exit status 2.*no such option"):
        run_shell("echo no such option >&2; exit 2", [])


def test_an_internal_error_is_not_a_bug():
    with pytest.raises(TargetError, match="exit status 4"):
        run_shell("echo SUMMARY: libFuzzer: fuzz target exited >&2; exit 4", [""])


def test_the_log_of_two_processes(tmp_path):
    early = {"sample": {"executions": 1, "cpu_millis": 2}}
    late = {"sample": {"executions": 5, "cpu_millis": 10}}
    text = "".join(json.dumps(line) + "\n" for line in ["start", early, late, "start", early])
    (tmp_path / "log").write_text(text + '{"sam')

    assert read_log(tmp_path / "log") == {"executions": 6, "cpu_millis": 12}


def test_the_table_of_known_bugs_is_complete():
    bugs = known_bugs.read()
    assert bugs
    for bug in bugs:
        assert bug.classes and bug.reference and not (bug.package and bug.variable), bug.name
        assert bug.schedule is None or (known_bugs.TABLE.parent / bug.schedule).is_file(), bug.name

    with pytest.raises(TargetError, match="no such known bug: `B0`"):
        known_bugs.read(["B0"])
