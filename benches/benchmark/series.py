"""Runs the measurements in benches/series.toml, and updates their result files and the page.

  bench.py series --list
  bench.py series
  bench.py series late-messages known-library-bugs

Run it again to resume. A part is done once its result file names the current commit and command.
Commits that change only documents, results or the plan do not count. Needs micromamba, and
`.ci/setup systems further-systems cargo-fuzz experiment`.
"""

import argparse
import json
import shlex
import sys
from dataclasses import dataclass

from . import cpu, page, project
from .project import ROOT, Error, print_table, read_toml

PLAN = "benches/series.toml"

# The paths that can affect a measurement.
CODE = [".", ":!*.md", ":!docs/images", ":!benches/results", f":!{PLAN}"]


@dataclass
class Part:
    """An entry in the plan."""

    name: str
    command: str
    # An estimate, which includes the builds that no earlier part needs.
    cpu_minutes: int
    # The file for the command's `--results`. Without one, an interrupted part starts over.
    journal: str | None = None

    def is_done(self, commit: str) -> bool:
        path = page.RESULTS / f"{self.name}.toml"
        result = read_toml(path) if path.exists() else {}
        return (result.get("commit"), result.get("command")) == (commit, self.command)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("parts", nargs="*", metavar="PART", help="[default: all]")
    parser.add_argument("--list", action="store_true", help="only show what is left to do")


def read_plan() -> dict[str, Part]:
    return {name: Part(name, **entry) for name, entry in read_toml(ROOT / PLAN).items()}


def run(args: argparse.Namespace) -> bool:
    commit = git("log", "-1", "--format=%H", "--", *CODE)[:8]
    parts = project.select(read_plan(), args.parts).values()
    parts = [part for part in parts if not part.is_done(commit)]

    rows = [[part.name, part.cpu_minutes] for part in parts]
    total = ["total", sum(part.cpu_minutes for part in parts)]
    print_table([f"To do at {commit}", "Estimated CPU-minutes"], [*rows, total])
    if args.list:
        return True

    failed = []
    for part in parts:
        check_code(commit)
        try:
            measure(part, commit)
        except Error as error:
            print(f"error: {part.name}: {error}", file=sys.stderr)
            failed.append(part.name)
        page.run(args)

    if failed:
        raise Error(f"these parts failed, and keep their old results: {', '.join(failed)}")
    print(f"Check that the text of {page.PAGE} still agrees with its tables.")
    return True


def git(*arguments: str) -> str:
    return project.run(["git", *arguments], cwd=ROOT)


def check_code(commit: str) -> None:
    if changed := git("diff", "--name-only", commit, "--", *CODE):
        raise Error(f"these files differ from {commit}: commit or revert them\n{changed}")


def measure(part: Part, commit: str) -> None:
    command = shlex.split(part.command)
    if part.journal:
        directory = ROOT / "target/series" / commit
        directory.mkdir(parents=True, exist_ok=True)
        command.append(f"--results={directory / part.journal}")

    print(f"\n== {part.name}")
    before = cpu.seconds_of_children()
    output = project.run(command, cwd=ROOT)
    minutes = (cpu.seconds_of_children() - before) / 60
    print(f"{output}\n\n{part.name} took {minutes:.1f} CPU-minutes")

    check_code(commit)
    header = f'commit = "{commit}"\ncommand = {json.dumps(part.command)}'
    text = f"{header}\noutput = '''\n{output}\n'''\n"
    (page.RESULTS / f"{part.name}.toml").write_text(text, encoding="utf-8")
