"""Plots the results of `bench.py experiment`."""

import statistics
from pathlib import Path

from matplotlib import pyplot, ticker

from .experiment import Contender, Results, Trial, common_length, states_at

AXES = {"executions": "executions", "seconds": "CPU-seconds"}
POINTS = 40


def plot(results: Results, path: Path) -> None:
    """Draws a block for each setting, with a column per target and a row per unit of effort."""
    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "modelfuzz", "font.size": 9})
    figure = pyplot.figure(figsize=(9, 4.6 * len(results)), layout="constrained")
    figure.suptitle("Lines are medians, and bands span all trials. Higher is better.")

    blocks = figure.subfigures(len(results), hspace=0.04)
    for block, (title, targets) in zip(blocks, results.items(), strict=True):
        block.suptitle(title, fontsize=12, fontweight="bold")
        panels = block.subplots(len(AXES), len(targets))

        for column, (target, rows) in enumerate(targets.items()):
            panels[0][column].set_title(target)
            for row, axis in enumerate(AXES):
                draw_panel(panels[row][column], rows, axis)
                panels[row][0].set_ylabel("distinct spec states")

        entries = panels[0][0].get_legend_handles_labels()
        block.legend(*entries, loc="outside lower center", ncols=3, frameon=False)

    figure.savefig(path, metadata={"Date": None})


def draw_panel(panel, rows: dict[Contender, list[Trial]], axis: str) -> None:
    length = common_length(rows, axis)
    positions = [length * (point / POINTS) for point in range(POINTS + 1)]

    for contender, trials in rows.items():
        states = [[states_at(trial, axis, at) for trial in trials] for at in positions]
        medians, lowest, highest = (list(map(f, states)) for f in (statistics.median, min, max))

        panel.plot(positions, medians, color=contender.colour, label=contender.label)
        panel.fill_between(positions, lowest, highest, color=contender.colour, alpha=0.2, lw=0)

    panel.set_xlabel(AXES[axis])
    panel.yaxis.set_major_formatter(ticker.EngFormatter(sep=""))
