"""Runs one trial: a fuzzing run with an empty corpus, until it finds the bug or its budget is used up."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from . import target
from .target import TargetError

# The fields of a sample in the order in which trials store them.
SAMPLE = (
    "executions",
    "millis",
    "cpu_millis",
    "states",
    "transitions",
    "features",
    "coverage_keys",
)

# A log has the smallest 1,024 hashes of the model states that the run visited.
STATES_KEPT = 1024

# The trial stops after this many failures that are not the bug it looks for.
OTHERS_MAX = 1000

ANY_FAILURE = [""]


@dataclass(frozen=True)
class Budget:
    """The end of a trial: a number of executions, a number of seconds, or whichever comes first."""

    runs: int | None = None
    seconds: int | None = None

    def rest(self, runs: int, seconds: float) -> Budget | None:
        """Returns the budget that remains after `runs` executions and `seconds`, or `None` if it is used up."""
        left = Budget(
            None if self.runs is None else self.runs - runs,
            None if self.seconds is None else self.seconds - int(seconds),
        )
        is_over = any(value is not None and value <= 0 for value in (left.runs, left.seconds))
        return None if is_over else left


@dataclass
class Result:
    """The outcome of a trial."""

    # The class of the failure that the trial looked for.
    found: str | None = None
    executions: int = 0
    seconds: float = 0.0
    cpu_seconds: float = 0.0
    # The classes of all other failures, with their numbers.
    others: dict[str, int] = field(default_factory=dict)
    # The schedule of the failure, as text.
    schedule: str | None = None
    # The number of choices that remain after minimising the schedule.
    minimised: int | None = None
    # Coverage over time: a list of samples with the fields of `SAMPLE`.
    samples: list[list[int]] = field(default_factory=list)
    # The actions of the spec that the run took, and the hashes of a sample of model states.
    actions: list[str] = field(default_factory=list)
    states: list[int] = field(default_factory=list)


@dataclass
class Exit:
    """The end of one process of a trial."""

    executions: int | None = None
    found: str | None = None
    others: Counter = field(default_factory=Counter)
    seconds: float | None = None


class Trial:
    """One trial of one configuration.

    `options` are those of the target binary. With `random` as the first option, the binary runs schedules without
    coverage feedback. `classes` has parts of the names of the failures that count as the bug. An empty list means that
    the trial looks for no bug and always uses its whole budget.
    """

    def __init__(
        self, binary: Path, options: list[str], seed: int, budget: Budget, classes: list[str]
    ):
        self.binary, self.seed, self.budget, self.classes = binary, seed, budget, classes
        self.is_random = "random" in options
        self.options = [option for option in options if option != "random"]

    def run(self, minimise: bool = False) -> Result:
        """Runs the trial. After a failure of another class, it continues with the same corpus and another seed."""
        with tempfile.TemporaryDirectory(prefix="modelfuzz-trial-") as name:
            result = self._search(Path(name))
            if minimise and result.schedule:
                result.minimised = self._minimise(Path(name), result.schedule)
            return result

    def _search(self, folder: Path) -> Result:
        result, others, start, rounds = Result(), Counter(), time.monotonic(), 0
        while (
            rest := self.budget.rest(result.executions, time.monotonic() - start)
        ) and rounds < OTHERS_MAX:
            end = self._run_process(folder, rounds, result.executions, rest, start)
            result.samples, result.actions, result.states = read_log(folder / "log")
            logged = result.samples[-1][0] if result.samples else 0
            result.executions = (
                logged if end.executions is None else result.executions + end.executions
            )
            others += end.others
            if end.found is None:
                break
            result.seconds = end.seconds or time.monotonic() - start
            if self._is_wanted(end.found):
                # libFuzzer checks the clock once a second, so it may find a bug after the end of the budget.
                if self.budget.seconds is None or result.seconds <= self.budget.seconds:
                    result.found, result.schedule = end.found, read_schedule(folder / "failures")
                break
            others[end.found] += 1
            rounds += 1
        if result.found is None:
            result.seconds = time.monotonic() - start
            if self.classes and self.budget.seconds:
                result.seconds = min(result.seconds, self.budget.seconds)
        result.others = dict(others)
        result.cpu_seconds = cpu_seconds(result)
        return result

    def _is_wanted(self, name: str) -> bool:
        return any(part in name for part in self.classes)

    def _run_process(
        self, folder: Path, rounds: int, done: int, rest: Budget, start: float
    ) -> Exit:
        failures, corpus = folder / "failures", folder / "corpus"
        for path in (failures, corpus):
            path.mkdir(exist_ok=True)
        for path in failures.iterdir():
            path.unlink()
        log = target.LOG.format(folder / "log")
        if self.is_random:
            more = target.random_arguments(
                self.seed, done, rest.runs, rest.seconds, self.classes, failures
            )
            command = [str(self.binary), "random", *self.options, log, *more]
        else:
            more = target.fuzz_arguments(
                self.seed + rounds * 1_000_000, rest.runs, rest.seconds, corpus, failures
            )
            command = [str(self.binary), *self.options, log, *more]
        environment = {**os.environ, target.PARENT_VARIABLE: str(os.getpid())}
        with (
            open(folder / "out", "w+", encoding="utf-8", errors="replace") as out,
            subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.PIPE, env=environment, text=True,
                errors="replace",
            ) as process,
        ):  # fmt: skip
            lines, end = [], Exit()
            for line in process.stderr:
                lines = [*lines[-19:], line]
                read_line(line, end, start)
            code = process.wait()
            out.seek(0)
            if self.is_random:
                end = self._read_random(out.read(), end)
        if code != 0 and end.found is None and not (self.is_random and code == 1):
            raise TargetError(
                f"`{' '.join(command)}` failed with exit status {code}:\n{''.join(lines)}"
            )
        return end

    def _read_random(self, text: str, died: Exit) -> Exit:
        """Reads the results of `random`. Without a summary, the system under test has ended the process."""
        lines = text.splitlines()
        summary = target.RANDOM_SUMMARY.match(lines[-1]) if lines else None
        if not summary:
            return died
        end = Exit(executions=int(summary[1]))
        for line in lines:
            if (count := target.RANDOM_COUNT.match(line)) and not self._is_wanted(count[2]):
                end.others[count[2]] += int(count[1])
            if (failure := target.CLASS.match(line)) and self._is_wanted(failure[1]):
                end.found = failure[1]
        return end

    def _minimise(self, folder: Path, schedule: str) -> int | None:
        """Returns the length of the minimised schedule."""
        path = folder / "schedule.txt"
        path.write_text(schedule, encoding="utf-8")
        options = [option for option in self.options if option.startswith("--")]
        out = folder / "minimised"
        command = [str(self.binary), *target.MINIMISE, str(path), f"--out={out}", *options]
        subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False)
        text = out.with_name("minimised.txt")  # A line for each choice, and comments.
        lines = text.read_text(encoding="utf-8").splitlines() if text.exists() else []
        return sum(bool(line) and not line.startswith("#") for line in lines) if lines else None


def read_line(line: str, end: Exit, start: float) -> None:
    """Reads a line that a fuzzing process writes to standard error."""
    if executed := target.EXECUTED.match(line):
        end.executions = int(executed[1])
    name = target.CLASS.match(line)
    crash = target.CRASH.match(line)
    if end.found is None and (name or crash):
        end.found = name[1] if name else f"crash: {crash[1] or crash[2]}"
        end.seconds = time.monotonic() - start


def read_schedule(failures: Path) -> str | None:
    """Returns the schedule that a process wrote last, as text."""
    texts = sorted(failures.glob("*.txt"), key=lambda path: path.stat().st_mtime_ns)
    return texts[-1].read_text(encoding="utf-8") if texts else None


def read_log(path: Path) -> tuple[list[list[int]], list[str], list[int]]:
    """Reads the samples, the actions and the states of a log.

    A log may have the output of several processes that share a corpus. Each process counts from zero, so its numbers
    are added to those of the process before. States are not added, because a process visits the states of its corpus
    again.
    """
    samples, actions, states, before = [], set(), set(), [0] * len(SAMPLE)
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    for line in filter(None, lines):
        try:
            entry = json.loads(line)
        except ValueError:
            continue  # A process that was killed may leave an incomplete line.
        if entry == "start":
            before = samples[-1] if samples else before
        elif "sample" in entry:
            sample = [entry["sample"].get(name, 0) for name in SAMPLE]
            sums = [old + new for old, new in zip(before[:3], sample[:3])]
            samples.append(sums + [max(old, new) for old, new in zip(before[3:], sample[3:])])
        elif "reached" in entry:
            actions.update(entry["reached"]["actions"])
            states.update(entry["reached"]["states"])
    return samples, sorted(actions), sorted(states)[:STATES_KEPT]


def cpu_seconds(result: Result) -> float:
    """Returns the CPU time of a trial. After a crash, the last sample is up to a twelfth of the run old."""
    if not result.samples:
        return result.seconds
    last = dict(zip(SAMPLE, result.samples[-1]))
    return last["cpu_millis"] / 1000 * max(1.0, result.executions / max(1, last["executions"]))
