"""Checks that measure.py changes only its section, and records only valid results."""

import sys
from pathlib import Path

import measure
import pytest
from measure import MeasurementError, Run

PAGE = (measure.PROJECT / "docs/measurements.md").read_text(encoding="utf-8")


def test_the_page_has_the_markers_of_each_section():
    page = PAGE
    for name in measure.SECTIONS:
        page = measure.replace_section(page, name, "new figures")

    assert page.count("new figures") == PAGE.count("<!-- begin ") > 0
    assert page.count("\n## ") == PAGE.count("\n## ")
    with pytest.raises(MeasurementError, match="begin unknown"):
        measure.replace_section(page, "unknown", "")


@pytest.mark.parametrize(
    ("script", "error"),
    [("exit 2", "exit code 2"), ("exit 1", "no summary"), ("echo 0 executions, 0", "ended early")],
)
def test_a_failed_measurement_leaves_the_page_unchanged(script, error, tmp_path, capsys):
    page = tmp_path / "page.md"
    page.write_text(PAGE, encoding="utf-8")
    binary = tmp_path / "raft_rs"
    binary.write_text(f"#!/bin/sh\n{script}\n")
    binary.chmod(0o700)

    assert (
        measure.main(["speed", f"--page={page}", f"--binaries={tmp_path}", "--only=raft_rs"]) == 2
    )
    assert error in capsys.readouterr().err
    assert page.read_text(encoding="utf-8") == PAGE


def test_searches_must_find_the_same_states():
    five = Run("9 states generated, 5 distinct states found, 0 states left on queue", 1)
    six = Run("9 states generated, 6 distinct states found, 0 states left on queue", 1)

    assert measure.distinct_states(Path("A.tla"), [five, five]) == 5
    with pytest.raises(MeasurementError, match="differ"):
        measure.distinct_states(Path("A.tla"), [five, six])


def test_the_time_of_an_orphan_counts():
    script = """
import os, time
if os.fork():
    print("1 executions, 0 failures")
else:
    while time.process_time() < 0.3:
        pass
"""
    assert measure.run_random([sys.executable, "-c", script], 1).cpu_seconds >= 0.3
