"""Runs .ci/campaign in a small repository, with a shell script in place of modelfuzz."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

FAKE = """#!/bin/bash
echo "$PWD $*" >"$(dirname "$0")/call"
mkdir -p "${*: -1}/report"
[ -z "$REPORT" ] || echo "$REPORT" >"${*: -1}/report/report.json"
exit "$CODE"
"""

FILES = {
    ".ci/data/fuzz-targets.toml": """
        [fuzz.library]
        known_failures = [{ signature = "old bug", reason = "not fixed yet" }]
        [fuzz.store]
        cluster = "targets/servers/store/cluster.toml"
        version = "2.0"
        [left_out]
        server = "It needs a cluster file."
        """,
    "fuzz/Cargo.toml": 'bin = [{ name = "library" }, { name = "server" }]',
    "targets/libraries/library/Cargo.toml": "",
    "targets/servers/store/cluster.toml": 'server.command = ["store"]',
    "targets/servers/store/log.toml": "[patterns]",
    "targets/servers/store/install": "#!/bin/sh\necho program=store-$1",
    "bin/modelfuzz": FAKE,
}


def write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
        (root / name).chmod(0o700)

    git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    for command in (["init"], ["add", "."], ["commit", "--message=Add files"]):
        subprocess.run([*git, *command], cwd=root, check=True, capture_output=True)


@pytest.fixture
def root(tmp_path):
    (tmp_path / ".ci").mkdir()
    for name in ("campaign", "environment"):
        shutil.copy(Path(__file__).parents[1] / name, tmp_path / ".ci")
    write(tmp_path, FILES)
    return tmp_path


def fuzz(root: Path, *arguments: str, **variables: str) -> subprocess.CompletedProcess:
    path = f"{root}/bin:{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path, "CODE": "0", "REPORT": report({}), **variables}
    command = [root / ".ci/campaign", *arguments]
    return subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True)


def report(statuses: dict[str, str], **fields: list) -> str:
    failures = [{"signature": name, "status": status} for name, status in statuses.items()]
    empty = {"rounds": [{}], "doubts": [], "lost_workers": []}
    return json.dumps({"bugs": [{"failures": failures}], **empty, **fields})


@pytest.mark.parametrize(
    ("files", "missing"),
    [
        (
            {"targets/servers/store/one.toml": 'extends = "cluster.toml"'},
            "targets/servers/store/one.toml",
        ),
        ({"targets/servers/queue/README.md": ""}, "queue"),
        ({"fuzz/Cargo.toml": 'bin = [{ name = "parser" }]'}, "parser"),
    ],
)
def test_a_new_target_needs_an_entry(root, files, missing):
    assert fuzz(root, "--list").stdout.split() == ["library", "store"]

    write(root, files)
    done = fuzz(root, "--list")
    assert done.returncode == 2 and f"lacks {missing}:" in done.stderr


@pytest.mark.parametrize(
    ("path", "names"),
    [("targets/servers/store/a", ["store"]), ("crates/a", ["library", "store"]), ("docs/a", [])],
)
def test_a_change_selects_its_targets(root, path, names):
    write(root, {path: ""})
    assert fuzz(root, "--list", "--since=HEAD~").stdout.split() == names


@pytest.mark.parametrize(
    ("text", "own_code", "code"),
    [
        (report({}), "0", 0),
        (report({"an old bug": "new", "a fixed bug": "no_longer_seen"}), "1", 0),
        (report({"an old bug": "new", "a new bug": "known"}), "1", 1),
        (report({"an old bug": "new"}, doubts=["unknown: no call succeeded"]), "1", 2),
        (report({}, lost_workers=[{"round": 1}]), "0", 2),
        (report({}), "5", 2),
        ("", "1", 2),
    ],
)
def test_only_known_failures_pass(root, text, own_code, code):
    assert fuzz(root, "library", "night", REPORT=text, CODE=own_code).returncode == code


def test_a_server_runs_in_its_version_outside_of_the_checkout(root):
    assert fuzz(root, "store", "night", "3600").returncode == 0

    directory, *arguments = (root / "bin/call").read_text().split()
    assert not Path(directory).is_relative_to(root)
    assert {"--set=program=store-2.0", "--rounds=2", "--seconds=1800"} <= set(arguments)
