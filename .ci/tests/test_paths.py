"""Checks the paths into .ci, and out of it, because many scripts run only once a week."""

import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def search(pattern, directory="."):
    """Returns each match in the tracked files, along with the name of its file."""
    command = ["git", "grep", "-IEo", "--no-line-number", pattern, directory]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    return [tuple(line.split(":", 1)) for line in lines]


def test_every_named_path_exists():
    named = search(r"\.ci/[[:alnum:]_./-]*[[:alnum:]]")
    assert [(file, path) for file, path in named if not (ROOT / path).exists()] == []


def test_every_shell_script_finds_the_root():
    for file, code in search(r'dirname "\$0"\)(/\.\.)+', ".ci"):
        assert code.count("/") == file.count("/"), file
