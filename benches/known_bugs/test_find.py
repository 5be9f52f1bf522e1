"""Checks that find.py passes only the bugs that it has checked."""

import find
import pytest
from find import Result, Status


def test_a_bug_without_a_schedule_does_not_pass_a_replay(capsys):
    assert find.main(["--replay", "B10"]) == 2
    assert "B10 has no schedule" in capsys.readouterr().err

    names = [bug.name for bug in find.select_bugs(find.parse(["--replay"]))]
    assert "B9" in names and "B10" not in names
    assert "B10 is NOT checked" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("control", "trials", "status"),
    [
        (Result(None, 300), [Result("bug", 100)], Status.PASSED),
        (Result(None, 299), [Result("bug", 100)], Status.INCONCLUSIVE),
        (Result(None, 300), [Result("bug", 100), Result(None, 100)], Status.INCONCLUSIVE),
        (Result(None, 10_000), [Result(None, 100)], Status.INCONCLUSIVE),
        (Result("other", 1), [Result("bug", 100)], Status.FAILED),
    ],
)
def test_a_control_must_be_long_enough(control, trials, status):
    assert find.check_control("1.0", control, trials).status == status


@pytest.mark.parametrize(
    ("fixed_script", "code"), [("exit 0", 0), ("echo failure: HandleAcceptSync", 1), ("exit 2", 2)]
)
def test_the_fixed_version_must_replay_without_the_bug(fixed_script, code, tmp_path, monkeypatch):
    scripts = {"buggy": "echo failure: HandleAcceptSync; exit 1", "fixed": fixed_script}
    for name, script in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o700)

    monkeypatch.setattr(find.Bug, "build", lambda _: tmp_path / "buggy")
    monkeypatch.setattr(find.Bug, "build_fixed", lambda _: tmp_path / "fixed")
    assert find.main(["--replay", "B8"]) == code
