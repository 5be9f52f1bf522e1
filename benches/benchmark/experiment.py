"""Reproduces the ModelFuzz paper's experiment: how many spec states does each guide reach?

  bench.py experiment --plot=docs/images/experiment.svg
  bench.py experiment --trials=2 --runs=200

The paper's inputs and search loop run with and without its state abstraction. A third setting uses
modelfuzz's own schedules. Set REDIS_RAFT_DIR to include RedisRaft. The plot needs
`.ci/setup experiment`.
"""

import argparse
import functools
import itertools
import os
import re
import shutil
import statistics
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from . import journal, project
from .mutants import positive
from .project import ROOT, Error, print_section, print_table

# This build uses different flags, so it needs its own directory.
DIRECTORY = ROOT / "target/experiment"

# The stable phase is disabled because it would reach the same states for all contenders. The paper's
# inputs have 100 steps.
COMMON_OPTIONS = "--oracles=conformance --max-choices=100"

# These are the flags of `modelfuzz run`.
FLAGS = ["-verbosity=0", "-len_control=0", "-entropic=0", "-mutate_depth=1", "-use_cmp=0"]


@dataclass(frozen=True)
class Subject:
    """A target, with the view that abstracts its states and the requests in each input."""

    name: str
    abstract_view: str
    requests: int
    options: str = ""


# The paper's Raft has none of these extensions.
PLAIN_RAFT = "--pre-vote=off --transfer=off --snapshots=off --membership=off"

REDIS = Subject(
    "redis_raft", "FoldedView", 3, "--allow-bug=commit_past_request,next_index_not_above_match"
)
SUBJECTS = [
    Subject("micro_raft", "FoldedView", 1),
    Subject("etcd_raft", "FoldedView", 1, PLAIN_RAFT),
    # Each request is a transaction, and a single one reaches hardly any states.
    Subject("two_phase_commit", "View", 5),
    *([REDIS] if "REDIS_RAFT_DIR" in os.environ else []),
]


class Contender(NamedTuple):
    # The name that the trial binary knows.
    name: str
    label: str
    colour: str


class Setting(NamedTuple):
    title: str
    is_abstract: bool
    # The others are compared with the first.
    contenders: list[Contender]


RANDOM = Contender("paper-random", "random inputs", "black")
MODELFUZZ = Contender("paper-states", "guided by spec states (ModelFuzz)", "tab:red")
EDGES = Contender("paper-code", "guided by edge coverage", "tab:green")

SETTINGS = [
    Setting(
        "The paper's inputs and abstraction",
        True,
        [
            RANDOM,
            MODELFUZZ,
            Contender("paper-traces", "guided by event traces", "tab:blue"),
            EDGES,
            Contender("paper-shuffled", "control: shuffled feedback", "tab:orange"),
        ],
    ),
    Setting("The paper's inputs, without abstraction", False, [RANDOM, MODELFUZZ]),
    Setting(
        "Our schedules, with the paper's abstraction",
        True,
        [
            Contender("schedules-random", "random schedules", "black"),
            Contender("schedules-states", "the paper's loop, guided by spec states", "tab:red"),
            Contender("search-none", "our search, --coverage=none", "tab:olive"),
            Contender("search-view", "our search, --coverage=view", "tab:cyan"),
            Contender("search-default", "our search, default", "tab:purple"),
        ],
    ),
]

ONLY_IN_FULL_TABLE = {"paper-traces", "paper-shuffled", "schedules-states", "search-view"}


class Sample(NamedTuple):
    """A trial's totals at one moment."""

    executions: float
    seconds: float
    states: float
    edges: float


Trial = list[Sample]

# The trials of each contender, by setting title and target name.
Results = dict[str, dict[str, dict[Contender, list[Trial]]]]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--trials", type=positive, default=3, metavar="N", help="trials per row [default: 3]")
    add("--runs", type=positive, default=10_000, metavar="N", help="executions [default: 10000]")
    add("--seed", type=positive, default=1, help="the first seed [default: 1]")
    add("--plot", type=Path, metavar="FILE", help="draw the states over time, as SVG or PNG")
    journal.add_argument(parser)


def run(args: argparse.Namespace) -> bool:
    if args.plot:
        # Fail now rather than after the trials.
        try:
            from .experiment_plot import plot
        except ImportError as error:
            advice = "run `.ci/setup experiment`, and then `source .ci/environment`"
            raise Error(f"{error}: {advice}") from None

    results = measure(args)
    print_results(results, left_out=set())
    print_section("summary")
    print_results(results, left_out=ONLY_IN_FULL_TABLE)

    if args.plot:
        plot(results, args.plot)
    return True


@functools.cache
def build(has_redis: bool) -> Path:
    """Builds the trial binary, instrumenting only the systems under test."""
    environment = {
        **os.environ,
        "RUSTC_WRAPPER": str(ROOT / "benches/experiment/instrument"),
        # Makes etcd_raft's build script instrument for coverage.
        "CARGO_CFG_FUZZING": "",
    }
    command = ["cargo", "build", "--release", "--locked", "--package=modelfuzz-experiment"]
    if has_redis:
        command.append("--features=redis_raft")
    project.run([*command, f"--target-dir={DIRECTORY}"], env=environment)

    copy = DIRECTORY / ("with_redis" if has_redis else "with_etcd")
    return shutil.copy(DIRECTORY / "release/experiment", copy)


def measure(args: argparse.Namespace) -> Results:
    """Runs the trials, interleaving the contenders so that load changes affect them equally."""
    seeds = range(args.seed, args.seed + args.trials)

    plan = []
    for seed, setting, subject in itertools.product(seeds, SETTINGS, SUBJECTS):
        for contender in setting.contenders:
            # RedisRaft's library is built without instrumentation.
            if (subject, contender) != (REDIS, EDGES):
                plan.append((setting, subject, contender, seed))

    results = {}
    for setting, subject, contender, seed in plan:
        view = subject.abstract_view if setting.is_abstract else "RawView"
        line = f"{subject.name} {contender.name} {args.runs} {subject.requests}"
        line += f" --view={view} {COMMON_OPTIONS} {subject.options}"
        samples = journal.run_once(args.results, f"{line} {seed}", run_trial, subject, line, seed)

        rows = results.setdefault(setting.title, {}).setdefault(subject.name, {})
        rows.setdefault(contender, []).append([Sample(*sample) for sample in samples])
    return results


def run_trial(subject: Subject, line: str, seed: int) -> Trial:
    print(f"{line} -seed={seed}", file=sys.stderr)
    command = [build(subject == REDIS), f"-seed={seed}", "-max_len=4096", *FLAGS]
    environment = {**os.environ, "TRIAL": line}
    trial = parse(project.run(command, cwd=DIRECTORY, env=environment, stderr=subprocess.STDOUT))

    if trial[-1].states == 1:
        raise Error(f"`{line}` never left its initial state: check that its nodes time out")
    return trial


def parse(output: str) -> Trial:
    samples = []
    for line in output.splitlines():
        kind, _, rest = line.partition(" ")
        if kind == "sample":
            samples.append(Sample(*map(float, rest.split())))
        elif kind == "failure":
            print(f"  warning: an execution failed: {rest}", file=sys.stderr)
    return samples


def states_at(trial: Trial, axis: str, position: float) -> float:
    """Interpolates the states after some `executions` or `seconds`, within the trial's length."""
    previous = Sample(0, 0, 0, 0)
    for sample in trial:
        start, end = getattr(previous, axis), getattr(sample, axis)
        if position <= end:
            fraction = (position - start) / (end - start)
            return previous.states + fraction * (sample.states - previous.states)
        previous = sample
    raise ValueError(f"the trial ends before {position} {axis}")


def common_length(rows: dict[Contender, list[Trial]], axis: str) -> float:
    """Returns the executions or seconds of the shortest trial."""
    return min(getattr(trial[-1], axis) for trials in rows.values() for trial in trials)


def print_results(results: Results, left_out: set[str]) -> None:
    table = []
    for setting in SETTINGS:
        columns = [summarise(rows) for rows in results[setting.title].values()]

        table.append([f"**{setting.title}**", *[""] * len(columns)])
        for contender in setting.contenders:
            label = re.sub(r"--\S+", r"`\g<0>`", contender.label)
            if contender.name not in left_out:
                table.append([label, *(column.get(contender, "") for column in columns)])

    print_table(["Strategy", *(f"`{subject.name}`" for subject in SUBJECTS)], table)


def summarise(rows: dict[Contender, list[Trial]]) -> dict[Contender, str]:
    """Returns the first contender's states, and the others' ratios at equal executions and time."""
    seconds = common_length(rows, "seconds")

    cells, baseline = {}, None
    for contender, trials in rows.items():
        states = statistics.median(trial[-1].states for trial in trials)
        at_equal_time = statistics.median(states_at(one, "seconds", seconds) for one in trials)

        if baseline is None:
            baseline = (states, at_equal_time)
            cells[contender] = f"{states:,.0f} states"
        else:
            cells[contender] = f"{states / baseline[0]:.2f} ({at_equal_time / baseline[1]:.2f})"
    return cells
