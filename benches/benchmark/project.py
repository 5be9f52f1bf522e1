"""The repository root, and helpers shared by all subcommands."""

import shlex
import subprocess
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# Put before a command, these words make it end when the benchmark does.
ENDING_WITH_US = ["setpriv", "--pdeathsig=KILL"]


class Error(Exception):
    """A measurement that has no valid result."""


def run(command: list, codes=(0,), cwd: Path = ROOT, **settings) -> str:
    """Runs a command, checks its exit code, and returns its standard output."""
    words = [str(word) for word in command]
    done = subprocess.run(
        words,
        cwd=cwd,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        errors="replace",
        check=False,
        **settings,
    )

    if done.returncode not in codes:
        raise Error(
            f"`{shlex.join(words)}` ended with exit code {done.returncode}\n{done.stdout[-4000:]}"
        )
    return done.stdout.strip()


def read_toml(path: str | Path) -> dict:
    return tomllib.loads((ROOT / path).read_text(encoding="utf-8"))


def select(table: dict, names: list[str]) -> dict:
    """Returns the entries that the command line names, or all of them if it names none."""
    for name in names:
        if name not in table:
            raise Error(f"unknown name '{name}': expected one of {', '.join(table)}")
    return {name: table[name] for name in names or table}


def print_section(name: str) -> None:
    """Starts a part of the output that the benchmarks page can show on its own."""
    print(f"\n## {name}\n")


def print_table(columns: list[str], rows: list[list]) -> None:
    """Prints a Markdown table."""
    for row in [columns, ["---"] * len(columns), *rows]:
        print(f"| {' | '.join(map(str, row))} |")
