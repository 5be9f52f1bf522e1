"""Runs the benchmark with a shell script in place of a fuzz binary, and checks its statistics."""

import pytest
from compare.target import PROJECT, output_of

from hard_bugs import binaries, cli, report, results, table
from hard_bugs.results import Record
from hard_bugs.speedup import speedup

# The script finds B4 at once, except with the seed 2.
FUZZER = """#!/bin/sh
case "$*" in
replay*) echo "failure: invariant: ${REPLAYED:-ReadsAreFresh}" ;;
*-seed=2*) while :; do :; done ;;
*) printf 'failure: invariant: ReadsAreFresh\\nstat::number_of_executed_units: 7\\n' >&2 ;;
esac
exit 1
"""


@pytest.fixture
def search(tmp_path):
    binary = tmp_path / "raft_rs_0_7_0"
    binary.write_text(FUZZER)
    binary.chmod(0o755)
    (tmp_path / "commit").write_text("abc\n")

    common = ["B4", f"--binaries={tmp_path}", f"--results={tmp_path}/trials.jsonl", "--limit=0.2"]
    return lambda *arguments: cli.main([*common, *arguments])


def trials(*seconds: float, contender: str = "default", bug: str = "B4") -> list[Record]:
    """Returns trials with a limit of 60 seconds. A trial of this length has no find."""
    return [
        Record(contender, bug, seed, time, 60, 100, "bug" if time < 60 else None, {}, "abc", [])
        for seed, time in enumerate(seconds)
    ]


def compare(subject: list[float], other: list[float]) -> str:
    return report.bounded(speedup([(report.times(trials(*subject)), report.times(trials(*other)))]))


def test_the_table_is_complete():
    for half in table.HALVES:
        assert len(table.read_bugs([half])) >= 8

    for bug in table.read_bugs([]):
        assert (PROJECT / bug.schedule).is_file(), bug.name
        assert bug.known_bug() or (PROJECT / f"fuzz/fuzz_targets/{bug.binary}.rs").is_file()


def test_the_patch_of_the_baseline_changes_only_targets():
    (baseline,) = table.read_contenders(["baseline"])

    lines = (PROJECT / baseline.patch).read_text().splitlines()
    files = [line for line in lines if line.startswith("diff --git ")]
    assert files
    assert all(line.startswith("diff --git a/targets/") for line in files)


def test_a_changed_patch_causes_a_new_build(tmp_path, monkeypatch):
    project = tmp_path / "project"
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    output_of([*git, "init", "--quiet", project])
    output_of([*git, "commit", "--quiet", "--allow-empty", "--message=first"], project)
    source = table.Source(output_of([*git, "rev-parse", "HEAD"], project), "bugs.patch")

    # The binary is the file that the patch adds.
    monkeypatch.setattr(binaries, "PROJECT", project)
    monkeypatch.setattr(binaries, "OUTPUT", tmp_path / "output")
    monkeypatch.setattr(binaries, "build_binary", lambda _, code: binaries.check_out(code) / "bug")

    (bug,) = table.read_bugs(["B4"])
    for text in ("first", "second"):
        (project / source.patch).write_text(f"--- /dev/null\n+++ b/bug\n@@ -0,0 +1 @@\n+{text}\n")
        folder = binaries.build([bug], source)

        assert (folder / bug.binary).read_text() == f"{text}\n"
        assert binaries.commit_of(folder) == source.commit


def test_a_contender_without_the_spec_uses_other_checks():
    (contender,) = table.read_contenders(["no-spec"])
    read, panic, vote = table.read_bugs(["B4", "B9", "unsaved_votes"])

    assert contender.options_for(read)[-2:] == ["--no-model", "--oracles=linearizability"]
    assert contender.classes_for(read) == ["linearizability: "]
    assert contender.classes_for(panic) == panic.classes
    assert not contender.can_detect(vote)


def test_a_second_run_adds_only_missing_trials(search, tmp_path, capsys):
    assert search("--contender=default", "--trials=2") == 0
    assert "| B4 | default | 1/2 |" in capsys.readouterr().out
    assert "bugs found" in (tmp_path / "trials.svg").read_text()

    hit, miss = results.read(tmp_path / "trials.jsonl").values()
    assert (hit.executions, hit.commit, miss.found, miss.seconds) == (7, "abc", None, 0.2)

    assert search("--contender=default", "--trials=3", "--no-report") == 0
    assert capsys.readouterr().err.startswith("[1/1] B4, default, seed 3: found")

    # A higher limit repeats only the trial without a find.
    assert search("--contender=default", "--trials=3", "--limit=0.3", "--no-report") == 0
    assert capsys.readouterr().err.startswith("[1/1] B4, default, seed 2: not found in 0.3")


def test_a_contender_cannot_change_its_options(search, capsys):
    assert search("--contender=mine: --choices=1", "--trials=1", "--no-report") == 0
    assert search("--contender=mine: --choices=2", "--trials=1", "--no-report") == 2
    assert "rename the contender" in capsys.readouterr().err


def test_a_binary_without_the_bug_is_an_error(search, monkeypatch, capsys):
    monkeypatch.setenv("REPLAYED", "Another")
    assert search("--contender=default") == 2
    assert "does not show the bug B4" in capsys.readouterr().err


def test_another_file_is_not_changed(search, tmp_path):
    (tmp_path / "trials.jsonl").write_text("mine")
    assert search("--contender=default") == 2
    assert (tmp_path / "trials.jsonl").read_text() == "mine"


def test_trials_without_a_find_count_as_time():
    assert compare([10, 10], [20, 60]) == "8 (2 to 12)"


def test_a_speedup_without_finds_is_a_bound():
    assert compare([6], [60, 60]) == "≥ 20 (20 to 20)"
    assert compare([60], [6]) == "≤ 0.1 (0.1 to 0.1)"
    assert compare([60], [60, 60]) == "~ 1 (1 to 1)"


def test_the_report_has_the_geometric_mean_and_the_worst_bug():
    records = trials(1) + trials(18, contender="baseline")
    records += trials(4, bug="B23") + trials(2, contender="baseline", bug="B23")
    records += trials(1, bug="B9") + trials(50, contender="baseline", bug="B9")

    text = report.tables(records, table.read_bugs([]), "default")
    assert "| baseline | 2 | 3 (3 to 3) | B23: 0.5 (0.5 to 0.5) |" in text


def test_the_plot_adds_the_shares_of_trials_with_a_find():
    by_bug = {"B4": trials(1, 60), "B23": trials(5)}
    assert [report.bugs_found(by_bug, seconds) for seconds in (0.5, 1, 60)] == [0, 0.5, 1.5]


def test_the_plot_has_only_the_halves_with_trials(tmp_path):
    report.plot(trials(1) + trials(2, bug="B7"), table.read_bugs([]), tmp_path / "plot.svg")

    text = (tmp_path / "plot.svg").read_text()
    assert [half for half in table.HALVES if f">{half}<" in text] == ["tuning", "examined"]
