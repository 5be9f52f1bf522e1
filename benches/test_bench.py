"""Runs the benchmark with shell scripts in place of the target binaries."""

import re
import sys
from pathlib import Path

import pytest
from bench import main
from benchmark import (
    bugs,
    build_time,
    canaries,
    changes,
    check,
    corpus,
    depth,
    experiment,
    find,
    go_changes,
    project,
    rivals,
    signatures,
    state_matching,
)
from benchmark.binaries import Program, has_versions
from benchmark.bugs import Bug
from benchmark.project import ROOT, Error
from benchmark.speedup import interval, speedup
from benchmark.trial import Result, run_trial

WANTED = "echo failure: wanted >&2; exit 77"
PASSED = "No error has been found."


def write_script(path: Path, script: str) -> Path:
    path.write_text(f"#!/bin/bash\n{script}\n")
    path.chmod(0o700)
    return path


@pytest.fixture
def trial(tmp_path):
    def run(script: str, limit: float = 10, choices: tuple = ()) -> Result:
        bug = Bug("bug", "target", ["wanted"], list(choices))
        program = Program(write_script(tmp_path / "target", script), [])
        return run_trial(bug, program, 1, limit, tmp_path / "kept")

    return run


@pytest.mark.parametrize("name", bugs.LISTS)
def test_the_lists_name_existing_files(name):
    for bug in bugs.read(name):
        assert any(bug.signatures) or bug.changes or bug.mutant or bug.canaries, bug.name
        assert (ROOT / f"fuzz/fuzz_targets/{bug.target}.rs").is_file()

        for path in filter(None, [bug.schedule, bug.cluster]):
            assert (ROOT / path).is_file(), bug.name
        assert bug.schedule is None or bug.has_choices(ROOT / bug.schedule), bug.name

        # Other targets would run the version with the bug in place of the fixed version.
        assert bug.fixed is None or bug.cluster or has_versions(bug.target), bug.name


def test_a_trial_continues_with_its_corpus_after_another_failure(trial):
    # The last argument is the corpus. The second process executes its file again.
    result = trial(
        f"""
        echo "stat::number_of_executed_units: 10" >&2
        if [ -e "${{*: -1}}/seen" ] && [ "$1" != -seed=1 ]; then {WANTED}; fi
        touch "${{*: -1}}/seen"
        echo "failure: other" >&2
        exit 77
        """
    )
    assert (result.is_found, result.executions, result.others) == (True, 19, {"other": 1})


def test_only_a_mature_trial_starts_with_a_corpus(tmp_path):
    script = f'grep -qx heal "${{@: -1}}"/* || exit 2; {WANTED}'
    program = Program(write_script(tmp_path / "target", script), [])

    assert run_trial(Bug("bug", "target", is_mature=True), program, 1, 10, tmp_path).is_found
    with pytest.raises(Error, match="exit code 2"):
        run_trial(Bug("bug", "target"), program, 1, 10, tmp_path)


def test_a_failure_needs_the_choices_of_the_bug(trial):
    script = f"""
        if [ "$1" = minimize ]; then cp "$2" "${{3#--out=}}.txt"; exit; fi
        [ "$1" = -seed=1 ] && choice="# crash n1" || choice="crash n1"
        echo "$choice" >"${{5#-artifact_prefix=}}crash-1"
        {WANTED}
        """
    result = trial(script, choices=["crash"])
    assert (result.is_found, result.others) == (True, {"wanted": 1})


@pytest.mark.parametrize(("options", "variables"), [(["--inject=x"], ()), ([], ("MUTANT=1",))])
def test_a_failure_of_the_original_system_is_not_a_find(options, variables, tmp_path):
    # Only the first seed's input fails without the bug.
    script = f"""
        if [ "$1" = replay ]; then
            [ "$3$MUTANT$(cat "$2")" = -seed=1 ] || exit 0
            echo failure: wanted; exit 1
        fi
        echo "$1" >"${{5#-artifact_prefix=}}crash-1"
        {WANTED}
        """
    program = Program(write_script(tmp_path / "target", script), options, variables)

    result = run_trial(Bug("bug", "target", [""]), program, 1, 10, tmp_path / "kept")
    assert (result.is_found, result.others) == (True, {"wanted": 1})


def test_waiting_costs_no_cpu_time(trial):
    assert trial(f"sleep 0.5; {WANTED}", limit=0.2).is_found


def test_the_cpu_time_includes_orphans(trial):
    orphan = f"({sys.executable} -c 'import time\nwhile time.process_time() < 0.3: pass' &)"
    result = trial(f"{orphan}; {WANTED}")
    assert result.is_found and result.cpu_seconds >= 0.3

    result = trial(f"{orphan}; exec sleep 60", limit=0.2)
    assert (result.is_found, result.cpu_seconds) == (False, 0.2)


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("echo no such option >&2; exit 2", "(?s)exit code 2.*no such option"),
        ("echo failure: wanted >&2; exit 4", "exit code 4"),
        ("exit 0", "exit code 0"),
    ],
)
def test_an_error_is_no_result(trial, script, message):
    with pytest.raises(Error, match=message):
        trial(script)


def test_find_counts_the_limit_for_a_trial_without_a_find(tmp_path, capsys):
    script = """
        case "$*" in *-seed=*--coverage=none) while :; do :; done ;; esac
        printf 'failure: invariant: ReadsAreFresh\\nstat::number_of_executed_units: 7\\n' >&2
        exit 77
        """
    write_script(tmp_path / "raft_rs", script)

    options = [f"--binaries={tmp_path}", "--trials=2", "--limit=0.2", "--compare=--coverage=none"]
    assert main(["find", "hard", "B4", *options]) == 0

    output = capsys.readouterr().out
    assert "| `B4` (raft_rs 0.7.0) | 2 of 2 | 0.0 | 0 of 2 | none in 0.4 |" in output
    assert "Speedup over `--coverage=none`: " in output


def test_find_compares_with_the_binaries_that_another_commit_builds(tmp_path, monkeypatch, capsys):
    scripts = tmp_path / "benches/benchmark"
    scripts.mkdir(parents=True)
    (scripts / "bugs.py").write_text("Bug = dict")
    (scripts / "binaries.py").write_text(
        "import os, shutil\n"
        "def prepare(bug, _):\n"
        "    shutil.copytree('old', os.environ['BENCH_DIRECTORY'])\n"
    )
    (tmp_path / "benches/old").mkdir()
    write_script(tmp_path / "benches/old/raft_rs", "[[ $* != *-seed=* ]] || while :; do :; done")

    git = ["git", "-c", "user.name=a", "-c", "user.email=a@example.com"]
    for words in [["init"], ["add", "."], ["commit", "--message=old"], ["rm", "-r", "benches"]]:
        project.run([*git, *words], cwd=tmp_path)

    monkeypatch.setattr(rivals, "ROOT", tmp_path)
    monkeypatch.setattr(rivals, "DIRECTORY", tmp_path / "binaries")
    write_script(tmp_path / "raft_rs", "echo failure: ReadsAreFresh >&2; exit 77")

    options = [f"--binaries={tmp_path}", "--trials=1", "--limit=0.2", "--against=HEAD"]
    assert main(["find", "hard", "B4", *options]) == 0
    output = capsys.readouterr().out
    assert "| 1 of 1 | 0.0 | 0 of 1 | none in 0.2 |" in output
    assert "Speedup over `HEAD`: " in output


def test_find_reuses_only_identical_trials(tmp_path, capsys):
    command = ["find", "hard", "B4", f"--binaries={tmp_path}", f"--results={tmp_path}/trials"]
    write_script(tmp_path / "raft_rs", "echo failure: ReadsAreFresh >&2; exit 77")
    assert main([*command, "--trials=2"]) == 0

    write_script(tmp_path / "raft_rs", "exit 2")
    assert main([*command, "--trials=1"]) == 0
    assert "| 1 of 1 |" in capsys.readouterr().out

    for change in ["--trials=3", "--limit=5", "--compare=--coverage=none"]:
        assert main([*command, "--trials=1", change]) == 2


def test_a_planted_bug_is_found_only_if_every_search_finds_it():
    output = "10 executions conform in 1.5s\nundecided in 2 of 10\n"
    output += "a: found in execution 1\nb: found in execution 1\nb: not found"

    cells = state_matching.summarise("paxos", output, 10)
    assert cells == ["150.0", "1 of 2", "2 executions are undecided"]


def test_events_and_state_matching_are_compared_as_rates():
    output = (
        "events: 100 executions in 250.0ms of CPU time\nstate: 100 executions in 2.0s of CPU time"
    )
    text = state_matching.describe_micro_raft(output, 100)
    assert "400 executions per CPU-second with events, and 50 with state" in text


def test_find_selects_each_mutant(tmp_path, capsys):
    bug = bugs.read("mutants")[0]
    script = f'[ "$MODELFUZZ_MUTANT" = {bug.mutant} ] || exit 2; {WANTED}'
    write_script(tmp_path / f"{bug.target}_mutants", script)

    assert main(["find", "mutants", bug.name, f"--binaries={tmp_path}", "--trials=1"]) == 0
    assert "| 1 of 1 |" in capsys.readouterr().out


@pytest.mark.parametrize(("after", "percent", "code"), [(10, "10.0%", 0), (8, "20.0%", 1)])
def test_only_admissions_after_the_warm_up_count(after, percent, code, tmp_path, capsys):
    lines = "#2\\tINITED ft: 1\\n#9\\tNEW    ft: 2\\n#12\\tREDUCE ft: 2\\n#16\\tpulse  ft: 2\\n"
    write_script(tmp_path / "micro_raft", f"printf '{lines}Done {after + 10} runs' >&2")

    options = [f"--binaries={tmp_path}", f"--after={after}", "--runs=10"]
    assert main(["admissions", "micro_raft", *options]) == code
    assert f"| `micro_raft` | {percent} |" in capsys.readouterr().out


def test_a_run_that_ends_early_has_no_admission_rate(tmp_path, capsys):
    write_script(tmp_path / "chitchat", "exit 77")

    assert main(["admissions", "chitchat", f"--binaries={tmp_path}"]) == 2
    assert "ended before" in capsys.readouterr().err


def test_the_experiment_compares_trials_at_the_cpu_time_of_the_shortest():
    random, guided = experiment.SETTINGS[1].contenders
    fast = experiment.parse("sample 10 1.0 100 0\nsample 20 2.0 200 0")
    slow = experiment.parse("sample 10 4.0 200 0\nsample 20 8.0 600 0")

    cells = experiment.summarise({random: [fast], guided: [slow]})
    assert cells == {random: "200 states", guided: "3.00 (0.50)"}


@pytest.mark.parametrize(
    ("script", "affected", "fixed"),
    [
        ("echo failure: HandleAcceptSync needs x; exit 1", 0, 1),
        ("echo failure: another signature; exit 1", 1, 0),
        ("exit 0", 1, 0),
        ("exit 2", 2, 2),
    ],
)
def test_only_the_affected_version_may_show_a_bug(script, affected, fixed, tmp_path):
    arguments = ["replay", "known", "B8", f"--binaries={tmp_path}"]

    write_script(tmp_path / "omnipaxos_0_2_4", script)
    assert main([*arguments, "--fixed"]) == fixed

    (tmp_path / "omnipaxos_0_2_4").rename(tmp_path / "omnipaxos_0_2_3")
    assert main(arguments) == affected


@pytest.mark.parametrize(
    ("names", "message"),
    [
        (["B0"], "unknown name 'B0'"),
        (["B10"], "none of these bugs has a schedule"),
        (["B3", "--fixed"], "none of these bugs has a fixed version"),
    ],
)
def test_a_replay_that_checks_nothing_is_an_error(names, message, capsys):
    assert main(["replay", "known", *names]) == 2
    assert message in capsys.readouterr().err


def test_the_time_of_a_build_needs_a_clean_clone_and_the_right_exit_code(monkeypatch):
    monkeypatch.setenv("CARGO_TARGET_DIR", "/elsewhere")
    commit = project.run(["git", "rev-parse", "HEAD"])
    command = 'test -e Cargo.toml; test ! -e target; test -z "$CARGO_TARGET_DIR"; exit 77'

    assert build_time.measure(commit, command, 77)[0] == "0.0"
    with pytest.raises(Error, match="exit code 77"):
        build_time.measure(commit, command, 0)


@pytest.mark.parametrize(
    ("tlc", "code", "text"),
    [
        (
            f"{PASSED}\n9000 states generated, 1288 distinct states found, 0 states left",
            0,
            "| 1,288 |",
        ),
        (
            f"{PASSED}\n9000 states generated, 1287 distinct states found, 0 states left",
            2,
            "but 1287",
        ),
        (
            "Error\n9000 states generated, 1288 distinct states found, 0 states left",
            2,
            "not finish",
        ),
    ],
)
def test_both_checkers_must_finish_with_the_same_states(
    tlc, code, text, tmp_path, monkeypatch, capsys
):
    (tmp_path / "transaction_commit").mkdir()
    write_script(tmp_path / "java", f"echo 'TLC2 Version 2.15\n{tlc}'")
    write_script(tmp_path / "modelfuzz", """echo '{"distinct": 1288}' >"${6#--out=}" """)

    monkeypatch.setattr(check, "examples", lambda: tmp_path)
    monkeypatch.setenv("TLA2TOOLS_JAR", str(tmp_path / "java"))
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")

    assert main(["check", "TwoPhase", f"--binaries={tmp_path}"]) == code
    assert text in "".join(capsys.readouterr())


def trials(*seconds: float) -> list[Result]:
    """Returns trials with a 60-second limit. Those that reach it count as misses."""
    return [Result(time < 60, time) for time in seconds]


def test_trials_without_a_find_count_as_time():
    pairs = [(trials(10, 10), trials(20, 60))]
    assert (speedup(pairs), *interval([pairs])) == pytest.approx((8, 2, 12))


def test_canaries_of_the_same_trials_do_not_narrow_the_interval():
    pair = (trials(10, 10), trials(20, 60))
    assert interval([[pair] * 20]) == pytest.approx((2, 12))
    assert interval([[pair]] * 20)[0] > 4


def test_hard_bugs_are_selected_by_both_searches(capsys):
    pairs = [(trials(10), trials(40)), (trials(40), trials(10)), (trials(1), trials(20))]
    find.print_comparison("other", [[pair] for pair in pairs])

    output = capsys.readouterr().out
    assert "the 2 that take one of the searches more than 30 CPU-seconds: 1.00" in output


def test_a_corpus_exposes_a_bug_only_by_failing_in_time(tmp_path, monkeypatch):
    monkeypatch.setattr(corpus, "REPLAY_SECONDS", 1)

    def exposes(script):
        write_script(tmp_path / "target", script)
        return corpus.exposes(Program(tmp_path / "target", []), "corpus")

    assert [exposes(it) for it in ("exit 1", "exit 0", "exit 5")] == [True, False, False]
    assert not exposes("while :; do :; done")
    with pytest.raises(Error, match="exit code 2"):
        exposes("exit 2")


def test_corpora_are_compared_with_the_longer_random_search(capsys):
    row = {"Corpus": [True], corpus.RANDOM_EARLY: [False, False], corpus.RANDOM: [True, False]}
    corpus.print_results({"a": row, "b": row}, 180)

    output = capsys.readouterr().out
    assert "| 2 | 2.0 | 0.0 | 1.0 |" in output
    assert "+1.0 bugs (95% interval: +1.0 to +1.0)" in output


def test_one_trial_times_each_canary(tmp_path, capsys):
    script = """
        [ "$1" = -runs=0 ] && exit
        echo "canary: stale_vote" >&2
        while :; do :; done
        """
    write_script(tmp_path / "raft_rs_canaries", script)
    options = [f"--binaries={tmp_path}", "--trials=1", "--limit=0.3"]

    assert main(["find", "search", "tuning-canaries", *options]) == 0
    table = capsys.readouterr().out
    assert "| `stale_vote` (canary) | 1 of 1 |" in table
    assert "| `pre_vote_could_elect` (canary) | 0 of 1 | none in 0.3 |" in table
    assert "1 trials of 0.3 CPU-seconds for 44 canaries" in table


def test_the_canaries_fit_the_adapter_and_are_all_listed():
    files = canaries.changed_adapter(project.ROOT / "targets/libraries/raft_rs/src")
    scenarios = set(re.findall(r'canary!\(\s*"(\w+)"', "".join(files.values())))
    historical = {bug.name for bug in bugs.read("known") if bug.changes}

    listed = [name for bug in bugs.read("search") for name in bug.canaries]
    assert sorted(set(listed) - historical) == sorted(scenarios)
    assert len(listed) == len(set(listed))


@pytest.mark.parametrize(
    ("replay", "code", "text"),
    [
        ("exit 0", 0, "| 5 | 7 (2) |\n| `last_task` | 10 | none |\n| `last_task` | 20 |  |"),
        ("exit 1", 2, "--depth=5` ended with exit code 1"),
    ],
)
def test_a_depth_series_counts_only_its_bug(replay, code, text, tmp_path, monkeypatch, capsys):
    script = f"""
        [ -d "$1" ] || {replay}
        touch "${{4#-artifact_prefix=}}crash-1"
        case "$MODELFUZZ_OPTIONS" in --depth=5*) echo "failure: lost"; count=7 ;; esac
        echo "stat::number_of_executed_units: ${{count:-3000}}"
        """
    monkeypatch.setattr(depth, "build", lambda _: write_script(tmp_path / "target", script))

    assert main(["depth", "last_task", "--searches=random", "--trials=2"]) == code
    assert text in "".join(capsys.readouterr())


def test_a_depth_counts_only_if_most_trials_find_it(capsys):
    family = depth.Family("f", "bug", [1, 2, 3, 4], "steps")
    finds = {"random": [2], "edges": [4, 3, 2, 1], "model": [4, 2, 3, 0]}
    cells = {name: dict(enumerate(map(depth.Cell, row), 1)) for name, row in finds.items()}

    depth.print_summary([(family, cells)], depth.SEARCHES, 4, 100)
    assert "| `f` | 4 | none | 2 | 3 |" in capsys.readouterr().out


def test_a_bug_without_any_find_is_a_tie():
    pairs = [(trials(1), trials(9)), (trials(60), trials(60, 60))]
    assert speedup(pairs) == pytest.approx(3)


def test_each_stored_server_failure_is_replayed():
    listed = {bug.schedule for name in bugs.LISTS for bug in bugs.read(name)}
    for target, entries in project.read_toml(signatures.LIST).items():
        listed |= {f"targets/servers/{target}/findings/{name}.txt" for name in entries}

    for file in project.ROOT.glob("targets/servers/*/findings/*.txt"):
        # .ci/steps/redisraft replays its own.
        if "redisraft_server" not in file.parts:
            assert str(file.relative_to(project.ROOT)) in listed


def changed(name: str, after: str, old: str, new: str) -> Bug:
    change = {"file": "lib.rs", "after": after, "replace": old, "with": new}
    return Bug(name, "target", changes=[change])


def test_one_copy_has_the_changes_of_all_bugs(tmp_path):
    (tmp_path / "lib.rs").write_text("fn one() { x } fn two() { x }")
    both = [changed("b", "fn two", "x", "$0 || BUG(y)"), changed("a", "fn one", "x", "BUG(z)")]

    files = changes.apply(both, tmp_path, {"BUG(": "is({name}, "})
    assert files == {tmp_path / "lib.rs": "fn one() { is(a, z) } fn two() { x || is(b, y) }"}


def test_a_changed_go_file_imports_the_switches(tmp_path):
    (tmp_path / "a.go").write_text("// The package a.\npackage a\n\nfunc one() { x }\n")
    change = {"file": "a.go", "after": "func one", "replace": "x", "with": "BUG($0)"}

    files = go_changes.changed_files([Bug("b", "target", changes=[change])], tmp_path, "m")
    assert files[Path("a.go")] == (
        '// The package a.\npackage a; import "m/knownbug"\n\nfunc one() { knownbug.Acts("b", x) }\n'
    )


@pytest.mark.parametrize(
    ("places", "message"),
    [
        ([("fn", "x")], "contains `fn` 2 times"),
        ([("fn two", "one")], "has no `one` after `fn two`"),
        ([("fn two", "x"), ("fn two", "{ x }")], "overlaps another"),
    ],
)
def test_a_change_must_have_exactly_one_place(places, message, tmp_path):
    (tmp_path / "lib.rs").write_text("fn one() { x } fn two() { x }")
    with pytest.raises(Error, match=message):
        changes.apply([changed("a", *place, "y") for place in places], tmp_path, {})


@pytest.mark.parametrize(
    ("script", "code"),
    [
        ('[ -z "$MODELFUZZ_BUG" ] || echo failure: wanted', 0),
        ("echo failure: wanted", 1),
        ("exit 0", 1),
    ],
)
def test_a_schedule_must_fail_only_with_its_change(script, code, tmp_path):
    write_script(tmp_path / "raft_rs_bugs", script)
    assert main(["replay", "known", "joint_left_twice", f"--binaries={tmp_path}"]) == code


def test_the_three_moments_of_a_bug_are_reported(tmp_path, capsys):
    script = f"""
        case "$*" in *-seed=*--no-model*) while :; do :; done ;; -runs=0*) exit ;; esac
        echo "{changes.FAULTY_BRANCH}" >&2
        echo "failure: conformance: Vote needs x" >&2
        exit 77
        """
    write_script(tmp_path / "raft_rs_bugs", script)

    options = [f"--binaries={tmp_path}", "--trials=1", "--limit=0.2"]
    assert main(["historical", "joint_left_twice", *options]) == 0

    output = capsys.readouterr().out
    assert "| 0.0 | conformance | 1 of 1 | 0.0 | 0 of 1 | none in 0.2 |" in output
    assert "| **1 of 1** |  | **0 of 1** |" in output


def test_historical_bugs_are_counted_named_and_minimised_once(tmp_path, monkeypatch, capsys):
    # The spec finds one bug with the seeds 1 and 3, and the other only with 3. Symptoms do the reverse.
    script = """
        case "$MODELFUZZ_BUG $*" in
            *-runs=0*) exit ;;
            *" replay "*) exit ;;
            *--work-percent=10*) echo "minimised from 90 to 40 choices"; exit ;;
            *" minimize "*) echo "minimised from 90 to $(cat "$2") choices" | tee -a "$0.log"; exit ;;
            *-seed=3*) ;;
            joint*--no-model* | *-seed=2*) while :; do :; done ;;
            joint* | *--no-model*) ;;
            *) while :; do :; done ;;
        esac
        echo "${1#-seed=}" >"${5#-artifact_prefix=}crash-${1#-seed=}"
        echo "failure: wanted" >&2; exit 77
        """
    write_script(tmp_path / "raft_rs_bugs", script)
    monkeypatch.setattr(find, "FAILURES", tmp_path / "failures")

    command = ["historical", "joint_left_twice", "two_snapshots_in_one_sync", "--limit=0.2"]
    command += [f"--binaries={tmp_path}", f"--results={tmp_path}/trials"]
    assert main(command) == 0
    output = capsys.readouterr().out

    assert "| `raft_rs` | 2 | 1 | 1 |" in output
    assert "\n- `raft_rs`: `two_snapshots_in_one_sync` (found with symptoms alone)\n" in output
    assert "| 3 finds |" in output
    assert "| choices with a tenth of the budget | 40.0 | 40 |" in output
    assert "| choices after minimising | 2.3 | 3 |" in output

    assert (main(command), capsys.readouterr().out) == (0, output)
    assert len((tmp_path / "raft_rs_bugs.log").read_text().splitlines()) == 3


@pytest.mark.parametrize(("first_wrong_step", "is_found"), [("wanted", True), ("other", False)])
def test_the_spec_attributes_a_symptom_to_a_published_bug(first_wrong_step, is_found, tmp_path):
    script = f"""
        if [ "$1" = replay ]; then echo failure: {first_wrong_step}; exit 1; fi
        [ "$1" = -seed=1 ] || while :; do :; done
        touch "${{5#-artifact_prefix=}}crash-1"
        echo failure: lost write >&2; exit 77
        """
    binary = write_script(tmp_path / "target", script)
    program = Program(binary, ["--no-model"], with_spec=Program(binary, []))

    result = run_trial(Bug("bug", "target", ["wanted"]), program, 1, 0.3, tmp_path / "kept")
    assert result.is_found == is_found
