"""Checks when each job runs, and that some job runs every script, benchmark and cluster file.

These tests only read the scripts. `.ci/campaign --list` checks the library targets.
"""

import functools
import re
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "benches"))

from bench import COMMANDS
from benchmark import bugs, signatures
from benchmark.project import ROOT, read_toml


def git_files(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", "ls-files", *arguments], cwd=ROOT, text=True).split()


def code_of(path: str) -> str:
    """Returns a script without its comments and docstrings."""
    text = (ROOT / path).read_text(encoding="utf-8")
    return re.sub(r'(?m)^\s*#.*|"""[\s\S]*?"""', "", text)


def mentions(text: str, *names: str) -> bool:
    return all(re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", text) for name in names)


@functools.cache
def jobs() -> dict[str, str]:
    """Returns the code of the workflows, and of all files in .ci that they lead to."""
    scripts = git_files(".ci")
    reached, pending = {}, [*git_files(".github/workflows"), "book.toml"]

    while pending:
        path = pending.pop()
        code = reached[path] = "" if path.startswith(".ci/data/") else code_of(path)
        pending += [it for it in scripts if it not in reached and it in code and mentions(code, it)]
    return reached


@pytest.mark.parametrize(
    ("script", "workflow", "trigger"),
    [
        (".ci/run", "ci.yml", r"push:\n +branches: \[main\]\n +pull_request:\n"),
        (".ci/daily", "nightly.yml", r'cron: "\d+ \d+ \* \* \*"'),
        (".ci/weekly", "weekly.yml", r'cron: "\d+ \d+ \* \* \d"'),
        (".ci/release-checks", "release.yml", r"push:\n +tags:"),
    ],
)
def test_each_job_runs_in_full_and_only_when_its_name_says(script, workflow, trigger):
    workflow = f".github/workflows/{workflow}"
    assert [it for it in git_files(".github") if mentions(code_of(it), script)] == [workflow]
    assert re.search(rf"(?m)(run|script): {re.escape(script)}$", code_of(workflow))
    assert re.search(trigger, code_of(workflow))


def test_every_script_runs():
    assert set(git_files(".ci", ":!.ci/tests")) - set(jobs()) == set()


def test_every_step_is_listed():
    for path, code in jobs().items():
        if listed := re.search(r"(?m)^steps=\(([^)]*)\)", code):
            defined = re.findall(r"(?m)^step_(\w+)\(\)", code)
            assert set(defined) == set(listed[1].replace("-", "_").split()), path


def test_every_benchmark_runs():
    code = "\n".join(jobs().values())

    # The tests in `benches` run these with fake measurements, and each release with real ones.
    for command in set(COMMANDS) - {"build-time", "page", "series"}:
        assert f"bench.py {command}" in code, command
    for name in bugs.LISTS:
        assert re.search(rf"bench.py (replay |find )?{name}", code), name
    assert git_files("*/benches/*.rs") == [], "no job runs `cargo bench`"


def test_every_reproduction_runs():
    scripts = [f"targets/servers/*/findings/*.{extension}" for extension in ("py", "sh")]
    for path in git_files(*scripts, "targets/findings/*/reproduce.*"):
        assert mentions(jobs()[".ci/steps/findings"], str(Path(path).parent), Path(path).name), path


def listed_clusters() -> set[str]:
    """Returns the cluster files of the nightly campaigns and the weekly replays."""
    paths = {
        entry.get("cluster") for entry in read_toml(".ci/data/fuzz-targets.toml")["fuzz"].values()
    }
    for name in bugs.LISTS:
        paths |= {bug.cluster for bug in bugs.read(name) if bug.schedule}
    for target, entries in read_toml(signatures.LIST).items():
        paths |= {f"targets/servers/{target}/{entry['cluster']}" for entry in entries.values()}
    return paths


def commands() -> list[str]:
    """Returns the pieces of code that may name a server along with one of its cluster files."""
    lines = [jobs()[".ci/steps/isolation"], jobs()[".ci/steps/redisraft"]]
    lines += (jobs()[".ci/steps/servers"] + jobs()[".ci/steps/further-servers"]).splitlines()
    for page in git_files("docs/*.md"):
        lines += re.findall(r"(?ms)^```sh.*?^```", (ROOT / page).read_text(encoding="utf-8"))
    return lines


def test_every_cluster_file_runs():
    tables = {Path(path): read_toml(path) for path in git_files("targets/servers/*.toml")}
    bases = {path.parent / table["extends"] for path, table in tables.items() if "extends" in table}
    listed, lines = listed_clusters(), commands()

    for path, table in tables.items():
        is_cluster = {"server", "roles", "extends"} & table.keys()
        if is_cluster and path not in bases and str(path) not in listed:
            assert any(mentions(line, path.parent.name, path.name) for line in lines), path
