"""Computes the tables of a comparison from its trials."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from itertools import combinations

import numpy as np

from . import stats
from .report import Table, number, p_value, percent
from .stats import ALPHA, Estimate, Times
from .trial import MAX_STATES, SAMPLE


@dataclass(frozen=True)
class Unit:
    """A unit of effort."""

    name: str
    # The field of a trial that has the total effort.
    total: str
    # The column of the samples, and the value of one unit in this column.
    column: int
    scale: int


UNITS = (
    Unit("executions", "executions", SAMPLE.index("executions"), 1),
    Unit("seconds", "seconds", SAMPLE.index("millis"), 1000),
    Unit("CPU seconds", "cpu_seconds", SAMPLE.index("cpu_millis"), 1000),
)

# The coverage that is compared, with the column of a sample.
MEASURES = tuple(
    (name.replace("_", " "), SAMPLE.index(name))
    for name in ("states", "transitions", "coverage_keys")
)


@dataclass
class Comparison:
    """The trials of a comparison, and the contenders and bugs that the tables have."""

    contenders: list[str]
    bugs: list[str]
    trials: list[dict]
    all_pairs: bool = False

    def of(self, contender: str, bug: str | None) -> list[dict]:
        """Returns the trials of a contender that looked for a bug, or for none."""
        return [
            trial for trial in self.trials if (trial["contender"], trial["bug"]) == (contender, bug)
        ]

    def pairs(self) -> list[tuple[str, str]]:
        """Returns the pairs of contenders to compare: the first with each other one, or all."""
        pairs = combinations(self.contenders, 2)
        return [pair for pair in pairs if self.all_pairs or pair[0] == self.contenders[0]]

    def times(self, contender: str, bug: str, key: str) -> Times:
        """Returns the times until the contender found the bug."""
        trials = self.of(contender, bug)
        return Times(
            np.array([trial[key] for trial in trials]),
            np.array([trial["found"] is not None for trial in trials]),
        )


@dataclass
class PairTest:
    """A statistical test of two contenders."""

    # The bug or the measure of coverage.
    subject: str
    pair: tuple[str, str]
    estimates: list[Estimate]
    # The probability that the first contender is better.
    effect: Estimate
    p_value: float


def bug_tables(comparison: Comparison) -> list[Table]:
    """Returns how soon each contender finds each bug, and how the contenders differ."""
    tables = []
    for unit in UNITS:
        tables += [effort_table(comparison, unit), effort_test_table(comparison, unit)]
    return tables


def effort_table(comparison: Comparison, unit: Unit) -> Table:
    """Returns the effort of each contender for each bug."""
    rows = []
    for bug in comparison.bugs:
        groups = {name: comparison.times(name, bug, unit.total) for name in comparison.contenders}
        limit = stats.horizon(list(groups.values()))

        for name, times in groups.items():
            found = int(times.found.sum())
            count = len(times.time)
            share = percent(stats.share(found, count))
            per_bug = stats.time_per_bug(float(times.time.sum()), found)
            mean, _ = times.mean(limit)
            rows.append(
                [bug, name, f"{found}/{count}", share, times.median(), per_bug, mean, limit]
            )

    columns = ["bug", "contender", "found", "share", f"median {unit.name}", f"{unit.name} per bug"]
    columns += [f"mean {unit.name}, at most the limit", "limit"]
    return Table(f"{unit.name[0].upper()}{unit.name[1:]} until the bug is found", columns, rows)


def effort_test_table(comparison: Comparison, unit: Unit) -> Table:
    """Returns which contender of each pair finds each bug sooner."""
    tests = []
    for bug in comparison.bugs:
        for pair in comparison.pairs():
            first = comparison.times(pair[0], bug, unit.total)
            second = comparison.times(pair[1], bug, unit.total)
            limit = stats.horizon([first, second])

            estimates = [stats.ratio(first, second), stats.difference(first, second)]
            effect = stats.a12(ranked_times(second, limit), ranked_times(first, limit))
            tests.append(PairTest(bug, pair, estimates, effect, stats.log_rank(first, second)))

    columns = ["bug", "pair", "ratio of means", "difference of means", "A12: first is sooner"]
    columns += ["log-rank p", "corrected p", "sooner"]
    return Table("", columns, verdict_rows(tests))


def ranked_times(times: Times, limit: float) -> list[float]:
    """Returns times for a rank test. Trials without the bug before the limit come last."""
    return np.where(times.found & (times.time <= limit), times.time, 1e300).tolist()


def coverage_tables(comparison: Comparison) -> list[Table]:
    """Returns the coverage after equal numbers of executions, seconds and CPU seconds."""
    sampled = [trial for trial in comparison.trials if trial["bug"] is None and trial["samples"]]
    if not sampled:
        return []

    tables = []
    for unit in UNITS:
        # Contenders are compared at the greatest effort that all trials have reached.
        effort = min(trial["samples"][-1][unit.column] for trial in sampled)

        rows, tests = [], []
        for measure, groups in coverage_values(comparison, unit, effort).items():
            if not any(any(values) for values in groups.values()):
                continue  # A spec need not have coverage keys.

            for name, values in groups.items():
                rows.append([measure, name, stats.median(values), min(values), max(values)])
            for pair in comparison.pairs():
                first, second = groups[pair[0]], groups[pair[1]]
                effect = stats.a12(first, second)
                tests.append(PairTest(measure, pair, [], effect, stats.mann_whitney(first, second)))

        title = f"Coverage after {number(effort / unit.scale)} {unit.name}"
        tables.append(Table(title, ["measure", "contender", "median", "least", "greatest"], rows))
        columns = ["measure", "pair", "A12: first has more", "Mann-Whitney p", "corrected p"]
        tables.append(Table("", [*columns, "more"], verdict_rows(tests)))
    return tables


def coverage_values(comparison: Comparison, unit: Unit, effort: int) -> dict[str, dict]:
    """Returns the values of all trials, by measure and contender."""
    values = defaultdict(dict)
    for name in comparison.contenders:
        trials = comparison.of(name, None)
        for measure, column in MEASURES:
            values[measure][name] = [coverage_at(trial, unit, effort, column) for trial in trials]

        if unit.name != "executions":
            speeds = [trial["executions"] / trial[unit.total] for trial in trials]
            values[f"executions per {unit.name.removesuffix('s')}"][name] = speeds
    return values


def coverage_at(trial: dict, unit: Unit, effort: int, column: int) -> float:
    """Returns the coverage of a trial after some effort, interpolated between samples."""
    samples = np.array([[0] * len(SAMPLE), *trial["samples"]], dtype=float)
    return float(np.interp(effort, samples[:, unit.column], samples[:, column]))


def verdict_rows(tests: list[PairTest]) -> list[list]:
    """Returns a row for each test. The verdict `~` means that the difference is not significant."""
    corrected_values = stats.holm([test.p_value for test in tests])

    rows = []
    for test, corrected in zip(tests, corrected_values, strict=True):
        magnitude = stats.magnitude(test.effect.value)
        verdict = "~"
        if corrected < ALPHA and magnitude:
            better = test.pair[0] if test.effect.value > 0.5 else test.pair[1]
            verdict = f"{better} ({magnitude})"

        row = [test.subject, " : ".join(test.pair), *test.estimates, test.effect]
        rows.append([*row, p_value(test.p_value), p_value(corrected), verdict])
    return rows


def failure_table(comparison: Comparison) -> Table:
    """Returns the classes of the failures, and the lengths of minimised schedules."""
    rows = []
    for bug in comparison.bugs:
        for name in comparison.contenders:
            found = [trial for trial in comparison.of(name, bug) if trial["found"] is not None]
            lengths = [trial["minimised"] for trial in found if trial["minimised"] is not None]
            length = float(np.median(lengths)) if lengths else "-"

            for failure, count in sorted(Counter(trial["found"] for trial in found).items()):
                rows.append([bug, name, failure, count, length])

    columns = ["bug", "contender", "failure", "trials", "choices after minimising"]
    return Table("Failures", columns, rows)


def reached_by(comparison: Comparison, contender: str) -> tuple[set[int], set[str]]:
    """Returns a sample of the states of a contender, and the names of its actions and failures."""
    states, names = set(), set()
    for trial in comparison.trials:
        if trial["contender"] != contender:
            continue

        names.update(f"failure {other}" for other in trial["others"])
        if trial["bug"] is None:
            names.update(f"action {action}" for action in trial["actions"])
            states.update(trial["states"])

    return set(sorted(states)[:MAX_STATES]), names


def overlap_table(comparison: Comparison) -> Table:
    """Returns the states, actions and failures that only one contender of a pair reached."""
    rows = []
    for first, second in comparison.pairs():
        first_states, first_names = reached_by(comparison, first)
        second_states, second_names = reached_by(comparison, second)

        counts = stats.overlap(first_states, second_states, kept=MAX_STATES)
        only_first = ", ".join(sorted(first_names - second_names)) or "-"
        only_second = ", ".join(sorted(second_names - first_names)) or "-"
        rows.append([f"{first} : {second}", *counts, only_first, only_second])

    columns = [
        "pair",
        "states: only the first",
        "both",
        "only the second",
        "else, only the first",
        "else, only the second",
    ]
    return Table("Reached by only one contender (estimates)", columns, rows)


def warnings(comparison: Comparison, trials: int) -> list[str]:
    """Returns the limits of the results."""
    notes = []
    tests = len(comparison.pairs()) * max(len(comparison.bugs), 1)
    if tests and stats.smallest_p(trials, trials) * tests >= ALPHA:
        notes.append(f"{trials} trials are too few for a significant difference")
    elif tests and trials < 20:
        notes.append(f"{trials} trials show only large differences: 20 to 30 trials are usual")

    for bug in comparison.bugs:
        if not any(trial["found"] for trial in comparison.trials if trial["bug"] == bug):
            notes.append(f"no contender found `{bug}`: the budget is too small to compare them")

    if others := sum(bool(trial["others"]) for trial in comparison.trials):
        notes.append(f"{others} trials had other failures, and each failure starts a new process")
    return notes
