"""Copies the files in benches/results to the benchmarks page.

NAME.toml replaces the text between `<!-- result NAME -->` and `<!-- end -->`. Its keys are:

  commit    the commit that was measured
  command   the command that measured it, if one was recorded
  output    the result, as Markdown
  note      optional: a caveat that applies only to this measurement
"""

import argparse
import re

from .project import ROOT, read_toml

PAGE = ROOT / "docs/reference/benchmarks.md"
RESULTS = ROOT / "benches/results"

BLOCK = re.compile(r"<!-- result (\S+) -->.*?<!-- end -->", re.DOTALL)


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    pass


def run(_args: argparse.Namespace) -> bool:
    PAGE.write_text(updated(), encoding="utf-8")
    return True


def updated() -> str:
    return BLOCK.sub(lambda block: render(block[1]), PAGE.read_text(encoding="utf-8"))


def render(name: str) -> str:
    result = read_toml(RESULTS / f"{name}.toml")
    command = f": `{result['command']}`" if "command" in result else ""
    caption = f"Commit {result['commit']}{command}. {result.get('note', '')}".strip()
    return f"<!-- result {name} -->\n{result['output']}\n<small>{caption}</small> <!-- end -->"
