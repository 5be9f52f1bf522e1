"""Runs .ci/steps/budgets in a small repository."""

import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

BUDGETS = """
[lines]
"crates/fuzzer/core" = 3
"crates/testkit" = 1
"src" = 2
"""

# Every file uses up its budget.
FILES = {
    ".ci/data/budgets.toml": BUDGETS,
    "crates/fuzzer/core/README.md": "not counted\n",
    "crates/fuzzer/core/src/lib.rs": "one\n\n",
    "crates/fuzzer/core/tests/main.rs": "three\n",
    "crates/testkit/src/sub/mod.rs": "one\n",
    "src/main.rs": "one\ntwo\n",
}


def run(root, changes, *arguments):
    for name, text in (FILES | changes).items():
        if text is not None:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
    for command in (["init"], ["add", "."]):
        subprocess.run(["git", *command], cwd=root, check=True, capture_output=True)

    (root / ".ci/steps").mkdir()
    script = shutil.copy(Path(__file__).parents[1] / "steps/budgets", root / ".ci/steps")
    return subprocess.run([script, *arguments], capture_output=True, text=True)


def test_a_count_may_equal_its_budget(tmp_path):
    done = run(tmp_path, {})
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(
    ("file", "text", "message"),
    [
        ("crates/fuzzer/core/build.rs", "four\n", "crates/fuzzer/core has 4 lines"),
        ("crates/tla/new/src/lib.rs", "one\n", 'add `"crates/tla/new" = 10`'),
        ("src/main.rs", None, "src has a budget of 2 lines, but no file"),
    ],
)
def test_a_problem_is_reported(tmp_path, file, text, message):
    done = run(tmp_path, {file: text})
    assert done.returncode == 1 and message in done.stderr


def test_an_update_leaves_a_small_margin(tmp_path):
    done = run(tmp_path, {"src/main.rs": "line\n" * 1001}, "--update")
    assert (done.returncode, done.stderr) == (0, "")

    budgets = tomllib.loads((tmp_path / ".ci/data/budgets.toml").read_text())
    assert budgets["lines"]["src"] == 1030
