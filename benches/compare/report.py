"""Prints the tables of a comparison as Markdown and draws its curves."""

from __future__ import annotations

import math
from dataclasses import dataclass
from pathlib import Path

from .stats import Estimate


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
    digits = 0 if abs(value) >= 100 else 1 if abs(value) >= 10 else 2 if abs(value) >= 1 else 3
    text = f"{value:,.{digits}f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def p_value(value: float) -> str:
    """Returns a p-value with three digits."""
    return "<0.001" if value < 0.001 else f"{value:.3f}"


def percent(share: Estimate) -> str:
    """Returns the interval of a share in per cent."""
    return f"{100 * share.low:.0f} % to {100 * share.high:.0f} %"


def draw(comparison, folder: Path) -> list[Path]:
    """Draws a curve for each bug and one for the growth of the model states. Needs matplotlib."""
    import matplotlib  # Only needed here.

    matplotlib.use("svg")
    from matplotlib import pyplot

    paths = []
    for bug in [*comparison.bugs, None]:
        figure, axes = pyplot.subplots(figsize=(8, 5))
        for name in comparison.contenders:
            if bug:
                comparison.times(name, bug, "executions").curve().plot_survival_function(
                    ax=axes, label=name
                )
            for index, trial in enumerate([] if bug else comparison.of(name, None)):
                color = f"C{comparison.contenders.index(name)}"
                samples = trial["samples"]
                axes.plot(
                    [s[0] for s in samples],
                    [s[3] for s in samples],
                    color,
                    lw=0.8,
                    label="" if index else name,
                )
        if axes.has_data():
            axes.set(
                xlabel="executions",
                ylabel=f"share of trials without {bug}" if bug else "model states",
            )
            axes.legend()
            paths.append(folder / f"{bug or 'states'}.svg")
            figure.savefig(paths[-1])
        pyplot.close(figure)
    return paths
