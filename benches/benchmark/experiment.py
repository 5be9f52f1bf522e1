"""Reproduces the ModelFuzz paper's experiment: how many spec states does each guide reach?

  bench.py experiment --plot=docs/images/experiment.svg
  bench.py experiment --trials=2 --runs=200

The paper's inputs and search loop run with and without its state abstraction. A third setting uses
modelfuzz's own schedules. Setting REDIS_RAFT_DIR adds RedisRaft as a fourth target. The plot
requires `.ci/setup experiment`.
"""

import argparse
import functools
import json
import os
import shutil
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from . import project
from .mutants import positive
from .project import ROOT, Error, print_table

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

SUBJECTS = [
    Subject("micro_raft", "FoldedView", 1),
    Subject("etcd_raft", "FoldedView", 1, PLAIN_RAFT),
    # Each request is a transaction, and a single one reaches hardly any states.
    Subject("two_phase_commit", "View", 5),
]
REDIS = Subject(
    "redis_raft", "FoldedView", 3, "--allow-bug=commit_past_request,next_index_not_above_match"
)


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

SETTINGS = [
    Setting(
        "The paper's inputs and abstraction",
        True,
        [
            RANDOM,
            MODELFUZZ,
            Contender("paper-traces", "guided by event traces", "tab:blue"),
            Contender("paper-code", "guided by edge coverage", "tab:green"),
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
    add("--jobs", type=positive, default=1, metavar="N", help="parallel trials [default: 1]")
    add("--plot", type=Path, metavar="FILE", help="draw the states over time, as SVG or PNG")
    add("--results", type=Path, metavar="FILE", help="store the trials, and reuse stored trials")


def run(args: argparse.Namespace) -> bool:
    if args.plot:
        # Fail now rather than after the trials.
        try:
            from .experiment_plot import plot
        except ImportError as error:
            advice = "run `.ci/setup experiment`, and then `source .ci/environment`"
            raise Error(f"{error}: {advice}") from None

    subjects = SUBJECTS + ([REDIS] if os.getenv("REDIS_RAFT_DIR") else [])
    results = Series(args).run(subjects)

    for title, targets in results.items():
        print(f"{title}:\n")
        print_setting(targets)
        print()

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


class Series:
    """Runs the trials, interleaving the contenders so that load changes affect them equally."""

    def __init__(self, args: argparse.Namespace):
        self.args = args
        self.stored = {}
        if args.results and args.results.exists():
            self.stored = dict(map(json.loads, args.results.read_text().splitlines()))

    def run(self, subjects: list[Subject]) -> Results:
        plan = []
        for seed in range(1, self.args.trials + 1):
            for setting in SETTINGS:
                for subject in subjects:
                    plan += [(setting, subject, one, seed) for one in setting.contenders]

        # The builds share a directory, so they must not run in the pool.
        for subject in subjects:
            build(subject == REDIS)

        results = {}
        with ThreadPoolExecutor(self.args.jobs) as pool:
            trials = pool.map(lambda entry: self.trial(*entry), plan)
            for (setting, subject, contender, _), trial in zip(plan, trials, strict=True):
                rows = results.setdefault(setting.title, {}).setdefault(subject.name, {})
                rows.setdefault(contender, []).append(trial)
        return results

    def trial(self, setting: Setting, subject: Subject, contender: Contender, seed: int) -> Trial:
        view = subject.abstract_view if setting.is_abstract else "RawView"
        line = f"{subject.name} {contender.name} {self.args.runs} {subject.requests}"
        line += f" --view={view} {COMMON_OPTIONS} {subject.options}"
        key = f"{line} -seed={seed}"

        if key not in self.stored:
            print(key, file=sys.stderr)
            command = [build(subject == REDIS), f"-seed={seed}", "-max_len=4096", *FLAGS]
            environment = {**os.environ, "TRIAL": line}
            output = project.run(command, cwd=DIRECTORY, env=environment, stderr=subprocess.STDOUT)

            self.stored[key] = parse(output)
            if self.args.results:
                with self.args.results.open("a") as file:
                    file.write(json.dumps([key, self.stored[key]]) + "\n")
        return [Sample(*sample) for sample in self.stored[key]]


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


def print_setting(targets: dict[str, dict[Contender, list[Trial]]]) -> None:
    table = []
    for target, rows in targets.items():
        seconds = common_length(rows, "seconds")

        baseline = None
        for contender, trials in rows.items():
            states = [trial[-1].states for trial in trials]
            median = statistics.median(states)
            at_equal_time = statistics.median(states_at(one, "seconds", seconds) for one in trials)
            baseline = baseline or (median, at_equal_time)

            spread = f"{median:,.0f} ({min(states):,.0f} to {max(states):,.0f})"
            ratios = [f"{median / baseline[0]:.2f}", f"{at_equal_time / baseline[1]:.2f}"]
            table.append([f"`{target}`", contender.label, spread, *ratios])

    print_table(["Target", "Strategy", "States (range)", "Ratio", "At equal CPU time"], table)
