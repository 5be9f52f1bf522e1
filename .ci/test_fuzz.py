"""Runs .ci/fuzz in a small repository, with a shell script in place of modelfuzz."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

# `run` prints $OUTPUT and adds two schedules. `merge` keeps the first one.
FAKE = """#!/bin/bash
echo "$PWD $*" >>"$(dirname "$0")/calls"
case $1 in
run) touch "${*: -1}"/{a,b}; echo "$OUTPUT" >&2; exit "$RUN" ;;
merge) mkdir "${*: -2:1}"; [ "$MERGE" = crash ] && exit 1; touch "${*: -2:1}/a"; exit "$MERGE" ;;
esac
"""

FILES = {
    ".ci/fuzz-targets.toml": """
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
    for name in ("fuzz", "environment"):
        shutil.copy(Path(__file__).with_name(name), tmp_path / ".ci")
    write(tmp_path, FILES)
    return tmp_path


def fuzz(root: Path, *arguments: str, **variables: str) -> subprocess.CompletedProcess:
    path = f"{root}/bin:{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path, "RUN": "0", "MERGE": "0", **variables}
    command = [root / ".ci/fuzz", *arguments]
    return subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True)


def corpus(root: Path) -> list[str]:
    return sorted(path.name for path in (root / "night/corpus").iterdir())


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
    ("output", "run", "code"),
    [
        ("", "0", 0),
        ("failure: an old bug", "77", 0),
        ("failure: an old bug\nfailure: a new bug", "77", 1),
        ("failure: an old bug\nSUMMARY: libFuzzer: timeout", "77", 1),
        ("failure: an old bug", "4", 2),
        ("", "77", 2),
    ],
)
def test_only_known_failures_pass(root, output, run, code):
    assert fuzz(root, "library", "night", OUTPUT=output, RUN=run).returncode == code


@pytest.mark.parametrize(
    ("merge", "code", "kept"),
    [("0", 0, ["a"]), ("1", 0, ["a"]), ("2", 2, ["a", "b"]), ("crash", 2, ["a", "b"])],
)
def test_only_a_complete_merge_replaces_the_corpus(root, merge, code, kept):
    assert fuzz(root, "library", "night", MERGE=merge).returncode == code
    assert corpus(root) == kept


def test_a_server_runs_in_its_version_outside_of_the_checkout(root):
    assert fuzz(root, "store", "night").returncode == 0

    calls = [line.split() for line in (root / "bin/calls").read_text().splitlines()]
    assert [call[1] for call in calls] == ["run", "merge", "coverage"]
    for directory, *arguments in calls:
        assert not Path(directory).is_relative_to(root) and "--set=program=store-2.0" in arguments
