"""Runs the measurements in benches/series.toml, and updates their result files and the page.

  bench.py series --smoke
  bench.py series --jobs=2
  bench.py series corpus check

Run it again to resume. A part is done once its result names the current commit, CPU and command. A
part that fails does not stop the others, but the page changes only when all are done.

The current commit is the last that changed more than documents, results, the plan or these scripts,
so repairing a script costs no finished trial. If the repair changes what a trial measures, delete
the part's result, and its directory in target/series.

Needs `.ci/setup systems tlc cargo-fuzz experiment`, and then `source .ci/environment`.
"""

import argparse
import json
import os
import platform
import re
import shlex
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from . import page, project
from .binaries import DIRECTORY_VARIABLE
from .mutants import positive
from .project import ENDING_WITH_US, ROOT, Error, print_table, read_toml

PLAN = "benches/series.toml"
PICTURES = "docs/images"

# All paths but those that a series writes.
INPUTS = [".", ":!benches/results", f":!{PICTURES}", ":!docs/reference/benchmarks.md"]

# The paths that a series measures.
CODE = [*INPUTS, ":!*.md", f":!{PLAN}", ":!benches/*.py"]

SECTION = re.compile(r"^## (\w+)$", re.MULTILINE)


@dataclass
class Part:
    """An entry in the plan."""

    name: str
    command: str
    # An estimate, without the builds.
    cpu_minutes: int
    # The further arguments for --smoke, which override those of the command.
    smoke: str = ""
    # Whether the command takes `--results`. Otherwise, an interrupted part starts over.
    has_journal: bool = False
    # The name of the file for the command's `--plot`.
    picture: str | None = None


@dataclass
class Series:
    """What a series measures, and where it writes."""

    commit: str
    cpu: str
    is_smoke: bool
    # Each part has a directory here, for its log, journal, binaries and failures.
    work: Path
    results: Path
    pictures: Path
    page: Path

    def origin(self, part: Part) -> dict[str, str]:
        command = f"{part.command} {part.smoke}".strip() if self.is_smoke else part.command
        return {"commit": self.commit, "cpu": self.cpu, "command": command}

    def is_done(self, part: Part) -> bool:
        path = self.results / f"{part.name}.toml"
        return path.exists() and self.origin(part).items() <= read_toml(path).items()


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help="[default: all]")
    add("--list", action="store_true", help="only show what is left to do")
    add("--jobs", type=positive, default=1, metavar="N", help="parts at once [default: 1]")
    add("--smoke", action="store_true", help="use tiny limits, and write to a temporary directory")


def read_plan() -> dict[str, Part]:
    return {name: Part(name, **entry) for name, entry in read_toml(ROOT / PLAN).items()}


def run(args: argparse.Namespace) -> bool:
    plan = read_plan()
    selected = project.select(plan, args.parts).values()
    series = start(args.smoke)
    parts = [part for part in selected if not series.is_done(part)]

    if not args.smoke:
        rows = [[part.name, part.cpu_minutes] for part in parts]
        total = ["total", sum(part.cpu_minutes for part in parts)]
        print_table([f"To do at {series.commit}", "CPU-minutes, without builds"], [*rows, total])
    if args.list:
        return True

    if not args.smoke and (changed := git("status", "--porcelain", "--", *INPUTS)):
        raise Error(f"the working tree is dirty: commit or revert these files\n{changed}")

    with ThreadPoolExecutor(args.jobs) as pool:
        passed = list(pool.map(lambda part: attempt(part, series, args.jobs), parts))

    if failed := [
        part.name for part, has_passed in zip(parts, passed, strict=True) if not has_passed
    ]:
        raise Error(f"these parts failed: {', '.join(failed)}; run the series again to resume")

    stale = [name for name, part in plan.items() if not series.is_done(part)]
    if stale and not args.smoke:
        raise Error(
            f"the page is unchanged, because these parts have no result for commit {series.commit} "
            f"on this CPU: {', '.join(stale)}; run the series without naming parts"
        )

    series.page.write_text(page.updated(series.results), encoding="utf-8")
    print(f"Check that the text of {series.page} still agrees with its tables.")
    return True


def start(is_smoke: bool) -> Series:
    commit = git("log", "-1", "--format=%H", "--", *CODE)[:8]
    if is_smoke:
        work = Path(tempfile.mkdtemp(prefix="modelfuzz-smoke-"))
        return Series(commit, cpu_model(), True, work, work, work, work / page.PAGE.name)

    work = ROOT / "target/series" / commit
    return Series(commit, cpu_model(), False, work, page.RESULTS, ROOT / PICTURES, page.PAGE)


def git(*arguments: str) -> str:
    return project.run(["git", *arguments], cwd=ROOT)


def cpu_model() -> str:
    # The kernel gives no name on ARM.
    name = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return name[1].strip() if name else platform.machine()


def attempt(part: Part, series: Series, jobs: int) -> bool:
    """Measures a part, and returns whether it has a result."""
    began = time.monotonic()
    try:
        check_code(series)
        output = measure(part, series, jobs)
        check_code(series)
        store(part, series, output)
    except (Error, OSError) as error:
        print(f"error: {part.name}: {error}", file=sys.stderr)
        return False

    print(f"{part.name} is done after {(time.monotonic() - began) / 60:.1f} minutes")
    return True


def check_code(series: Series) -> None:
    if not series.is_smoke and (changed := git("diff", "--name-only", series.commit, "--", *CODE)):
        raise Error(
            f"these files differ from {series.commit}: revert them, and if the part has built "
            f"them, delete its directory in {series.work}\n{changed}"
        )


def measure(part: Part, series: Series, jobs: int) -> str:
    directory = series.work / part.name
    directory.mkdir(parents=True, exist_ok=True)

    command = shlex.split(series.origin(part)["command"])
    if part.has_journal:
        command.append(f"--results={directory}/journal.jsonl")
    if part.picture:
        command.append(f"--plot={series.pictures / part.picture}")

    # A build must not take the core of a fuzz run whose limit is wall-clock time.
    environment = os.environ | {DIRECTORY_VARIABLE: str(directory)}
    if not series.is_smoke:
        environment["CARGO_BUILD_JOBS"] = str(max(1, os.process_cpu_count() // jobs))

    log = directory / "log"
    print(f"{part.name} has started, and logs to {log}")
    try:
        with log.open("a", encoding="utf-8") as file:
            return project.run([*ENDING_WITH_US, *command], cwd=ROOT, env=environment, stderr=file)
    except Error as error:
        raise Error(f"{error}{log.read_text(errors='replace')[-4000:]}") from None


def store(part: Part, series: Series, output: str) -> None:
    first, *rest = SECTION.split(output)
    sections = {"output": first} | dict(zip(rest[::2], rest[1::2], strict=True))

    shown = page.keys_shown(part.name)
    if missing := shown - sections.keys():
        raise Error(
            f"the page needs a section '{missing.pop()}', which this output lacks\n{output}"
        )

    origin = series.origin(part)
    text = "".join(f"{key} = {json.dumps(value)}\n" for key, value in origin.items())
    caption = "\n\n<small>Commit {commit}, {cpu}: `{command}`.</small>".format(**origin)
    for key, section in sections.items():
        text += f"\n{key} = '''\n{section.strip()}{caption if key in shown else ''}\n'''\n"
    (series.results / f"{part.name}.toml").write_text(text, encoding="utf-8")
