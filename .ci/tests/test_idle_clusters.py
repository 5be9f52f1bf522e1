"""Runs .ci/steps/idle-clusters on canned reports."""

import os
import subprocess
from pathlib import Path

import pytest


@pytest.mark.parametrize(
    ("report", "code"),
    [
        ("n1 | ready\n1. tick 8", 0),
        ("n1 | ready\n1. tick 8\nn1 | election", 1),
        ("[n1] ready\n1. tick 8\n[n1] election", 1),
    ],
)
def test_only_a_recognisably_quiet_cluster_passes(tmp_path, report, code):
    # .ci/environment puts this directory on the PATH.
    fake = tmp_path / ".cargo/bin/modelfuzz"
    fake.parent.mkdir(parents=True)
    fake.write_text(f"#!/bin/sh\necho '{report}'\n")
    fake.chmod(0o755)

    command = [Path(__file__).parents[1] / "steps/idle-clusters", "redis"]
    assert subprocess.run(command, env=dict(os.environ, HOME=str(tmp_path))).returncode == code
