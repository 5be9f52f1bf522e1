"""Presents trials as Markdown tables and as a plot."""

from __future__ import annotations

import math
from collections import defaultdict
from pathlib import Path

import matplotlib
import numpy as np
from compare import stats
from compare.stats import Estimate, Times
from matplotlib.figure import Figure

from .results import Record
from .speedup import Speedup, speedup
from .table import HALVES, Bug

# The trials of each contender, by the name of the bug.
Groups = dict[str, dict[str, list[Record]]]

LEGEND = """\
Times are CPU-seconds, and parentheses contain 95 % intervals. A speedup is a ratio of times per
find. It is a bound (≥ or ≤) if one contender never found some bug, and uncertain (~) if both did."""


def group(records: list[Record], bugs: list[Bug], half: str) -> Groups:
    """Returns the trials of the bugs in one half."""
    names = [bug.name for bug in bugs if bug.half == half]
    groups = defaultdict(dict)
    for record in records:
        if record.bug in names:
            groups[record.contender].setdefault(record.bug, []).append(record)
    return dict(groups)


def times(trials: list[Record]) -> Times:
    seconds = np.array([trial.seconds for trial in trials])
    return Times(seconds, np.array([trial.found is not None for trial in trials]))


def number(value: float) -> str:
    if math.isinf(value):
        return "∞"
    return f"{value:,.0f}" if value >= 10 else f"{value:.2g}"


def interval(estimate: Estimate) -> str:
    return f"{number(estimate.value)} ({number(estimate.low)} to {number(estimate.high)})"


def bounded(result: Speedup) -> str:
    """Returns a speedup with a sign that says whether it is a bound."""
    signs = {(False, False): "", (True, False): "≥ ", (False, True): "≤ ", (True, True): "~ "}
    return signs[result.may_be_higher, result.may_be_lower] + interval(result.estimate)


def markdown(header: list[str], rows: list[list]) -> str:
    lines = [header, ["---"] * len(header), *rows]
    return "\n".join(f"| {' | '.join(map(str, line))} |" for line in lines)


def summary(trials: list[Record]) -> list:
    """Returns the cells that describe the trials of one contender and one bug."""
    sample = times(trials)
    finds, total = int(sample.found.sum()), sample.time.sum()
    executions = sum(trial.executions for trial in trials)
    median = sample.median()

    return [
        f"{finds}/{len(trials)}",
        f"> {number(sample.time.max())}" if math.isinf(median.value) else interval(median),
        interval(stats.time_per_bug(total, finds)) if finds else f"none in {number(total)}",
        number(executions / finds) if finds else f"none in {executions:,}",
        sum(sum(trial.others.values()) for trial in trials),
        ", ".join(sorted({trial.commit for trial in trials})),
    ]


def table_of_bugs(groups: Groups, bugs: list[Bug]) -> str:
    rows = []
    for bug in bugs:
        for contender, trials in groups.items():
            if bug.name in trials:
                rows.append([bug.name, contender, *summary(trials[bug.name])])

    header = ["bug", "contender", "finds", "median", "time per find", "executions per find"]
    return markdown([*header, "other failures", "commit"], rows)


def table_of_speedups(groups: Groups, subject: str) -> str:
    """Compares the subject with each other contender, on the bugs that both have trials for."""
    rows = []
    for other, trials in groups.items():
        shared = [bug for bug in trials if bug in groups[subject]]
        if other == subject or not shared:
            continue

        pairs = {bug: (times(groups[subject][bug]), times(trials[bug])) for bug in shared}
        singles = {bug: speedup([pair]) for bug, pair in pairs.items()}
        _, worst = min((single.estimate.value, bug) for bug, single in singles.items())
        mean = speedup(list(pairs.values()))
        rows.append([other, len(shared), bounded(mean), f"{worst}: {bounded(singles[worst])}"])

    return markdown([f"speedup of {subject} over", "bugs", "geometric mean", "worst"], rows)


def tables(records: list[Record], bugs: list[Bug], subject: str) -> str:
    """Returns the tables of all halves. The last contender replaces a subject without trials."""
    parts = [LEGEND]
    for half in HALVES:
        groups = group(records, bugs, half)
        if groups:
            parts += [f"### The {half} half", table_of_bugs(groups, bugs)]
        if len(groups) > 1:
            parts.append(table_of_speedups(groups, subject if subject in groups else [*groups][-1]))
    return "\n\n".join(parts)


def bugs_found(trials_by_bug: dict[str, list[Record]], seconds: float) -> float:
    """Returns the mean number of bugs that are found if each bug gets this CPU time."""
    samples = map(times, trials_by_bug.values())
    return sum(np.mean(sample.found & (sample.time <= seconds)) for sample in samples)


def plot(records: list[Record], bugs: list[Bug], path: Path) -> None:
    """Writes an SVG file with the bugs found against CPU time, for each half with trials."""
    contenders = list(dict.fromkeys(record.contender for record in records))
    start = min(record.seconds for record in records) / 2
    halves = [half for half in HALVES if group(records, bugs, half)]
    figure = Figure(figsize=(5 * max(1, len(halves)), 4), layout="constrained")

    for column, half in enumerate(halves, 1):
        axes = figure.add_subplot(1, len(halves), column)
        for contender, by_bug in group(records, bugs, half).items():
            trials = [trial for trials in by_bug.values() for trial in trials]
            end = max(trial.limit for trial in trials)
            steps = sorted({start, end, *(trial.seconds for trial in trials)})
            axes.step(
                steps,
                [bugs_found(by_bug, step) for step in steps],
                where="post",
                color=f"C{contenders.index(contender)}",
                label=f"{contender} ({len(by_bug)} bugs)",
            )
            axes.legend(loc="upper left")

        axes.set(title=half, xscale="log", xlabel="CPU-seconds for each bug", ylabel="bugs found")
        axes.set_ylim(0, sum(bug.half == half for bug in bugs) + 0.2)

    # With these settings, the same trials give the same file.
    with matplotlib.rc_context({"svg.hashsalt": "modelfuzz", "svg.fonttype": "none"}):
        figure.savefig(path, metadata={"Date": None})
