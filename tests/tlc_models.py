#!/usr/bin/env python3
"""Runs `modelfuzz check` on TLC's own test models: python3 tests/tlc_models.py --help.

TLC's tests contain each model's expected exit status and state counts. The script reads
both from a checkout of github.com/tlaplus/tlaplus. tests/tlc-models.json has the reason of each known difference.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
REASONS = Path(__file__).with_name("tlc-models.json")
COUNTS = re.compile(
    r"(\d+) states generated, (\d+) distinct states found, (\d+) states left on queue"
)
# The `modelfuzz check` exit code for each TLC exit status. All other statuses are errors in the
# spec.
CODES = {"SUCCESS": 0, "SAFETY": 1, "LIVENESS": 1, "DEADLOCK": 1, "ASSUMPTION": 1}


@dataclass
class Model:
    """A TLC test."""

    name: str
    spec: str
    directory: str
    arguments: list[str]
    status: str
    counts: list[str]
    deadlock: bool
    # The arguments of the PlusCal translator, if the test calls it.
    translate: list[str] | None

    def code(self) -> int:
        return CODES.get(self.status, 2)


def strings(code: str) -> list[str]:
    return re.findall(r'"([^"]*)"', code)


def read_test(path: Path) -> Model | None:
    """Reads the test in a Java file. Returns None if it is no test of a model with expected counts."""
    text = path.read_text(encoding="utf-8", errors="replace")
    text = re.sub(r"/\*.*?\*/|^\s*//.*?$", "", text, flags=re.DOTALL | re.MULTILINE)
    found = re.search(r"class \w+ extends (\w+)", text)
    base = found[1] if found else ""
    call = re.search(r"super\((.*?)\);", text, re.DOTALL)
    call = call[1] if call else ""
    deadlock = bool(re.search(r"checkDeadLock\(\)\s*\{\s*return true", text))

    if base == "SuiteTestCase":
        counts = strings(call)[:3] if call else ["2", "1", "0"]
        if "-1" in counts:
            return None
        spec = path.stem.lower()
        return Model(f"suite/{spec}", spec, "suite", [], "SUCCESS", counts, deadlock, None)

    stats = re.search(r'TLC_STATS\s*,\s*"(\d+)"\s*,\s*"(\d+)"(?:\s*,\s*"(\d+)")?', text)
    if not stats or "abstract class" in text or base == "TTraceModelCheckerTestCase":
        return None

    call = call.replace("TLAConstants.Files.MODEL_CHECK_FILE_BASENAME", '"MC"')
    call = re.sub(r'"\s*\+\s*File\.separator\s*\+\s*"', "/", call)
    array = re.search(r"new String\[\]\s*\{(.*?)\}", call, re.DOTALL)
    names = strings(call.replace(array[0], "") if array else call)
    if not names:
        return None

    directory = "coverage" if base == "AbstractCoverageTest" else "".join(names[1:2])
    status = re.search(r"(?:VIOLATION|FAILURE)_(\w+)|ERROR\w*", call)
    status = (status[1] or "ERROR") if status else "SUCCESS"
    arguments = strings(array[1]) if array else []
    pluscal = base == "PCalModelCheckerTestCase"

    return Model(
        path.stem,
        names[0].removesuffix(".tla"),
        directory,
        [] if pluscal else arguments,
        status,
        [count for count in stats.groups() if count],
        deadlock,
        arguments if pluscal else None,
    )


def read_tests(checkout: Path) -> Iterator[Model]:
    for path in sorted((checkout / "test").rglob("*.java")):
        if model := read_test(path):
            yield model


def command(model: Model, models: Path, jar: Path | None, work: Path) -> list[str] | str:
    """Returns the command for a model, or the reason why it cannot run."""
    if unsupported := next(
        (one for one in model.arguments if one in ("-simulate", "-dfid", "-recover")), None
    ):
        return f"uses {unsupported}"

    directory = models / model.directory
    if not (directory / f"{model.spec}.tla").is_file():
        return "its files are missing"

    if model.translate is not None:
        if jar is None:
            return "needs the PlusCal translator: set TLA2TOOLS_JAR"
        directory = Path(shutil.copytree(directory, work / model.name))
        translator = ["java", "-cp", str(jar), "pcal.trans", *model.translate, f"{model.spec}.tla"]
        subprocess.run(
            translator,
            cwd=directory,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            check=False,
        )

    line = [f"{directory / model.spec}.tla", f"--module-path={models}", "--jobs=1"]
    line.append(f"--allow-read={models}")
    if "-config" in model.arguments:
        config = directory / model.arguments[model.arguments.index("-config") + 1]
        line.append(f"--config={config if config.suffix else config.with_suffix('.cfg')}")
    if "-continue" in model.arguments:
        line.append("--keep-going")
    return line if model.deadlock else [*line, "--skip-check=deadlock"]


def difference(model: Model, line: list[str], args: argparse.Namespace) -> str | None:
    """Runs a model. Returns how the result differs from TLC's."""
    try:
        run = subprocess.run(
            [args.modelfuzz, "check", *line],
            capture_output=True,
            text=True,
            errors="replace",
            timeout=args.seconds,
        )
    except subprocess.TimeoutExpired:
        return "too long"

    found = COUNTS.search(run.stdout)
    counts = list(found.groups())[: len(model.counts)] if found else []
    if counts == model.counts and run.returncode == model.code():
        return None

    message = next(iter((run.stdout + run.stderr).strip().splitlines()), "")
    if args.verbose:
        message = run.stderr + run.stdout
    return f"{' '.join(counts) or 'no states'}, exit code {run.returncode}: {message}"


def main() -> int:
    parser = argparse.ArgumentParser(
        description="Compare `modelfuzz check` with the expected results in TLC's own tests. The environment variable "
        "TLAPLUS names a checkout of github.com/tlaplus/tlaplus, and TLA2TOOLS_JAR the file that translates PlusCal. "
        "Exit with status 1 at a difference that is not in tests/tlc-models.json."
    )
    parser.add_argument(
        "names", nargs="*", metavar="TEST", help="substrings of test names [default: all]"
    )
    parser.add_argument(
        "--seconds", type=int, default=60, metavar="N", help="time for each model [default: 60]"
    )
    parser.add_argument(
        "--modelfuzz", default=ROOT / "target/release/modelfuzz", metavar="FILE", help="the program"
    )
    parser.add_argument(
        "--verbose", action="store_true", help="print the whole output of models that differ"
    )
    args = parser.parse_args()

    if "TLAPLUS" not in os.environ:
        parser.error("set TLAPLUS to a checkout of github.com/tlaplus/tlaplus")
    checkout = Path(os.environ["TLAPLUS"]).resolve() / "tlatools/org.lamport.tlatools"
    jar = Path(os.environ.get("TLA2TOOLS_JAR", ROOT / "target/tools/tla2tools.jar")).resolve()
    reasons = json.loads(REASONS.read_text())
    tests = [
        test
        for test in read_tests(checkout)
        if not args.names or any(name in test.name for name in args.names)
    ]

    if not tests:
        parser.error(f"no test in {checkout} is selected")

    def run(model: Model, work: Path) -> str | None:
        line = command(model, checkout / "test-model", jar if jar.is_file() else None, work)
        return f"cannot run: {line}" if isinstance(line, str) else difference(model, line, args)

    with tempfile.TemporaryDirectory() as work:
        results = [(model, run(model, Path(work))) for model in tests]

    kinds: Counter[str] = Counter()
    for model, how in results:
        reason = reasons.get(model.name)
        kind = "agree" if how is None else "differ for a known reason" if reason else "DIFFER"
        if how is None and reason:
            kind, how = "AGREE NOW", "remove it from tests/tlc-models.json"
        kinds[kind] += 1
        if how:
            print(f"{kind:25} {model.name} ({model.directory}/{model.spec})")
            print(f"    TLC: {' '.join(model.counts)}, {model.status}\n    modelfuzz: {how}")
            if reason:
                print(f"    reason: {reason}")

    print(", ".join(f"{count} {kind}" for kind, count in sorted(kinds.items())))
    return int(kinds["DIFFER"] + kinds["AGREE NOW"] > 0)


if __name__ == "__main__":
    sys.exit(main())
