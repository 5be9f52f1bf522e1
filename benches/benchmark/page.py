"""Copies the results in benches/results to the benchmarks page.

The value of KEY in NAME.toml replaces the text between `<!-- result NAME/KEY -->` and `<!-- end -->`.
The block stays empty until that file exists. A result has these keys:

  commit    the commit that was measured
  cpu       the model of the CPU, if one was recorded
  command   the command that measured it, if one was recorded
  output    the full result, as Markdown
  note      optional: a caveat that applies only to this measurement

Each section `## KEY` of a command's output, such as its summary, becomes a further key.
"""

import argparse
import re
from pathlib import Path

from .project import ROOT, read_toml

PAGE = ROOT / "docs/reference/benchmarks.md"
RESULTS = ROOT / "benches/results"

BLOCK = re.compile(r"<!-- result (\S+)/(\S+) -->.*?<!-- end -->", re.DOTALL)


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    pass


def run(_args: argparse.Namespace) -> bool:
    PAGE.write_text(updated(RESULTS), encoding="utf-8")
    return True


def updated(results: Path) -> str:
    def render(block: re.Match) -> str:
        path = results / f"{block[1]}.toml"
        text = read_toml(path)[block[2]] if path.exists() else ""
        return f"<!-- result {block[1]}/{block[2]} -->\n{text}<!-- end -->"

    return BLOCK.sub(render, PAGE.read_text(encoding="utf-8"))


def keys_shown(name: str) -> set[str]:
    """Returns the keys of a result that appear on the page."""
    return {key for it, key in BLOCK.findall(PAGE.read_text(encoding="utf-8")) if it == name}
