#!/usr/bin/env python3
"""Measures sections of docs/measurements.md again.

    python3 benches/measure.py speed check

Each section records the date, the commit and the number of runs. The page describes the sections.
"""

from __future__ import annotations

import argparse
import datetime
import json
import math
import os
import re
import shlex
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from compare import cpu, known_bugs
from compare.target import PROJECT, RANDOM_SUMMARY

# The binary of each system, and the options that let its executions continue past known bugs.
SYSTEMS = {
    "c_raft": "c_raft --patch-bug=success_echoes_last_index "
    "--ignore-bug=refusal_reads_as_success,old_term_committed,next_index_not_above_match",
    "c_register": "c_register",
    "etcd_raft": "etcd_raft",
    "hashicorp_raft": "hashicorp_raft --ignore-bug=torn_vote,stale_read",
    "micro_raft": "micro_raft",
    "omnipaxos": "omnipaxos",
    "openraft": "openraft --ignore-bug=late_entries",
    "raft_rs": "raft_rs --ignore-bug=next_index_not_above_match",
    "redis": "server --cluster=targets/redis/cluster.toml",
    "redis_raft": "redis_raft --ignore-bug=commit_past_request,next_index_not_above_match",
    "redisraft_server": "server --cluster=targets/redisraft_server/cluster.toml",
    "sentinel": "server --cluster=targets/sentinel/cluster.toml",
    "two_phase_commit": "two_phase_commit",
}

# The systems that users build themselves, and the environment variables that name their folders.
FOLDER_VARIABLES = {"redis_raft": "REDIS_RAFT_DIR", "redisraft_server": "REDIS_RAFT"}

SYSTEMS_WITH_INJECTED_BUGS = "micro_raft two_phase_commit c_register omnipaxos openraft".split()

SPECS = [
    "specs/raft/MCRaft.tla",
    "targets/omnipaxos/MCOmniPaxos.tla",
    "targets/two_phase_commit/MCTwoPhaseCommit.tla",
]

# TLC and `modelfuzz check` both print this line.
STATE_COUNTS = re.compile(r"^(\d+) states generated, (\d+) distinct states found, 0 states", re.M)


class MeasurementError(Exception):
    """A measurement has no valid result. Its section stays unchanged."""


@dataclass
class Run:
    """The standard output of a command, and the CPU time of all its processes."""

    output: str
    cpu_seconds: float


def run(command: list, codes=(0,), cwd: Path = PROJECT, env: dict | None = None) -> Run:
    """Runs a command that must end with one of the exit codes."""
    words = [str(word) for word in command]
    before = cpu.seconds_of_children()
    done = subprocess.run(
        words, cwd=cwd, env=env, stdout=subprocess.PIPE, text=True, errors="replace", check=False
    )

    if done.returncode not in codes:
        raise MeasurementError(
            f"`{shlex.join(words)}` ended with exit code {done.returncode}:\n{done.stdout[-4000:]}"
        )
    return Run(done.stdout, cpu.seconds_of_children() - before)


def table(columns: list[str], rows: list[list[str]]) -> str:
    """Returns a table in Markdown."""
    if not rows:
        raise MeasurementError("nothing was measured: check the names after --only")

    lines = []
    for row in [columns, ["---"] * len(columns), *rows]:
        cells = [cell.replace("|", "\\|") for cell in row]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def median_and_range(values: list[float], digits: int = 0) -> str:
    """Returns a cell such as `12 (10 to 15)`."""
    text = f"{statistics.median(values):,.{digits}f}"
    if len(values) > 1:
        text += f" ({min(values):,.{digits}f} to {max(values):,.{digits}f})"
    return text


def commit() -> str:
    return run(["git", "rev-parse", "--short", "HEAD"]).output.strip()


@cache
def build(*arguments: str) -> Path:
    """Builds optimised binaries and returns their folder."""
    run(["cargo", "build", "--release", "--locked", *arguments])
    metadata = run(["cargo", "metadata", "--no-deps", "--format-version=1"]).output
    return Path(json.loads(metadata)["target_directory"]) / "release"


def random_commands(args: argparse.Namespace, systems) -> dict[str, list]:
    """Builds the selected systems, and returns the command `random` of each system."""
    selected = {}
    for name in systems:
        if args.only and name not in args.only:
            continue
        if name in FOLDER_VARIABLES and FOLDER_VARIABLES[name] not in os.environ:
            print(f"note: set {FOLDER_VARIABLES[name]} to measure {name}", file=sys.stderr)
            continue
        selected[name] = SYSTEMS[name].split()

    features = ",".join(words[0] for words in selected.values())
    folder = args.binaries or build(
        "--package=modelfuzz-fuzz", "--no-default-features", f"--features={features}"
    )
    return {name: [folder / words[0], "random", *words[1:]] for name, words in selected.items()}


def run_random(command: list, executions: int, seed: int = 1) -> Run:
    """Runs random schedules, and checks that all of them ran."""
    before = cpu.seconds_of_children()
    with cpu.counting_orphans():
        result = run([*command, f"--runs={executions}", f"--seed={seed}"], codes=(0, 1))
    result.cpu_seconds = cpu.seconds_of_children() - before

    if count_executions(result) != executions:
        raise MeasurementError(f"{command[0]} ended early:\n{result.output[-4000:]}")
    return result


def count_executions(result: Run) -> int:
    """Reads the number of executions from the last line of `random`."""
    summary = RANDOM_SUMMARY.match(result.output.rstrip().rpartition("\n")[2])
    if not summary:
        raise MeasurementError(f"`random` printed no summary:\n{result.output[-4000:]}")
    return int(summary[1])


def execution_rates(command: list, runs: int) -> list[float]:
    """Returns the executions per CPU-second of several runs, without the time of the start."""
    start = run_random(command, 1).cpu_seconds

    # The time of the start varies, so a run must be clearly longer than the start.
    seconds = max(1.0, 2 * start)
    executions = 4
    while (spent := run_random(command, 1 + executions).cpu_seconds - start) < seconds / 5:
        executions *= 4
    executions = math.ceil(executions * seconds / spent)

    rates = []
    for seed in range(1, runs + 1):
        spent = run_random(command, 1 + executions, seed).cpu_seconds - start
        if spent <= 0:
            raise MeasurementError(f"the times of {command[0]} vary too much: stop other programs")
        rates.append(executions / spent)
    return rates


def measure_speed(args: argparse.Namespace, runs: int) -> str:
    rows = []
    for name, command in random_commands(args, SYSTEMS).items():
        print(f"measuring {name}", file=sys.stderr)
        # The first start of a Go program compiles the program and fills a cache.
        run_random(command, 1)

        checked = execution_rates([*command, "--choices=60"], runs)
        unchecked = execution_rates([*command, "--choices=60", "--no-model"], runs)
        factor = statistics.median(unchecked) / statistics.median(checked)
        rows.append(
            [f"`{name}`", median_and_range(checked), median_and_range(unchecked), f"{factor:.1f}"]
        )

    return table(["system", "with the model", "without the model", "factor"], rows)


def run_tlc(spec: Path) -> Run:
    jar = Path(os.environ.get("TLA2TOOLS_JAR", PROJECT / "target/tools/tla2tools.jar")).resolve()
    with tempfile.TemporaryDirectory() as folder:
        # With one worker, the serial garbage collector needs the least CPU time.
        java = ["java", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={folder}", "-cp", jar]
        return run(
            [*java, "tlc2.TLC", "-workers", 1, "-metadir", folder, spec.name], cwd=spec.parent
        )


def distinct_states(spec: Path, results: list[Run]) -> int:
    """Returns the number of distinct states. Times are comparable only if all runs agree on it."""
    counts = set()
    for result in results:
        line = STATE_COUNTS.search(result.output)
        if not line:
            raise MeasurementError(f"a search of {spec} is incomplete:\n{result.output[-4000:]}")
        counts.add(int(line[2]))

    if len(counts) != 1:
        raise MeasurementError(f"the numbers of states of {spec} differ: {sorted(counts)}")
    return counts.pop()


def measure_check(args: argparse.Namespace, runs: int) -> str:
    specs = [PROJECT / spec for spec in SPECS]
    if examples := os.environ.get("TLAPLUS_EXAMPLES"):
        specs.append(Path(examples).resolve() / "specifications/braf/BufferedRandomAccessFile.tla")
    modelfuzz = (args.binaries or build("--package=modelfuzz-program")) / "modelfuzz"

    rows = []
    for spec in specs:
        if args.only and spec.stem not in args.only:
            continue

        # The programs take turns, so that a change of the load affects both.
        ours, theirs = [], []
        for _ in range(runs):
            ours.append(run([modelfuzz, "check", "--workers=1", spec]))
            theirs.append(run_tlc(spec))

        our_seconds = [result.cpu_seconds for result in ours]
        their_seconds = [result.cpu_seconds for result in theirs]
        factor = statistics.median(their_seconds) / statistics.median(our_seconds)
        version = re.search(r"TLC2 Version (\S+)", theirs[0].output)[1]
        rows.append(
            [
                f"`{spec.stem}`",
                f"{distinct_states(spec, ours + theirs):,}",
                median_and_range(our_seconds, 2),
                median_and_range(their_seconds, 2),
                f"{factor:.1f}",
                version,
            ]
        )

    return table(["spec", "distinct states", "modelfuzz", "TLC", "factor", "version of TLC"], rows)


def default_environment() -> dict[str, str]:
    """Returns the environment of a user who has not configured cargo."""
    # CI and developers use these variables to change the build and the tests.
    settings = ("CARGO_BUILD", "CARGO_INCREMENTAL", "CARGO_PROFILE", "CARGO_TARGET")
    settings += ("RUSTFLAGS", "RUSTC_WRAPPER", "TLA")
    env = {name: value for name, value in os.environ.items() if not name.startswith(settings)}
    env.pop("CI", None)
    return env


def measure_in_clone(command: str, code: int, runs: int) -> str:
    """Measures a shell command in clean clones of the current commit."""
    env = default_environment()
    minutes, gigabytes = [], []
    for _ in range(runs):
        with tempfile.TemporaryDirectory() as folder:
            clone = Path(folder) / "modelfuzz"
            run(["git", "clone", "--quiet", PROJECT, clone])

            # `cargo install` must not replace the program that the user has installed.
            env["CARGO_INSTALL_ROOT"] = folder
            env["PATH"] = f"{folder}/bin:{os.environ['PATH']}"
            minutes.append(run(["bash", "-ec", command], (code,), clone, env).cpu_seconds / 60)

            size = run(["du", "--summarize", "--block-size=1", folder]).output.split()[0]
            gigabytes.append(int(size) / 1e9)

    row = [f"`{command}`", median_and_range(minutes, 1), median_and_range(gigabytes, 1)]
    return table(["command", "CPU-minutes", "gigabytes on disk"], [row])


def measure_tests(_: argparse.Namespace, runs: int) -> str:
    return measure_in_clone("cargo test", 0, runs)


def measure_first_run(_: argparse.Namespace, runs: int) -> str:
    readme = (PROJECT / "README.md").read_text(encoding="utf-8")
    command = re.search(r"^```sh main\n(.*)", readme, re.M)[1]
    # libFuzzer exits with 77 when it finds a failure.
    return measure_in_clone(command, 77, runs)


def measure_first_test(args: argparse.Namespace, runs: int) -> str:
    modelfuzz = (args.binaries or build("--package=modelfuzz-program")) / "modelfuzz"
    example = PROJECT / "targets/automerge/tests/converge/main.rs"

    without, with_test = [], []
    for _ in range(runs):
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)

            def cpu_seconds(*command: object, folder: Path = folder) -> float:
                return run(list(command), (0,), folder, default_environment()).cpu_seconds

            cpu_seconds("cargo", "init", "--lib", "--name=user")
            cpu_seconds("cargo", "add", "--dev", "automerge@0.10")
            without.append(cpu_seconds("cargo", "test"))

            cpu_seconds("cargo", "clean")
            cpu_seconds(modelfuzz, "new", "converge")
            (folder / "tests/converge/main.rs").write_bytes(example.read_bytes())
            with_test.append(cpu_seconds("cargo", "test"))

    added = [after - before for before, after in zip(without, with_test, strict=True)]
    row = [median_and_range(seconds, 0) for seconds in (without, with_test, added)]
    return table(["only automerge", "with modelfuzz and its test", "added"], [row])


def executions_until_failure(command: list, limit: int, runs: int) -> str:
    """Returns the median number of random executions until the first failure, as a cell."""
    counts = []
    for seed in range(1, runs + 1):
        options = [f"--runs={limit}", f"--seed={seed}", "--max-failures=1"]
        result = run([*command, *options], codes=(0, 1))
        has_failed = re.search(r"^failure: ", result.output, re.M)
        counts.append(count_executions(result) if has_failed else math.inf)

    median = statistics.median_high(counts)
    return f"more than {limit:,}" if median == math.inf else f"{median:,}"


def measure_injected_bugs(args: argparse.Namespace, runs: int) -> str:
    variants = {
        "60 choices": ["--choices=60"],
        "240 choices": ["--choices=240"],
        "60 choices, without the model": ["--choices=60", "--no-model"],
        "240 choices, without the model": ["--choices=240", "--no-model"],
    }

    rows = []
    for name, command in random_commands(args, SYSTEMS_WITH_INJECTED_BUGS).items():
        listed = run([*command, "--help"]).output.split("Bugs that --inject can add:")[1]
        for bug in re.findall(r"^  (\w+): ", listed, re.M):
            row = [f"`{name}`", f"`{bug}`"]
            for options in variants.values():
                injected = [*command, f"--inject={bug}", "--oracles=all", *options]
                row.append(executions_until_failure(injected, args.executions, runs))
            rows.append(row)

    return table(["target", "bug", *variants], rows)


def measure_random_runs(args: argparse.Namespace, runs: int) -> str:
    rows = []
    for name, command in random_commands(args, SYSTEMS).items():
        for seed in range(1, runs + 1):
            output = run_random([*command, "--choices=60"], args.executions, seed).output
            failures = re.findall(r"^\d+ times?, first in run .*", output, re.M)
            options = shlex.join([*command[2:], "--choices=60", f"--seed={seed}"])
            rows.append(
                [f"`{name}`", f"`{options}`", f"{args.executions:,}", "; ".join(failures) or "none"]
            )

    return table(["system", "options", "executions", "failures"], rows)


def measure_known_bugs(args: argparse.Namespace, runs: int) -> str:
    command = [sys.executable, "benches/known_bugs/find.py", f"--trials={runs}", *args.only]
    # A missed bug and an inconclusive control are results, too.
    output = run(command, codes=(0, 1, 3)).output

    for bug in known_bugs.read(args.only):
        if f"| {bug.name} |" not in output:
            raise MeasurementError(f"find.py ended before {bug.name}:\n{output}")
    return output.strip()


# The function that measures each section, and the default number of runs.
SECTIONS = {
    "speed": (measure_speed, 3),
    "check": (measure_check, 3),
    "tests": (measure_tests, 1),
    "first-run": (measure_first_run, 1),
    "first-test": (measure_first_test, 3),
    "known-bugs": (measure_known_bugs, 3),
    "injected-bugs": (measure_injected_bugs, 10),
    "random-runs": (measure_random_runs, 1),
}


def label(args: argparse.Namespace, runs: int) -> str:
    """Returns the sentences that say when and how a section was measured."""
    source = f"commit {commit()}"
    if run(["git", "diff", "--name-only", "HEAD", "--", ".", ":!*.md"]).output:
        source += " with uncommitted changes"

    text = f"Measured on {datetime.date.today()} at {source}, on {os.cpu_count()} cores."
    text += f" Runs for each figure: {runs}."
    if args.binaries:
        text += " The script did not build the binaries."
    return text


def replace_section(page: str, name: str, text: str) -> str:
    """Replaces the text between the markers of a section."""
    before, begin, rest = page.partition(f"<!-- begin {name} -->\n")
    _, end, after = rest.partition(f"<!-- end {name} -->\n")
    if not end:
        raise MeasurementError(f"add `<!-- begin {name} -->` and `<!-- end {name} -->` to the page")
    return f"{before}{begin}\n{text}\n\n{end}{after}"


def parse(arguments: list[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("sections", nargs="+", choices=SECTIONS, metavar="SECTION", help=", ".join(SECTIONS))
    add("--runs", type=int, help="runs for each figure [default: depends on the section]")
    add("--only", nargs="+", default=[], metavar="NAME", help="systems, specs, bugs or parts")
    add("--executions", type=int, default=100_000, help="limit of injected-bugs and random-runs")
    add("--binaries", type=Path, metavar="FOLDER", help="use these binaries instead of building")
    add("--page", type=Path, default=PROJECT / "docs/measurements.md", help="page to update")

    args = parser.parse_args(arguments)
    if args.binaries:
        args.binaries = args.binaries.resolve()
    return args


def main(arguments: list[str] | None = None) -> int:
    """Runs the command and returns its exit code."""
    args = parse(arguments)

    try:
        for name in args.sections:
            measure, default_runs = SECTIONS[name]
            runs = args.runs or default_runs
            text = f"{label(args, runs)}\n\n{measure(args, runs)}"
            print(text, flush=True)

            page = replace_section(args.page.read_text(encoding="utf-8"), name, text)
            args.page.write_text(page, encoding="utf-8")
    except (MeasurementError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
