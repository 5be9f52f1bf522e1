"""Checks the benchmarks page, and runs a series of fake measurements."""

import re
import shlex
import subprocess
import tempfile
from pathlib import Path

import pytest
from bench import main, parse
from benchmark import binaries, bugs, page, series
from benchmark.project import read_toml

PLAN = """
[first]
command = "sh measure first"
smoke = "briefly"
cpu_minutes = 1
has_journal = true
picture = "first.svg"

[second]
command = "sh measure second"
cpu_minutes = 1
"""

# A part that waits ends only once the other part has started.
MEASURE = """
echo "$1" >>target/log
[ ! -e "target/$1.waits" ] || timeout 5 sh -c 'until grep -q second target/log; do sleep 0.05; done' || exit
[ ! -e "target/$1.fails" ] || { echo "the reason" >&2; exit 2; }
[ ! -e "target/$1.edits" ] || echo >>code
echo "details in $BENCH_DIRECTORY"
[ -e "target/$1.is_terse" ] || echo "## summary"
echo "new $*"
"""

OLD_PAGE = "<!-- result first/summary -->old<!-- end -->"


def test_the_page_is_up_to_date():
    text = page.PAGE.read_text(encoding="utf-8")
    assert text == page.updated(page.RESULTS), "run `benches/bench.py page`"


def test_the_page_has_the_tables_of_the_series_and_no_others():
    text = page.PAGE.read_text(encoding="utf-8")
    assert {name for name, _ in page.BLOCK.findall(text)} == set(series.read_plan())
    assert not re.search(r"^\|", page.BLOCK.sub("", text), re.MULTILINE)


def test_the_page_cites_every_other_result():
    text = page.BLOCK.sub("", page.PAGE.read_text(encoding="utf-8"))
    for path in page.RESULTS.iterdir():
        if path.stem not in series.read_plan():
            assert path.name in text or read_toml(path)["commit"][:8] in text, path.name


def test_the_planned_commands_are_valid():
    for part in series.read_plan().values():
        for command in (part.command, f"{part.command} {part.smoke}"):
            args = parse(shlex.split(command)[1:])
            assert hasattr(args, "results") == part.has_journal, part.name
            assert hasattr(args, "plot") == bool(part.picture), part.name
            assert not hasattr(args, "list") or bugs.select(args)


def test_only_one_benchmark_builds_at_a_time(tmp_path, monkeypatch):
    monkeypatch.setattr(binaries, "ROOT", tmp_path)
    other = ["flock", "--nonblock", tmp_path / "target/bench.lock", "true"]

    with binaries.exclusive():
        assert subprocess.call(other) == 1
    assert subprocess.call(other) == 0


def commit() -> str:
    series.git("add", "--all")
    series.git("-c", "user.name=a", "-c", "user.email=a@b", "commit", "--no-gpg-sign", "-m", "a")
    return series.git("rev-parse", "HEAD")[:8]


def started(root: Path) -> list[str]:
    return (root / "target/log").read_text().split()


@pytest.fixture
def root(tmp_path, monkeypatch):
    monkeypatch.setattr(series, "ROOT", tmp_path)
    monkeypatch.setattr(series, "cpu_model", lambda: "Z80")
    monkeypatch.setattr(page, "PAGE", tmp_path / "docs/reference/benchmarks.md")
    monkeypatch.setattr(page, "RESULTS", tmp_path / "benches/results")

    for directory in (page.RESULTS, page.PAGE.parent, tmp_path / "target"):
        directory.mkdir(parents=True)
    page.PAGE.write_text(OLD_PAGE)
    (tmp_path / series.PLAN).write_text(PLAN)
    (tmp_path / ".gitignore").write_text("/target")
    (tmp_path / "measure").write_text(MEASURE)
    (tmp_path / "code").touch()
    (tmp_path / "target/log").touch()

    series.git("init")
    commit()
    return tmp_path


def test_a_series_resumes_after_a_failure_and_the_repair_of_a_script(root, capsys):
    measured = series.git("rev-parse", "HEAD")[:8]
    (root / "target/first.fails").touch()
    assert main(["series"]) == 2
    assert "the reason" in capsys.readouterr().err
    assert page.PAGE.read_text() == OLD_PAGE

    (root / "target/first.fails").unlink()
    (root / "benches/script.py").touch()
    commit()
    assert main(["series"]) == 0
    assert started(root) == ["first", "second", "first"]

    work = root / "target/series" / measured / "first"
    assert page.PAGE.read_text() == (
        "<!-- result first/summary -->\n"
        f"new first --results={work}/journal.jsonl --plot={root}/docs/images/first.svg\n\n"
        f"<small>Commit {measured}, Z80: `sh measure first`.</small>\n<!-- end -->"
    )
    assert read_toml(page.RESULTS / "first.toml")["output"] == f"details in {work}\n"


@pytest.mark.parametrize("change", ["commit", "cpu"])
def test_the_page_never_mixes_commits_or_cpus(change, root, monkeypatch):
    assert main(["series", "second"]) == 2
    if change == "commit":
        (root / "code").write_text("changed")
        commit()
    else:
        monkeypatch.setattr(series, "cpu_model", lambda: "6502")

    assert main(["series", "first"]) == 2
    assert page.PAGE.read_text() == OLD_PAGE

    assert main(["series"]) == 0
    assert started(root) == ["second", "first", "second"]


@pytest.mark.parametrize("file", ["code", "untracked", "benches/script.py"])
def test_a_dirty_tree_is_not_measured(file, root):
    (root / file).write_text("changed")
    assert (main(["series"]), started(root)) == (2, [])


def test_code_that_changes_during_a_part_has_no_result(root):
    (root / "target/first.edits").touch()
    assert (main(["series"]), started(root)) == (2, ["first"])
    assert list(page.RESULTS.iterdir()) == []


def test_a_part_must_print_what_the_page_shows(root):
    (root / "target/first.is_terse").touch()
    assert main(["series"]) == 2
    assert not (page.RESULTS / "first.toml").exists()


def test_parts_can_run_at_once(root):
    (root / "target/first.waits").touch()
    assert main(["series", "--jobs=2"]) == 0


def test_a_smoke_run_changes_nothing_in_the_repository(root, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(root / "target"))
    (root / "code").write_text("changed")

    assert main(["series", "--smoke", "first"]) == 0
    assert series.git("status", "--porcelain") == "M code"

    (work,) = root.glob("target/modelfuzz-smoke-*")
    arguments = f"briefly --results={work}/first/journal.jsonl --plot={work}/first.svg"
    assert f"new first {arguments}" in (work / "benchmarks.md").read_text()
