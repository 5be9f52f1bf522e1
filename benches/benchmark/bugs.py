"""Reads the bug lists, and selects the bugs named on the command line."""

import argparse
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

from .project import ROOT, Error, read_toml

LISTS = {
    "corpus": "benches/corpus_bugs.toml",
    "databases": "benches/database_bugs.toml",
    "goals": "benches/goal_bugs.toml",
    "hard": "benches/hard_bugs/bugs.toml",
    "known": "benches/known_bugs/*.toml",
    "mature": "benches/mature_bugs.toml",
    "mutants": "benches/slow_mutants.toml",
    "search": "benches/search.toml",
    "servers": "benches/server_bugs/bugs.toml",
}


@dataclass
class Bug:
    """An entry in a bug list. Paths are relative to the repository root."""

    name: str
    target: str
    # A failure counts as this bug only if its signature contains one of these strings. By default,
    # any failure counts that the system does not have without the `changes`.
    signatures: list[str] = field(default_factory=lambda: [""])
    # The minimised schedule of the failure must also match all of these regular expressions.
    choices: list[str] = field(default_factory=list)
    options: list[str] = field(default_factory=list)
    # A schedule that reproduces the bug.
    schedule: str | None = None

    # The repository and the path of a public spec, for the target's option `--spec`.
    spec: list[str] | None = None

    # The edits that put the bug back into the tested version. changes.py explains them.
    changes: list[dict] = field(default_factory=list)
    # The further options with which the target checks symptoms instead of the spec.
    symptom_options: list[str] = field(default_factory=list)

    # The canaries that each trial times, in place of one bug. benches/canaries explains them.
    canaries: list[str] = field(default_factory=list)

    # The number of a mutant in the target's suite, in benches/mutants.toml.
    mutant: int | None = None

    # A server's cluster file. The `install` script next to it installs a given version, and the
    # `build` script, if any, prepares the default one.
    cluster: str | None = None
    # If the cluster file extends `imported.toml`, the options of `modelfuzz new` that write that
    # file. `{program}` stands for the installed version.
    imports: list[str] = field(default_factory=list)
    # The version with the bug. For a server, `debian` is the default of its cluster file.
    version: str | None = None
    # A version without the bug, and its options if they differ.
    fixed: str | None = None
    fixed_options: list[str] | None = None

    # The number of trials, and the limit of each trial in CPU-seconds.
    trials: int = 10
    limit: float = 60
    # Whether the corpus starts with a trivial schedule, which makes a search mature at once.
    is_mature: bool = False

    group: str | None = None
    summary: str | None = None
    reference: str | None = None

    def has_signature(self, signature: str) -> bool:
        return any(part in signature for part in self.signatures)

    def has_choices(self, schedule: Path) -> bool:
        """Returns whether a minimised schedule contains the choices that identify this bug."""
        if not self.choices:
            return True

        lines = schedule.read_text(encoding="utf-8").splitlines()
        text = "\n".join(line for line in lines if line and not line.startswith("#"))
        return all(re.search(pattern, text, re.MULTILINE) for pattern in self.choices)

    def with_default_size(self) -> Bug:
        """Returns the bug without the options that would tell a search where to look."""
        hints = ("--nodes=", "--max-choices=")
        return replace(self, options=[it for it in self.options if not it.startswith(hints)])

    def in_fixed_version(self) -> Bug:
        options = self.options if self.fixed_options is None else self.fixed_options
        return replace(self, version=self.fixed, options=options)

    def labels(self) -> set[str]:
        """Returns the words that select this bug on the command line."""
        labels = {self.name, self.group, self.target, self.version}
        return (labels | {self.group and f"{self.group}/{self.target}"}) - {None}


def read(name: str) -> list[Bug]:
    """Returns the bugs in a list, with the `defaults` table of their file applied.

    An entry with the key `list` refers to a bug of that list, and overrides some of its keys.
    """
    bugs = []
    for table in tables(name):
        for entry in table["bugs"]:
            keys = table.get("defaults", {}) | entry
            if other := keys.pop("list", None):
                bugs.append(replace(named(keys["name"], other), **keys))
            else:
                bugs.append(Bug(**keys))
    return bugs


def named(name: str, list_name: str) -> Bug:
    for bug in read(list_name):
        if bug.name == name:
            return bug
    raise Error(f"the list '{list_name}' has no bug '{name}': correct the entry that refers to it")


def tables(name: str) -> list[dict]:
    return [read_toml(path) for path in sorted(ROOT.glob(LISTS[name]))]


def adapters() -> dict[str, dict]:
    """Returns the `adapter` tables, which say how to build a target with another library."""
    with_adapter = [table for table in tables("known") if "adapter" in table]
    return {table["defaults"]["target"]: table["adapter"] for table in with_adapter}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("list", choices=LISTS, help="the list of bugs")
    add(
        "names",
        nargs="*",
        metavar="NAME",
        help="bugs, versions, groups, targets, or GROUP/TARGET [default: all]",
    )
    add("--fixed", action="store_true", help="use the versions that have a fix")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use prebuilt binaries")


def select(args: argparse.Namespace) -> list[Bug]:
    """Returns the bugs that the arguments select."""
    bugs = read(args.list)

    labels = set().union(*(bug.labels() for bug in bugs))
    for name in args.names:
        if name not in labels:
            raise Error(f"unknown name '{name}': expected one of {', '.join(sorted(labels))}")

    if args.names:
        bugs = [bug for bug in bugs if bug.labels() & set(args.names)]
    if args.fixed:
        bugs = [bug.in_fixed_version() for bug in bugs if bug.fixed]

    if not bugs:
        raise Error("none of these bugs has a fixed version: remove --fixed")
    return bugs
