"""Plots the results of `bench.py depth`."""

from pathlib import Path

from matplotlib import pyplot, ticker

from .depth import SEARCHES, Cells, Family

# The colour and the marker of each search in the plot.
STYLES = {"random": ("#777777", "s"), "edges": ("#e69f00", "^"), "model": ("#0072b2", "o")}
COLUMNS = 3


def plot(results: list[tuple[Family, Cells]], trials: int, runs: int, path: Path) -> None:
    """Draws a panel for each family, followed by the legend."""
    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "modelfuzz", "font.size": 10})
    rows = len(results) // COLUMNS + 1
    figure = pyplot.figure(figsize=(9, 2.7 * rows), layout="constrained")
    figure.supylabel("executions to find the bug (lower is better)", fontsize=10)
    panels = figure.subplots(rows, COLUMNS, sharey=True, squeeze=False).flatten()

    for panel, (family, cells) in zip(panels, results, strict=False):
        draw_panel(panel, family, cells, trials * runs)
    for panel in panels[len(results) :]:
        panel.axis("off")

    title = f"Each point: {trials} trials of\nat most {runs:,} executions"
    entries = panels[0].get_legend_handles_labels()
    panels[len(results)].legend(*entries, title=title, loc="center", frameon=False)
    figure.savefig(path, metadata={"Date": None})


def draw_panel(panel, family: Family, cells: Cells, budget: int) -> None:
    # A search without a find appears in a band above all measurable values.
    not_found = 4 * budget
    panel.axhspan(not_found / 2, not_found * 2, color="#eeeeee")

    for search, (colour, marker) in STYLES.items():
        row = cells.get(search, {})
        values = [it.executions / it.finds if it.finds else not_found for it in row.values()]
        panel.plot(list(row), values, color=colour, marker=marker, label=SEARCHES[search].label)

    panel.set_title(family.name + (" (held out)" if family.is_held_out else ""), fontsize=11)
    panel.set_xlabel(f"depth: {family.unit}")
    panel.set_xticks(family.depths)

    powers = [10**exponent for exponent in range(len(str(budget)))]
    panel.set_yscale("log")
    panel.set_ylim(3, not_found * 2)
    panel.set_yticks([*powers[1:], not_found], [*(f"{it:,}" for it in powers[1:]), "not found"])
    panel.yaxis.set_minor_locator(ticker.NullLocator())
