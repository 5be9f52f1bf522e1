"""Tests `bench.py mutants`, with a small program or a shell script in place of a real target."""

import hashlib
import json
import os
from dataclasses import astuple
from pathlib import Path

import pytest
from bench import main
from benchmark import project
from benchmark.cargo import Project
from benchmark.mutants import SUITES, report
from benchmark.mutants.fuzz import Fuzzer, Limits, Outcome, Result
from benchmark.mutants.rewrite import rewrite
from benchmark.mutants.series import Series
from benchmark.project import ROOT, Error
from test_bench import write_script

# The library has the properties that make a copy difficult: it inherits from a workspace, includes
# a file above its directory, denies warnings, and has no standard library.
PROJECT = {
    "Cargo.toml": """
        workspace = { members = ["counter"], exclude = ["counter/fuzz"], package.edition = "2024" }
        """,
    "README.md": "A counter.",
    "counter/Cargo.toml": 'package = { name = "counter", edition.workspace = true }',
    "counter/src/lib.rs": """
        #![doc = include_str!("../../README.md")]
        #![no_std]
        #![deny(warnings)]
        pub mod state;
        """,
    "counter/src/state.rs": """\
#[derive(Default)]
pub struct Counter { pub value: u8, pub calls: u8, pub name: Name }

#[derive(Default, PartialEq, PartialOrd)]
pub struct Name(pub u8);

impl Counter {
    pub fn add(&mut self, step: u8) {
        self.value += step;
        self.calls = self.calls + 1;
    }

    pub fn keep(&mut self) {
        self.name = Default::default();
        self.calls -= 0;
    }

    pub fn is_before(&self, name: Name) -> bool {
        self.name < name
    }

    pub fn unused(&mut self) { self.value = 0; }

    pub fn needs_its_call(&self) -> u8 { self.stop(); }

    fn stop(&self) -> ! { panic!() }
}
""",
    "counter/fuzz/Cargo.toml": """
        package = { name = "counter-fuzz", edition = "2024" }
        bin = [{ name = "counting", path = "main.rs" }]
        dependencies.counter.path = ".."
        workspace = {}
        """,
    "counter/fuzz/main.rs": """
        use counter::state::{Counter, Name};

        fn main() {
            let mut counter = Counter::default();
            counter.add(2);
            counter.keep();
            if counter.value != 2 || counter.is_before(Name(0)) {
                eprintln!("failure: check: wrong");
                std::process::exit(77);
            }
        }
        """,
}

LISTS = """\
did not compile:
  state.rs:24 needs_its_call: 10

never reached:
  state.rs:22 unused: 9

never changed a value:
  state.rs:13 keep: 4, 5
  state.rs:18 is_before: 7

survived:
  state.rs:8 add: 2, 3

2 of 2 survivors:

mutant 2: skip_assign in add, state.rs:10
        self.calls = self.calls + 1;
        ^^^^^^^^^^^^^^^^^^^^^^^^^^^

mutant 3: drop_one in add, state.rs:10
        self.calls = self.calls + 1;
                     ^^^^^^^^^^^^^^

"""

# libFuzzer starts, and then the executions need too much time.
SLOW = "echo INFO: started >&2; while :; do :; done"


def files_in(directory: Path) -> dict[Path, bytes]:
    paths = [
        path for path in directory.rglob("*") if "target" not in path.relative_to(directory).parts
    ]
    return {path: path.read_bytes() for path in paths if path.is_file()}


@pytest.fixture
def counter(tmp_path, monkeypatch):
    """Creates the project, and enters the directory of its package."""
    for name, text in PROJECT.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)

    monkeypatch.chdir(tmp_path / "counter")
    project.run(["cargo", "generate-lockfile", "--offline"], cwd=tmp_path / "counter/fuzz")
    return tmp_path / "counter"


def test_each_mutant_of_a_project_gets_its_outcome(counter, capsys):
    before = files_in(counter.parent)
    assert main(["mutants", "counting", "--list", "--sample=5"]) == 0

    output = capsys.readouterr().out
    assert output.startswith(LISTS)
    assert "| killed | 3 |\n| - check | 3 |\n| all | 10 |" in output
    assert files_in(counter.parent) == before

    # The ordinary build has no mutants.
    environment = os.environ | {"MODELFUZZ_MUTANT": "1"}
    project.run(["cargo", "run", "--release"], cwd=counter / "fuzz", env=environment)


def test_a_series_continues_only_with_the_same_code(counter, capsys):
    source = counter / "src/state.rs"
    source.write_text(source.read_text().replace("self.stop();", "self.stop()"))

    command = ["mutants", "counting", "--only=1-2,9", "--results=results"]
    assert (main(command), main(command)) == (0, 0)
    output = capsys.readouterr()
    assert "running 2 mutants" in output.err and "running 0 mutants" in output.err
    assert output.out.count("| all | 3 |") == 2

    source.write_text(source.read_text().replace("+= step", "+= step * 2"))
    assert main(command) == 2
    assert "results has no results of this binary" in capsys.readouterr().err

    assert main(["mutants", "counting"]) == 2
    assert "the unmutated system fails: check: wrong" in capsys.readouterr().err


def test_a_fuzz_package_needs_no_lock_file(counter):
    (counter / "fuzz/Cargo.lock").unlink()
    assert Project.above(counter, "counting").library(None).name == "counter"


def test_a_lock_file_with_only_the_library_is_completed(counter):
    (counter / "fuzz/Cargo.lock").write_text(lock_file_with("counter"))
    assert Project.above(counter, "counting").library(None).name == "counter"


def lock_file_with(package: str) -> str:
    return f'version = 4\n[[package]]\nname = "{package}"\nversion = "0.0.0"\n'


def test_an_outdated_lock_file_is_not_changed(counter, capsys):
    outdated = lock_file_with(project.read_toml(counter / "fuzz/Cargo.toml")["package"]["name"])
    (counter / "fuzz/Cargo.lock").write_text(outdated)

    assert main(["mutants", "counting"]) == 2
    assert "run `cargo update --workspace` in" in capsys.readouterr().err
    assert (counter / "fuzz/Cargo.lock").read_text() == outdated


@pytest.mark.parametrize(
    ("target", "count", "digest"),
    [("raft_rs", 1163, "05e4d24eab42f285"), ("omnipaxos", 511, "fbce5f7da7d6a87e")],
)
def test_published_mutants_keep_their_numbers(target, count, digest):
    suite = project.read_toml(SUITES)[target]
    crate = Project.above(ROOT, target).library(suite["crate"])
    mutants, _ = rewrite(crate, suite["files"], set())

    text = json.dumps([astuple(mutant) for mutant in mutants])
    assert (len(mutants), hashlib.sha256(text.encode()).hexdigest()[:16]) == (count, digest)


@pytest.fixture
def complete(tmp_path):
    """Returns a function that runs a series. The mutants 1 to 3 change a value."""

    def run(cases: str, runs: int = 10, seed: int = 1) -> dict[int, Result]:
        script = f"""
            echo "${{MODELFUZZ_MUTANT:=0}}" >>started
            printf 'changed %s\\n' 1 2 3 >>"$MODELFUZZ_MUTANT_LOG"
            echo reached 4 >>"$MODELFUZZ_MUTANT_LOG"
            case "$MODELFUZZ_MUTANT $*" in {cases} ;; esac
            """
        (tmp_path / "started").write_text("")
        fuzzer = Fuzzer(write_script(tmp_path / "target", script), [], seed, tmp_path)
        series = Series(tmp_path / "results", fuzzer, Limits(runs, 1))
        return series.complete([1, 2, 3, 4, 5], set(), 1)

    return run


def started(directory: Path) -> list[int]:
    return [int(number) for number in (directory / "started").read_text().split()]


@pytest.mark.parametrize(
    ("script", "row"),
    [
        ("echo failure: invariant: Durable >&2; exit 77", "killed | 1 |\n| - invariant"),
        ("echo modelfuzz: SIGSEGV >&2; exit 77", "- stack overflow or invalid address"),
        ("exit 101", "- crash"),
        ("kill -TRAP $$", "- the system terminated the process"),
        ("exit 2", "- rejected with exit code 2"),
        ("exit 70", "- endless loop"),
        ("while :; do :; done", "- endless loop"),
        ("exit 71", "- out of memory"),
        ("exit 5", "verdict unknown | 1 |\n| killed | 0 |\n| all"),
        ("echo failure: x >&2; exit 4", "error | 1 |\n| killed | 0 |\n| all"),
        (SLOW, "survived | 3 |\n| - until the limit of CPU time"),
        # The mutant is not the cause of this failure.
        (': >"$MODELFUZZ_MUTANT_LOG"; exit 77', "error | 1 |\n| killed | 0 |\n| all"),
        # A busy machine has caused this timeout.
        ("[ -e slow ] || { touch slow; exit 70; }", "killed | 0 |\n| all"),
    ],
)
def test_the_end_of_a_run_decides_the_outcome(complete, script, row, capsys):
    report.print_totals(complete(f"1*) {script}"), Result(Outcome.SURVIVED))
    assert f"| {row} | " in capsys.readouterr().out


@pytest.mark.parametrize(("replayed", "outcome"), [("lost", Outcome.ERROR), ("x", Outcome.KILLED)])
def test_a_failure_that_needs_no_mutant_is_not_a_kill(complete, replayed, outcome):
    results = complete(
        f"""
        1*) touch "${{8#-artifact_prefix=}}crash-1"; echo failure: lost >&2; exit 77 ;;
        "0 replay"*) echo failure: {replayed}; exit 1
        """
    )
    assert results[1].outcome == outcome


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("echo failure: lost >&2; exit 77", "fails: lost"),
        ("echo no call succeeded >&2; exit 5", "verdict unknown: no call succeeded"),
        ("echo no such option >&2; exit 2", "exit code 2: no such option"),
        ("exit 4", "error: exit code 4"),
        (SLOW, "more than 1 CPU-seconds for 10 executions"),
        (': >"$MODELFUZZ_MUTANT_LOG"', "reaches no mutant"),
    ],
)
def test_there_is_no_result_unless_the_unmutated_system_passes(complete, script, message, tmp_path):
    with pytest.raises(Error, match=message):
        complete(f"0*) {script}")
    assert started(tmp_path) == [0]


def test_higher_limits_run_only_the_mutants_that_are_not_killed(complete, tmp_path):
    cases = "1*) exit 77 ;; 2*-runs=20*) exit 77"

    assert complete(cases, runs=10)[2].outcome == Outcome.SURVIVED
    assert started(tmp_path) == [0, 1, 2, 3]

    assert complete(cases, runs=20)[2].outcome == Outcome.KILLED
    assert started(tmp_path) == [0, 2, 3]

    # The later kill does not count for the lower limit.
    assert complete(cases, runs=10)[2].outcome == Outcome.SURVIVED
    assert started(tmp_path) == []

    with pytest.raises(Error, match="no results of this binary, these options and this seed"):
        complete(cases, seed=2)


def test_an_interrupted_series_continues(complete, tmp_path):
    cases = "3*) [ -e again ] || { sleep 0.2; touch again; exit 72; }"
    with pytest.raises(Error, match="a signal has stopped a run"):
        complete(cases)
    with (tmp_path / "results").open("a") as file:
        file.write('{"mutant": 3, "lim')

    assert complete(cases)[3].outcome == Outcome.SURVIVED
    assert started(tmp_path) == [3]

    complete(cases)
    assert started(tmp_path) == []
