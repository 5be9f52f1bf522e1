"""Reads the bugs and the contenders of `benchmark.toml`."""

from __future__ import annotations

import shlex
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

from compare import known_bugs
from compare.target import TargetError

FOLDER = Path(__file__).resolve().parent
TABLE = FOLDER / "benchmark.toml"
# The bugs of `examined` were held out in earlier measurements.
HALVES = ("tuning", "examined", "held-out")


@dataclass
class Bug:
    """A bug of the benchmark. Paths are relative to the root of the project."""

    name: str
    half: str
    # The name of a fuzz target, or of the binary of a known bug, such as `raft_rs_0_7_0`.
    binary: str
    options: list[str]
    # Parts of the names of the failures that are this bug.
    classes: list[str]
    schedule: str
    # The checks that detect the harm of the bug without the spec, separated by commas.
    oracles: str | None = None
    # The limit of a trial in CPU-seconds.
    limit: float = 60
    trials: int = 10

    def known_bug(self) -> str | None:
        """Returns the name of a known bug that has the same binary."""
        for bug in known_bugs.read():
            if known_bugs.binary_name(bug.target, bug.version) == self.binary:
                return bug.name
        return None


@dataclass(frozen=True)
class Source:
    """A version of the source code: a commit with an optional patch, or the working tree."""

    commit: str | None = None
    patch: str | None = None


@dataclass
class Contender:
    """A version and a configuration of the search."""

    name: str
    options: list[str] = field(default_factory=list)
    # The commit of the binaries, or `None` for the working tree.
    commit: str | None = None
    # A file that adds newer bugs to the commit, relative to the root of the project.
    patch: str | None = None

    def source(self) -> Source:
        """Returns the source code of the contender's binaries."""
        return Source(self.commit, self.patch)

    def can_detect(self, bug: Bug) -> bool:
        """Returns whether the contender has a check that fails for the bug."""
        return self.has_spec() or bug.oracles is not None

    def options_for(self, bug: Bug) -> list[str]:
        """Returns the options of the binary."""
        if self.has_spec():
            return [*bug.options, *self.options]

        options = [option for option in bug.options if not option.startswith("--oracles=")]
        return [*options, *self.options, f"--oracles={bug.oracles}"]

    def classes_for(self, bug: Bug) -> list[str]:
        """Returns parts of the names of the failures that count as the bug."""
        # A bug that selects its own checks has classes that need no spec.
        if self.has_spec() or f"--oracles={bug.oracles}" in bug.options:
            return bug.classes
        return [f"{oracle}: " for oracle in bug.oracles.split(",")]

    def has_spec(self) -> bool:
        """Returns whether the contender checks executions against the spec."""
        return "--no-model" not in self.options


def read_bugs(names: list[str]) -> list[Bug]:
    """Returns the bugs with these names or in these halves. An empty list selects all bugs."""
    bugs = [Bug(**entry) for entry in tomllib.loads(TABLE.read_text(encoding="utf-8"))["bugs"]]

    valid = [*HALVES, *(bug.name for bug in bugs)]
    for name in names:
        if name not in valid:
            raise TargetError(f"no such bug or half: `{name}` (choose from {', '.join(valid)})")
    return [bug for bug in bugs if not names or bug.name in names or bug.half in names]


def read_contenders(texts: list[str]) -> list[Contender]:
    """Returns a contender for each `NAME` or `NAME: OPTIONS`. An empty list selects the table."""
    table = tomllib.loads(TABLE.read_text(encoding="utf-8"))["contenders"]

    contenders = []
    for text in texts or table:
        name, colon, options = text.partition(":")
        if colon:
            contenders.append(Contender(name, shlex.split(options)))
        elif name in table:
            contenders.append(Contender(name, **table[name]))
        else:
            raise TargetError(
                f"no such contender: `{name}` (choose from {', '.join(table)}, "
                f"or write `{name}: OPTIONS`)"
            )
    return contenders
