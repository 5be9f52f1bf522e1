"""Checks the benchmarks page, and runs a series of fake measurements."""

import re
import shlex

import pytest
from bench import main, parse
from benchmark import bugs, page, series

PLAN = """
first = { command = "sh measure first", cpu_minutes = 1, journal = "trials" }
second = { command = "sh measure second", cpu_minutes = 1 }
"""

MEASURE = """
echo "$1" >>log
[ ! -e "$1.fails" ] || exit 2
[ ! -e "$1.edits" ] || echo >>code
echo "new $*"
"""


def test_the_page_is_up_to_date():
    assert page.PAGE.read_text(encoding="utf-8") == page.updated(), "run `benches/bench.py page`"


def test_the_page_has_all_results_and_no_other_tables():
    text = page.PAGE.read_text(encoding="utf-8")
    names = {path.stem for path in page.RESULTS.iterdir()}

    assert set(page.BLOCK.findall(text)) == names >= set(series.read_plan())
    assert not re.search(r"^\|", page.BLOCK.sub("", text), re.MULTILINE)


def test_the_planned_commands_are_valid():
    for part in series.read_plan().values():
        args = parse(shlex.split(part.command)[1:])
        assert hasattr(args, "results") == bool(part.journal), part.name
        assert args.command != "find" or bugs.select(args)


def commit() -> str:
    series.git("add", "benches", "code", "page.md")
    series.git("-c", "user.name=a", "-c", "user.email=a@b", "commit", "--no-gpg-sign", "-m", "a")
    return series.git("rev-parse", "HEAD")[:8]


@pytest.fixture
def root(tmp_path, monkeypatch):
    monkeypatch.setattr(series, "ROOT", tmp_path)
    monkeypatch.setattr(page, "PAGE", tmp_path / "page.md")
    monkeypatch.setattr(page, "RESULTS", tmp_path / "benches/results")

    page.RESULTS.mkdir(parents=True)
    page.PAGE.write_text("<!-- result first --><!-- end -->")
    (page.RESULTS / "first.toml").write_text("commit = 'none'\noutput = 'old'")
    (tmp_path / series.PLAN).write_text(PLAN)
    (tmp_path / "measure").write_text(MEASURE)
    (tmp_path / "code").touch()

    series.git("init")
    return tmp_path


def test_a_series_resumes_until_the_code_changes(root):
    measured = commit()
    (root / "first.fails").touch()
    assert main(["series"]) == 2
    assert "old" in page.PAGE.read_text()

    commit()
    (root / "first.fails").unlink()
    assert main(["series"]) == 0
    assert f"new first --results={root}/target/series/{measured}/trials" in page.PAGE.read_text()
    assert f"Commit {measured}: `sh measure first`" in page.PAGE.read_text()

    (root / "code").write_text("changed")
    commit()
    assert main(["series", "second"]) == 0
    assert (root / "log").read_text().split() == ["first", "second", "first", "second"]


def test_uncommitted_code_has_no_result(root):
    commit()
    (root / "first.edits").touch()

    assert main(["series"]) == 2
    assert "old" in page.PAGE.read_text()
    assert (root / "log").read_text().split() == ["first"]
