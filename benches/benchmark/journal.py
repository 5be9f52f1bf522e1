"""Stores finished trials as JSON Lines, so that an interrupted measurement can resume."""

import argparse
import json
from collections.abc import Callable
from pathlib import Path


def add_argument(parser: argparse.ArgumentParser) -> None:
    text = "store the trials, and reuse stored ones; use a new file after changing the code"
    parser.add_argument("--results", type=Path, metavar="FILE", help=text)


def run_once(path: Path | None, key: str, trial: Callable, *arguments):
    """Returns the stored result for a key, or else runs the trial and stores its result."""
    if path and path.exists():
        stored = dict(map(json.loads, path.read_text(encoding="utf-8").splitlines()))
        if key in stored:
            return stored[key]

    result = trial(*arguments)
    if path:
        with path.open("a", encoding="utf-8") as file:
            file.write(json.dumps([key, result]) + "\n")
    return result
