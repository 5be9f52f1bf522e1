"""Prints the tables of a comparison as Markdown and draws its curves."""

from __future__ import annotations

import math
from dataclasses import dataclass
from pathlib import Path

from matplotlib.figure import Figure

from .stats import Estimate
from .trial import SAMPLE


@dataclass
class Table:
    """A table with a title. A table without a title continues the section of the table before."""

    title: str
    columns: list[str]
    rows: list[list]

    def __str__(self) -> str:
        lines = [
            self.columns,
            ["---"] * len(self.columns),
            *([cell(value) for value in row] for row in self.rows),
        ]
        title = f"## {self.title}\n\n" if self.title else ""
        return title + "\n".join(f"| {' | '.join(line)} |" for line in lines) + "\n"


def cell(value) -> str:
    """Returns a value as the text of a cell."""
    if isinstance(value, Estimate):
        return f"{number(value.value)} [{number(value.low)}, {number(value.high)}]"
    return value.replace("|", "\\|") if isinstance(value, str) else number(value)


def number(value: float) -> str:
    """Returns a number with at least three significant digits."""
    if math.isnan(value):
        return "-"
    if math.isinf(value):
        return "∞"

    digits = 3
    for bound in (1, 10, 100):
        if abs(value) >= bound:
            digits -= 1

    text = f"{value:,.{digits}f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def p_value(value: float) -> str:
    """Returns a p-value with three digits."""
    return "<0.001" if value < 0.001 else f"{value:.3f}"


def percent(share: Estimate) -> str:
    """Returns the interval of a share in per cent."""
    return f"{100 * share.low:.0f} % to {100 * share.high:.0f} %"


def draw(comparison, folder: Path) -> None:
    """Draws a chart for each bug, and a chart of the growth of the model states."""
    for bug in comparison.bugs:
        axes = Figure(figsize=(8, 5)).subplots()
        for name in comparison.contenders:
            curve = comparison.times(name, bug, "executions").curve()
            curve.plot_survival_function(ax=axes, label=name)
        save_chart(axes, f"share of trials without {bug}", folder / f"{bug}.svg")

    axes = Figure(figsize=(8, 5)).subplots()
    for colour, name in enumerate(comparison.contenders):
        for index, trial in enumerate(comparison.of(name, None)):
            executions = [sample[SAMPLE.index("executions")] for sample in trial["samples"]]
            states = [sample[SAMPLE.index("states")] for sample in trial["samples"]]
            # The legend names each contender once.
            axes.plot(executions, states, f"C{colour}", lw=0.8, label=name if index == 0 else "")

    if axes.has_data():
        save_chart(axes, "model states", folder / "states.svg")


def save_chart(axes, label: str, path: Path) -> None:
    axes.set(xlabel="executions", ylabel=label)
    axes.legend()
    axes.figure.savefig(path)
