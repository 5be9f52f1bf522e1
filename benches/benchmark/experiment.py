"""Replicates the experiment from the ModelFuzz paper, comparing six search strategies.

  bench.py experiment --plot=docs/images/experiment.svg
  bench.py experiment --trials=2 --scale=0.1

The tables show spec states, code coverage, time to find each bug, and the effect of each mutation.
Setting REDIS_RAFT_DIR adds RedisRaft as a third target. The statistics and the plot require
`.ci/setup experiment`.
"""

import argparse
import functools
import json
import os
import shutil
import statistics
import subprocess
import sys
from dataclasses import asdict, dataclass, field
from pathlib import Path

from . import project
from .project import ROOT, Error, print_table

# This build uses different flags, so it needs its own directory.
DIRECTORY = ROOT / "target/experiment"

CONTENDERS = ["random", "pct", "code", "traces", "states", "default"]
MUTATIONS = ["paper", "all", "swap", "insert", "delete", "change", "crossover", "bytes"]

# The other contenders are compared with this one, as in the paper.
BASELINE = "random"

# The stable phase is disabled because it would reach the same states for all contenders.
COMMON_OPTIONS = "--oracles=conformance"


@dataclass(frozen=True)
class Subject:
    """A target with its options, and the CPU-seconds of each trial."""

    name: str
    target: str
    seconds: float
    options: str = ""
    # A substring of the bug's signature. The empty string matches every failure.
    signature: str | None = None


MICRO = Subject("micro_raft", "micro_raft", 5)
ETCD = Subject("etcd_raft", "etcd_raft", 15, "--retry-reads=on", "ReadsAreFresh")
REDIS = Subject(
    "redis_raft", "redis_raft", 5, "--allow-bug=commit_past_request,next_index_not_above_match"
)

# These are all bugs of micro_raft in the group `held-out` of hard_bugs/bugs.toml.
BUGS = {"reads_kept": "", "quorum_cached": "--nodes=5", "earlier_reply": ""}

# With `--symptoms-only`, the spec still provides coverage but rejects only a bug's symptoms.
INJECTED = [
    Subject(
        f"{bug}{symptoms_only}", "micro_raft", 5, f"--inject={bug} {options}{symptoms_only}", ""
    )
    for bug, options in BUGS.items()
    for symptoms_only in ("", " --symptoms-only")
]


@dataclass
class Trial:
    """The output of one process."""

    limit: float
    # Each sample is [seconds, executions, states, edges].
    samples: list[list[float]] = field(default_factory=list)
    # The seconds taken to find the bug, or None.
    found: float | None = None

    def last(self, column: str) -> float:
        return self.samples[-1][["seconds", "executions", "states", "edges"].index(column)]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--trials", type=int, default=8, metavar="N", help="trials per row [default: 8]")
    add("--scale", type=float, default=1, help="multiplier for trial durations [default: 1]")
    add("--plot", type=Path, metavar="FILE", help="draw the states over time as SVG")
    add("--results", type=Path, metavar="FILE", help="store the trials, and reuse stored trials")


def run(args: argparse.Namespace) -> bool:
    if args.trials < 2 or args.scale <= 0:
        raise Error("invalid value for --trials or --scale: expected at least 2, and more than 0")
    check_packages()

    series = Series(args)
    targets = [MICRO, ETCD, *([REDIS] if os.getenv("REDIS_RAFT_DIR") else [])]

    results = {subject: series.of_contenders(subject) for subject in targets + INJECTED}
    mutations = series.of_mutations(MICRO)

    print_coverage({subject: results[subject] for subject in targets})
    print()
    print_bugs(
        {subject: trials for subject, trials in results.items() if subject.signature is not None}
    )
    print()
    print_mutations(mutations)

    if args.plot:
        plot({subject: results[subject] for subject in targets}, args.plot)
    return True


def check_packages() -> None:
    try:
        import matplotlib  # noqa: F401
        import scipy  # noqa: F401
    except ImportError as error:
        raise Error(
            f"{error}: run `.ci/setup experiment`, and then `source .ci/environment`"
        ) from None


@functools.cache
def build(has_redis: bool) -> Path:
    """Builds the trial binary, instrumenting only the systems under test."""
    environment = {
        **os.environ,
        "RUSTC_WRAPPER": str(ROOT / "benches/experiment/instrument"),
        # Makes etcd_raft's build script instrument for coverage.
        "CARGO_CFG_FUZZING": "",
        # This version has a stale read.
        "ETCD_RAFT_VERSION": "3.6.0",
    }
    command = ["cargo", "build", "--release", "--locked", "--package=modelfuzz-experiment"]
    if has_redis:
        command.append("--features=redis_raft")
    project.run([*command, f"--target-dir={DIRECTORY}"], env=environment)

    copy = DIRECTORY / ("with_redis" if has_redis else "with_etcd")
    return shutil.copy(DIRECTORY / "release/experiment", copy)


class Series:
    """Runs the trials, interleaving the rows so that load changes affect them equally."""

    def __init__(self, args: argparse.Namespace):
        self.args = args
        self.stored = {}
        if args.results and args.results.exists():
            self.stored = dict(map(json.loads, args.results.read_text().splitlines()))

    def of_contenders(self, subject: Subject) -> dict[str, list[Trial]]:
        return self.of_rows(subject, {name: f"{name} all" for name in CONTENDERS})

    def of_mutations(self, subject: Subject) -> dict[str, list[Trial]]:
        return self.of_rows(subject, {name: f"states {name}" for name in MUTATIONS})

    def of_rows(self, subject: Subject, rows: dict[str, str]) -> dict[str, list[Trial]]:
        results = {name: [] for name in rows}
        for seed in range(1, self.args.trials + 1):
            for name, words in rows.items():
                results[name].append(self.trial(subject, words, seed))
        return results

    def trial(self, subject: Subject, words: str, seed: int) -> Trial:
        limit = subject.seconds * self.args.scale
        line = f"{subject.target} {words} {limit} {COMMON_OPTIONS} {subject.options}"
        key = f"{line} -seed={seed}"

        if key not in self.stored:
            print(key, file=sys.stderr)
            self.stored[key] = asdict(parse(self.output(subject, line, seed), subject, limit))
            if self.args.results:
                with self.args.results.open("a") as file:
                    print(json.dumps([key, self.stored[key]]), file=file)
        return Trial(**self.stored[key])

    def output(self, subject: Subject, line: str, seed: int) -> str:
        # These are the flags of `modelfuzz run`.
        flags = ["-verbosity=0", "-len_control=0", "-entropic=0", "-mutate_depth=1"]
        binary = build(subject == REDIS)
        command = [binary, f"-seed={seed}", "-max_len=4096", "-use_cmp=0", *flags]
        return project.run(
            command, cwd=DIRECTORY, env={**os.environ, "TRIAL": line}, stderr=subprocess.STDOUT
        )


def parse(output: str, subject: Subject, limit: float) -> Trial:
    trial = Trial(limit)
    for line in output.splitlines():
        kind, _, rest = line.partition(" ")
        if kind == "sample":
            trial.samples.append([float(word) for word in rest.split()])
        elif kind == "failure":
            seconds, _, signature = rest.partition(" ")
            if subject.signature is None or subject.signature not in signature:
                print(f"  another failure: {signature}", file=sys.stderr)
            elif trial.found is None and float(seconds) <= limit:
                trial.found = float(seconds)
    return trial


def compare(values: list[float], baseline: list[float]) -> list[str]:
    """Returns A12 (the probability that a value exceeds a baseline value) and its p-value."""
    from scipy.stats import mannwhitneyu

    if values is baseline or len({*values, *baseline}) == 1:
        return ["", ""]

    test = mannwhitneyu(values, baseline)
    return [f"{test.statistic / (len(values) * len(baseline)):.2f}", f"{test.pvalue:.2g}"]


def summarise(rows: dict[str, list[Trial]], column: str, baseline: str) -> dict[str, list[str]]:
    """Returns the median of a column for each row, and its comparison with the baseline."""
    values = {name: [trial.last(column) for trial in trials] for name, trials in rows.items()}
    return {
        name: [f"{statistics.median(numbers):,.0f}", *compare(numbers, values[baseline])]
        for name, numbers in values.items()
    }


def print_coverage(results: dict[Subject, dict[str, list[Trial]]]) -> None:
    table = []
    for subject, rows in results.items():
        executions, states, edges = (
            summarise(rows, column, BASELINE) for column in ("executions", "states", "edges")
        )
        for name in rows:
            table.append(
                [f"`{subject.name}`", name, executions[name][0], *states[name], *edges[name]]
            )

    columns = ["target", "contender", "executions", "states", "A12", "p", "edges", "A12", "p"]
    print_table(columns, table)


def print_bugs(results: dict[Subject, dict[str, list[Trial]]]) -> None:
    """Prints the time taken to find each bug. Trials that miss the bug rank last."""
    table = []
    for subject, rows in results.items():
        # Negating the times makes a large A12 mean "better", as in the other tables.
        times = {
            name: [-(trial.found or float("inf")) for trial in trials]
            for name, trials in rows.items()
        }
        for name, trials in rows.items():
            finds = sum(trial.found is not None for trial in trials)
            median = -statistics.median(times[name])
            shown = f"{median:.2f}" if median <= trials[0].limit else f"> {trials[0].limit:g}"

            tests = compare(times[name], times[BASELINE])
            table.append([f"`{subject.name}`", name, f"{finds} of {len(trials)}", shown, *tests])

    print_table(["bug", "contender", "finds", "CPU-seconds", "A12", "p"], table)


def print_mutations(rows: dict[str, list[Trial]]) -> None:
    executions, states = (summarise(rows, column, "paper") for column in ("executions", "states"))
    table = [[name, executions[name][0], *states[name]] for name in rows]
    print_table(["mutation", "executions", "states", "A12", "p"], table)


def plot(results: dict[Subject, dict[str, list[Trial]]], path: Path) -> None:
    """Plots the median state and edge counts over time for each target."""
    from matplotlib import pyplot

    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "modelfuzz"})
    figure, axes = pyplot.subplots(2, len(results), figsize=(9, 5.5), layout="constrained")

    for column, (subject, rows) in enumerate(results.items()):
        for name, trials in rows.items():
            samples = list(zip(*(trial.samples for trial in trials), strict=True))
            seconds = [same_time[0][0] for same_time in samples]

            for row, index in enumerate((2, 3)):
                medians = [statistics.median(one[index] for one in same) for same in samples]
                axes[row][column].plot(seconds, medians, label=name)

        axes[0][column].set_title(subject.name)
        axes[1][column].set_xlabel("CPU-seconds")

    axes[0][0].set_ylabel("distinct states of the spec")
    axes[1][0].set_ylabel("edge coverage")
    figure.legend(*axes[0][0].get_legend_handles_labels(), loc="outside right upper")
    figure.savefig(path, metadata={"Date": None})
