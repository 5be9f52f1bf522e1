"""Measures whether continuous fuzzing benefits from its corpus.

  bench.py continuous --jobs=2
  bench.py continuous corpus --trials=1 --rounds=2 --seconds=20

Needs cargo-fuzz. A trial is several rounds of `cargo fuzz run` on raft-rs, with `cargo fuzz cmin`
between them. It counts the canaries that any round has reached.
"""

import argparse
import os
import re
import shlex
import statistics
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from . import bugs, canaries, journal, project
from .binaries import DIRECTORY
from .mutants import positive
from .project import ENDING_WITH_US, ROOT, Error, print_table
from .trial import SEED_STEP

TARGET_DIRECTORY = DIRECTORY / "continuous"

# The last line of a run, with `--verbose`. A run that only loads its corpus has no percentage.
TOTALS = re.compile(r"modelfuzz: (\d+) executions, .* (\d+) s(?:; (\d+) % of the schedules)?")

# The exit codes of a run that passes, or has found one of the real bugs of raft-rs.
VERDICTS = (0, 1)


@dataclass(frozen=True)
class Search:
    """A way to fuzz in rounds. All of them have edge coverage."""

    label: str
    coverage: str = "model"
    keeps_corpus: bool = True


SEARCHES = {
    "corpus": Search("default"),
    "afresh": Search("without a corpus", keeps_corpus=False),
    "edges": Search("edge coverage alone", coverage="none"),
}


@dataclass
class Round:
    """One run, and the pruning before it."""

    canaries: list[str]
    # The inputs that the run has loaded.
    inputs: int
    executions: int
    # The percentage of the schedules that began with an input that libFuzzer selected.
    selected_percent: int
    cpu_seconds: float


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("searches", nargs="*", metavar="SEARCH", help=f"[default: {' '.join(SEARCHES)}]")
    add("--trials", type=positive, default=3, metavar="N", help="per search [default: 3]")
    add("--rounds", type=positive, default=4, metavar="N", help="per trial [default: 4]")
    add("--seconds", type=positive, default=300, metavar="N", help="per round [default: 300]")
    add("--seed", type=positive, default=1, help="the first seed [default: 1]")
    add("--jobs", type=positive, default=1, metavar="N", help="parallel trials [default: 1]")
    journal.add_argument(parser)


def run(args: argparse.Namespace) -> bool:
    searches = project.select(SEARCHES, args.searches)
    seeds = range(args.seed, args.seed + args.trials)

    with canaries.built_with_edges(cargo_fuzz("build"), TARGET_DIRECTORY) as environment:

        def trial(name: str, seed: int) -> list[Round]:
            key = f"{name} seed={seed} rounds={args.rounds} seconds={args.seconds}"
            arguments = (searches[name], seed, args, environment)
            return [
                Round(**it) for it in journal.run_once(args.results, key, run_trial, *arguments)
            ]

        # Interleave the searches so that load changes affect them equally.
        with ThreadPoolExecutor(args.jobs) as pool:
            futures = [
                (name, pool.submit(trial, name, seed)) for seed in seeds for name in searches
            ]

    results = {search.label: [] for search in searches.values()}
    for name, future in futures:
        results[searches[name].label].append(future.result())

    print_results(results, args.seconds)
    return True


def cargo_fuzz(command: str, *arguments: str | Path) -> list:
    build = ["-O", "-s", "none", "--no-default-features", f"--features={canaries.TARGET}"]
    build += [f"--target-dir={TARGET_DIRECTORY}"]
    return ["cargo", "fuzz", command, *build, canaries.TARGET, *arguments]


def run_trial(search: Search, seed: int, args: argparse.Namespace, environment: dict) -> list[dict]:
    options = [*canary_entries()[0].options, f"--coverage={search.coverage}"]
    rounds = []

    # `cmin` renames its result to the corpus, which works only within one file system.
    with tempfile.TemporaryDirectory(prefix="trial-", dir=TARGET_DIRECTORY) as name:
        for number in range(args.rounds):
            corpus = Path(name, "corpus" if search.keeps_corpus else f"corpus-{number}")
            corpus.mkdir(exist_ok=True)

            pruning_seconds = 0.0
            if any(corpus.iterdir()):
                _, pruning_seconds = timed(cargo_fuzz("cmin", corpus, "--", *options), environment)
            inputs = len(list(corpus.iterdir()))

            flags = [f"-seed={seed + number * SEED_STEP}", f"-max_total_time={args.seconds}"]
            flags += [f"-artifact_prefix={name}/", "--keep-going", "--verbose", *options]
            output, seconds = timed(cargo_fuzz("run", corpus, "--", *flags), environment)

            executions, percent = read_totals(output, args.seconds)
            reached = sorted(set(canaries.REACHED.findall(output)))
            rounds.append(Round(reached, inputs, executions, percent, pruning_seconds + seconds))
            print(f"{search.label}, seed {seed}: {executions} executions", file=sys.stderr)

    return list(map(vars, rounds))


def read_totals(output: str, seconds: int) -> tuple[int, int]:
    """Returns a round's executions and libFuzzer's share of them, if it ran for all its time.

    The exit code cannot tell: cargo-fuzz returns 1 for an error as well as for a bug.
    """
    if totals := TOTALS.search(output):
        executions, elapsed, percent = map(int, totals.groups(default="0"))

        # libFuzzer's clock starts a moment before ours.
        if elapsed + 1 >= seconds:
            return executions, percent

    raise Error(f"a round ended before its {seconds} seconds had passed\n{output[-4000:]}")


def timed(command: list, environment: dict) -> tuple[str, float]:
    """Runs a command, and returns its output and its CPU time, while other trials may be running."""
    words = list(map(str, command))
    process = subprocess.Popen(
        [*ENDING_WITH_US, *words],
        cwd=ROOT,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
    )
    with process.stdout:
        output = process.stdout.read()

    _, status, usage = os.wait4(process.pid, 0)
    code = process.returncode = os.waitstatus_to_exitcode(status)

    # `cmin` reports its failure only in words.
    if code not in VERDICTS or "Failed to minimize corpus" in output:
        raise Error(f"`{shlex.join(words)}` failed with exit code {code}\n{output[-4000:]}")
    return output, usage.ru_utime + usage.ru_stime


def canary_entries() -> list[bugs.Bug]:
    return [bug for bug in bugs.read("search") if bug.canaries]


def print_results(results: dict[str, list[list[Round]]], seconds: int) -> None:
    listed = {name for bug in canary_entries() for name in bug.canaries}

    rows = []
    for label, trials in results.items():
        for number, rounds in enumerate(zip(*trials, strict=True), start=1):
            so_far = [{name for it in trial[:number] for name in it.canaries} for trial in trials]
            rows.append(
                [
                    label,
                    f"{number * seconds / 60:.3g}",
                    ", ".join(str(len(names & listed)) for names in so_far),
                    f"{statistics.mean(it.inputs for it in rounds):,.0f}",
                    f"{statistics.mean(it.executions for it in rounds):,.0f}",
                    f"{statistics.mean(it.selected_percent for it in rounds):.0f} %",
                    f"{statistics.mean(it.cpu_seconds for it in rounds):.0f}",
                ]
            )

    columns = ["Search", "Minutes", f"Canaries so far, of {len(listed)}", "Inputs loaded"]
    print_table([*columns, "Executions", "libFuzzer's share", "CPU-seconds"], rows)
    print("\nCanaries are listed for each trial. The other cells are means for that round alone.")
