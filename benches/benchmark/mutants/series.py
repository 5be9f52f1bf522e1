"""Runs the mutants, and stores their results as JSON Lines.

The first line identifies the binary, the options and the seed. Every other line records one run.
"""

import hashlib
import json
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import asdict
from pathlib import Path

from ..project import Error
from .fuzz import UNMUTATED, Fuzzer, Limits, Outcome, Result

# The number of runs between progress reports.
PROGRESS_STEP = 25


class Series:
    """The results of one binary that are valid for the current limits."""

    def __init__(self, path: Path, fuzzer: Fuzzer, limits: Limits):
        self.path = path
        self.fuzzer = fuzzer
        self.limits = limits
        self.results: dict[int, Result] = {}

        header = {
            "binary": hashlib.sha256(fuzzer.binary.read_bytes()).hexdigest(),
            "options": fuzzer.options,
            "seed": fuzzer.seed,
        }
        if path.exists() and path.stat().st_size > 0:
            self.read(header)
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            self.append(header)

    @property
    def unmutated(self) -> Result:
        return self.results[UNMUTATED]

    def read(self, header: dict) -> None:
        lines = self.path.read_bytes().splitlines(keepends=True)
        if lines[0].decode(errors="replace") != json.dumps(header) + "\n":
            raise Error(
                f"{self.path} has no results of this binary, these options and this seed: "
                "use another file"
            )

        # An interruption may have truncated the last line.
        if not lines[-1].endswith(b"\n"):
            lines.pop()
            with self.path.open("ab") as file:
                file.truncate(sum(map(len, lines)))

        for entry in map(json.loads, lines[1:]):
            mutant, limits = entry.pop("mutant"), Limits(**entry.pop("limits"))
            result = Result(Outcome(entry.pop("outcome")), **entry)
            if self.is_valid(result, limits):
                self.results[mutant] = result

    def is_valid(self, result: Result, limits: Limits) -> bool:
        """Returns whether a run with the current limits would repeat an earlier result."""
        if result.outcome == Outcome.KILLED:
            # A longer run starts with the same executions.
            return limits.runs <= self.limits.runs and limits.cpu_seconds <= self.limits.cpu_seconds
        return limits == self.limits and result.outcome != Outcome.ERROR

    def append(self, entry: dict) -> None:
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")

    def add(self, mutant: int, result: Result) -> None:
        self.results[mutant] = result
        self.append({"mutant": mutant, "limits": asdict(self.limits), **asdict(result)})

    def complete(self, mutants: list[int], left_out: set[int], jobs: int) -> dict[int, Result]:
        """Returns every mutant's result, running those that do not have one yet."""
        if UNMUTATED not in self.results:
            self.add(UNMUTATED, self.run_unmutated())
        reached, changed = set(self.unmutated.reached), set(self.unmutated.changed)

        # Runs are deterministic, so a mutant that changes no value would repeat the unmutated run.
        for mutant in mutants:
            if mutant in left_out:
                self.results[mutant] = Result(Outcome.NOT_COMPILED)
            elif mutant not in reached:
                self.results[mutant] = Result(Outcome.NOT_REACHED)
            elif mutant not in changed:
                self.results[mutant] = Result(Outcome.UNCHANGED)

        self.run_all([mutant for mutant in mutants if mutant not in self.results], jobs)
        return {mutant: self.results[mutant] for mutant in mutants}

    def run_unmutated(self) -> Result:
        """Runs the unmutated system. Kills are meaningless unless it passes."""
        result = self.fuzzer.run(UNMUTATED, self.limits)

        if result.outcome == Outcome.KILLED:
            raise Error(
                f"the unmutated system fails: {result.cause.strip()}\n"
                "help: fix the cause, or ignore a known bug, as in --option=--allow-bug=NAME"
            )
        if result.outcome != Outcome.SURVIVED:
            raise Error(f"the unmutated system does not pass: {result.outcome}: {result.cause}")
        if result.cause:
            raise Error(
                f"the unmutated system needs more than {self.limits.cpu_seconds} CPU-seconds for "
                f"{self.limits.runs} executions: lower --runs, or raise --limit"
            )
        if not result.reached:
            raise Error("the target reaches no mutant: use --crate or --files")
        return result

    def run_all(self, mutants: list[int], jobs: int) -> None:
        seconds = self.unmutated.cpu_seconds
        print(
            f"running {len(mutants)} mutants; a survivor needs about {seconds:.1f} CPU-seconds",
            file=sys.stderr,
        )

        pool = ThreadPoolExecutor(jobs)
        try:
            runs = {pool.submit(self.fuzzer.run, mutant, self.limits): mutant for mutant in mutants}
            for count, run in enumerate(as_completed(runs), 1):
                self.add(runs[run], run.result())
                if count % PROGRESS_STEP == 0:
                    print(f"{count} of {len(mutants)} mutants are done", file=sys.stderr)
        finally:
            pool.shutdown(cancel_futures=True)
