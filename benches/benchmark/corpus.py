"""Measures how many hard bugs a pruned corpus exposes in a few seconds.

  bench.py corpus tuning
  bench.py corpus held-out --trials=3

Needs cargo-fuzz. A trial runs `cargo fuzz run` on the correct library, and prunes its corpus with
`merge`. Each bug is then switched on, and `replay` checks that corpus as `cargo test` does. Random
schedules get five times as long.
"""

import argparse
import functools
import os
import random
import shlex
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from . import bugs, journal, mutants, project
from .binaries import DIRECTORY, Program, prepare
from .bugs import Bug
from .project import ENDING_WITH_US, ROOT, Error, print_section, print_table, read_toml
from .speedup import RESAMPLES
from .trial import REPLAY_VERDICTS, run_trial

CORPORA = DIRECTORY / "corpora"

REPLAY_SECONDS = 5
RANDOM_SECONDS = 25

# The label and the `--coverage` of each search that builds a corpus. Both have edge coverage.
SEARCHES = {"Corpus": "model", "Corpus from edges alone": "none"}

RANDOM_EARLY = f"Random, {REPLAY_SECONDS} s"
RANDOM = f"Random, {RANDOM_SECONDS} s"

# For each bug and column, whether each trial has exposed the bug.
Finds = dict[str, dict[str, list[bool]]]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    positive = mutants.positive
    add("names", nargs="*", metavar="NAME", help="bugs, groups or targets [default: all]")
    add("--seconds", type=positive, default=360, metavar="N", help="of fuzzing [default: 360]")
    add("--trials", type=positive, default=1, metavar="N", help="corpora per search [default: 1]")
    add("--random", type=positive, default=3, metavar="N", help="random trials [default: 3]")
    add("--seed", type=positive, default=1, help="the first seed [default: 1]")
    journal.add_argument(parser)
    parser.set_defaults(list="corpus", fixed=False)


def run(args: argparse.Namespace) -> bool:
    finds: Finds = {}
    for bug in bugs.select(args):
        program = (mutants.prepare if bug.mutant else prepare)(bug, None)
        row = finds[f"`{bug.name}` ({bug.target})"] = {}

        for label, coverage in SEARCHES.items():
            row[label] = []
            for seed in range(args.seed, args.seed + args.trials):
                name = f"{bug.target}-{coverage}-{args.seconds}-{seed}"
                arguments = (name, bug.target, coverage, args.seconds, seed)
                corpus = journal.run_once(args.results, name, build_corpus, *arguments)
                key = f"{bug.name} {name}"
                row[label].append(journal.run_once(args.results, key, exposes, program, corpus))

        seeds = range(args.seed, args.seed + args.random)
        times = [
            journal.run_once(args.results, f"{bug.name} {seed}", time_of_random, bug, program, seed)
            for seed in seeds
        ]
        row[RANDOM_EARLY] = [time is not None and time <= REPLAY_SECONDS for time in times]
        row[RANDOM] = [time is not None for time in times]
        print(f"{bug.name}: {row}", file=sys.stderr)

    print_results(finds, args.seconds)
    return True


@functools.cache
def build_corpus(name: str, target: str, coverage: str, seconds: int, seed: int) -> str:
    """Fuzzes a correct library, and returns the directory with its pruned corpus."""
    options = [*read_toml(bugs.LISTS["corpus"])["correct"][target], f"--coverage={coverage}"]
    build = ["-O", "-s", "none", "--no-default-features", f"--features={target}", target]
    project.run(["cargo", "fuzz", "build", *build])

    pruned = CORPORA / name
    shutil.rmtree(pruned, ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix="modelfuzz-corpus-") as directory:
        corpus = Path(directory, "corpus")
        corpus.mkdir()
        command = ["cargo", "fuzz", "run", *build, str(corpus), "--"]

        # The library may have real bugs. cargo-fuzz exits with 1 for these, and for errors.
        flags = [f"-seed={seed}", f"-max_total_time={seconds}", f"-artifact_prefix={directory}/"]
        _, output, fuzzing = timed([*command, *flags, "--keep-going", *options])
        if fuzzing < seconds / 2:
            raise Error(f"{name} had only {fuzzing:.0f} CPU-seconds\n{output[-4000:]}")

        _, output, pruning = timed([*command, "merge", str(pruned), *options])
        if not any(pruned.glob("*")):
            raise Error(f"pruning {name} has left nothing\n{output[-4000:]}")

    summary = next(line for line in output.splitlines() if line.startswith("added "))
    print(f"{name}: {fuzzing:.0f} + {pruning:.0f} CPU-seconds; {summary}", file=sys.stderr)
    return str(pruned)


def exposes(program: Program, corpus: str) -> bool:
    """Returns whether a schedule fails in time. The correct library has passed them all."""
    limit = ["prlimit", f"--cpu={REPLAY_SECONDS}:{REPLAY_SECONDS + 1}", "--core=0"]
    command = [*limit, *program.repeat("replay", corpus)]

    code, output, _ = timed(command)
    if code not in (*REPLAY_VERDICTS, -signal.SIGXCPU):
        raise Error(f"`{shlex.join(command)}` ended with exit code {code}\n{output[-4000:]}")
    return code == 1


def time_of_random(bug: Bug, program: Program, seed: int) -> float | None:
    """Returns the CPU-seconds after which random schedules find a bug, if they do."""
    unguided = replace(program, options=[*program.options, "--coverage=none"])
    result = run_trial(bug, unguided, seed, RANDOM_SECONDS, DIRECTORY / "failures" / bug.name)
    return result.cpu_seconds if result.is_found else None


def timed(command: list[str]) -> tuple[int, str, float]:
    """Runs a command, and returns its exit code, its output and its CPU time."""
    with subprocess.Popen(
        [*ENDING_WITH_US, *command],
        cwd=ROOT,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
    ) as process:
        assert process.stdout
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    return process.returncode, output, usage.ru_utime + usage.ru_stime


def print_results(finds: Finds, seconds: int) -> None:
    columns = list(next(iter(finds.values())))
    rates = {it: [statistics.mean(row[it]) for row in finds.values()] for it in columns}

    rows = [
        [bug, *(f"{sum(trials)} of {len(trials)}" for trials in row.values())]
        for bug, row in finds.items()
    ]
    print_table(["Bug", *columns], rows)

    print_section("summary")
    totals = [f"{sum(rates[it]):.1f}" for it in columns]
    print_table(["Bugs", *columns], [[len(finds), *totals]])

    print(f"\nEach corpus comes from {seconds} seconds of fuzzing.")
    for column in columns:
        if column not in (RANDOM_EARLY, RANDOM):
            gains = [
                ours - theirs for ours, theirs in zip(rates[column], rates[RANDOM], strict=True)
            ]
            low, high = interval(gains)
            print(
                f"{column}, minus {RANDOM_SECONDS} s of random schedules: {sum(gains):+.1f} bugs "
                f"(95% interval: {low:+.1f} to {high:+.1f})."
            )


def interval(values: list[float]) -> tuple[float, float]:
    """Returns a 95 % bootstrap interval for a sum over bugs."""
    generator = random.Random(1)
    sums = [sum(generator.choices(values, k=len(values))) for _ in range(RESAMPLES)]
    points = statistics.quantiles(sums, n=40)
    return points[0], points[-1]
