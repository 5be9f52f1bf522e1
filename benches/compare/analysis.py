"""Computes the tables of a comparison from its trials."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import combinations

import numpy as np

from . import stats
from .report import Table, number, p_value, percent
from .stats import ALPHA, Estimate, Times
from .trial import SAMPLE, STATES_KEPT

# The units of effort: the name, the field of a trial that has the total, and the column of its samples with a factor.
UNITS = (
    ("executions", "executions", 0, 1),
    ("seconds", "seconds", 1, 1000),
    ("CPU seconds", "cpu_seconds", 2, 1000),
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


def bug_tables(comparison: Comparison) -> list[Table]:
    """Returns how soon each contender finds each bug, and how the contenders differ."""
    tables = []
    for unit, key, _, _ in UNITS if comparison.bugs else ():
        rows, pairs = [], []
        for bug in comparison.bugs:
            groups = {name: comparison.times(name, bug, key) for name in comparison.contenders}
            end = stats.horizon(list(groups.values()))
            for name, times in groups.items():
                found, count = int(times.found.sum()), len(times.time)
                rows.append([
                    bug, name, f"{found}/{count}", percent(stats.share(found, count)), times.median(),
                    stats.time_per_bug(float(times.time.sum()), found), times.mean(end)[0], end,
                ])  # fmt: skip
            for first, second in comparison.pairs():
                pairs.append([bug, *compare_times(first, groups[first], second, groups[second])])
        columns = [
            "bug",
            "contender",
            "found",
            "share",
            f"median {unit}",
            f"{unit} per bug",
            f"mean {unit}, at most the limit",
            "limit",
        ]
        tables.append(Table(f"{unit[0].upper()}{unit[1:]} until the bug is found", columns, rows))
        columns = [
            "bug",
            "pair",
            "ratio of means",
            "difference of means",
            "A12: first is sooner",
            "log-rank p",
        ]
        tables.append(Table("", [*columns, "corrected p", "sooner"], correct(pairs)))
    return tables


def compare_times(first: str, a: Times, second: str, b: Times) -> list:
    """Compares how soon two contenders find a bug."""
    end = stats.horizon([a, b])
    # Trials that did not find the bug before the limit count as later than all others.
    sooner_a, sooner_b = (
        np.where(times.found & (times.time <= end), times.time, 1e300).tolist() for times in (a, b)
    )
    effect = stats.a12(sooner_b, sooner_a)
    return [
        (first, second),
        stats.ratio(a, b),
        stats.difference(a, b),
        effect,
        stats.log_rank(a, b),
    ]


def coverage_tables(comparison: Comparison) -> list[Table]:
    """Returns the coverage after equal numbers of executions, seconds and CPU seconds."""
    tables = []
    trials = {name: comparison.of(name, None) for name in comparison.contenders}
    every = [trial for group in trials.values() for trial in group if trial["samples"]]
    for unit, key, column, factor in UNITS if every else ():
        end = min(trial["samples"][-1][column] for trial in every) / factor
        measures = {
            name: {
                who: [at(trial, column, field, end * factor) for trial in group]
                for who, group in trials.items()
            }
            for name, field in MEASURES
        }
        if key != "executions":
            measures[f"executions per {unit[:-1]}"] = {
                who: [trial["executions"] / trial[key] for trial in group]
                for who, group in trials.items()
            }
        rows, pairs = [], []
        for name, groups in measures.items():
            if not any(map(any, groups.values())):
                continue  # A spec need not have coverage keys.
            for who, values in groups.items():
                rows.append([name, who, stats.median(values), min(values), max(values)])
            for first, second in comparison.pairs():
                a, b = groups[first], groups[second]
                pairs.append([name, (first, second), stats.a12(a, b), stats.mann_whitney(a, b)])
        tables.append(
            Table(
                f"Coverage after {number(end)} {unit}",
                ["measure", "contender", "median", "least", "greatest"],
                rows,
            )
        )
        columns = [
            "measure",
            "pair",
            "A12: first has more",
            "Mann-Whitney p",
            "corrected p",
            "more",
        ]
        tables.append(Table("", columns, correct(pairs)))
    return tables


def at(trial: dict, column: int, field: int, place: float) -> float:
    """Returns the coverage of a trial at a place of its curve, interpolated between samples."""
    samples = np.array([[0] * len(SAMPLE), *trial["samples"]], dtype=float)
    return float(np.interp(place, samples[:, column], samples[:, field]))


def correct(pairs: list[list]) -> list[list]:
    """Replaces the last value, a p-value, by the p-value, the corrected one, and the better contender.

    The value before must be the effect size. `~` means that the difference is not significant.
    """
    rows = []
    for row, corrected in zip(pairs, stats.holm([row[-1] for row in pairs])):
        pair = next(value for value in row if isinstance(value, tuple))
        effect = next(value for value in reversed(row) if isinstance(value, Estimate)).value
        better = f"{pair[0] if effect > 0.5 else pair[1]} ({stats.magnitude(effect)})"
        verdict = better if corrected < ALPHA and stats.magnitude(effect) else "~"
        row = [" : ".join(value) if isinstance(value, tuple) else value for value in row[:-1]]
        rows.append([*row, p_value(pairs[len(rows)][-1]), p_value(corrected), verdict])
    return rows


def failure_table(comparison: Comparison) -> Table:
    """Returns the classes of the failures, and the lengths of minimised schedules."""
    rows = []
    for bug in comparison.bugs:
        for name in comparison.contenders:
            found = [trial for trial in comparison.of(name, bug) if trial["found"] is not None]
            lengths = [trial["minimised"] for trial in found if trial["minimised"] is not None]
            for failure in sorted({trial["found"] for trial in found}):
                count = sum(trial["found"] == failure for trial in found)
                rows.append(
                    [bug, name, failure, count, float(np.median(lengths)) if lengths else "-"]
                )
    return Table(
        "Failures", ["bug", "contender", "failure", "trials", "choices after minimising"], rows
    )


def overlap_table(comparison: Comparison) -> Table:
    """Returns what only one contender of each pair reached, in all of its trials."""
    rows = []
    for pair in comparison.pairs():
        states = [set(), set()]
        others = [set(), set()]
        for side, name in enumerate(pair):
            for trial in comparison.trials:
                if trial["contender"] == name:
                    others[side] |= {f"failure {other}" for other in trial["others"]}
                    if trial["bug"] is None:
                        others[side] |= {f"action {action}" for action in trial["actions"]}
                        states[side] |= set(trial["states"])
        smallest = [set(sorted(part)[:STATES_KEPT]) for part in states]
        only_first, both, only_second = stats.overlap(*smallest, kept=STATES_KEPT)
        first, second = (", ".join(sorted(a - b)) or "-" for a, b in (others, others[::-1]))
        rows.append([" : ".join(pair), only_first, both, only_second, first, second])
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
    """Returns what limits the results."""
    notes = []
    tests = len(comparison.pairs()) * max(len(comparison.bugs), 1)
    if tests and stats.smallest_p(trials, trials) * tests >= ALPHA:
        notes.append(f"{trials} trials are too few for a significant difference")
    elif tests and trials < 20:
        notes.append(f"{trials} trials show only large differences: 20 to 30 trials are usual")
    for bug in comparison.bugs:
        if not any(
            trial["found"] for name in comparison.contenders for trial in comparison.of(name, bug)
        ):
            notes.append(f"no contender found `{bug}`: the budget is too small to compare them")
    if others := sum(bool(trial["others"]) for trial in comparison.trials):
        notes.append(
            f"{others} trials had other failures; each costs a trial the time to start a new process"
        )
    return notes
