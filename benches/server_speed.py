#!/usr/bin/env python3
"""Compares the CPU time that builds of the target `server` need for the same schedules.

  python3 benches/server_speed.py old/server old/cluster.toml target/release/server cluster.toml

Each pair of a program and a cluster file runs all schedules twice. The first pass includes the
start of the cluster and of the points of restart, and the second pass is the result. The programs
take turns, so a busy machine slows all of them down. The time of all their processes counts.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

from compare import cpu

# The number of turns of each program in one pass.
TURNS = 10


def seconds_so_far() -> float:
    """Returns the CPU time of all processes that this script has started."""
    # Some builds leave their ended servers to this script.
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0] != 0:
            pass
    return cpu.seconds_of_children() + cpu.seconds_of_running_descendants()


class Contender:
    """A program that runs a list of schedules, and is stopped between its turns."""

    def __init__(self, program: str, cluster: str, choices: int, schedules: list[Path]):
        self.name = f"{program} {cluster}"
        self.command = [program, f"--cluster={cluster}", f"--choices={choices}", "-timeout=0"]
        self.command += schedules
        self.process = None
        self.executions = 0

    def run_until(self, executions: int) -> float:
        """Continues up to a number of executions. Returns the CPU time of the turn."""
        before = seconds_so_far()
        if self.process is None:
            self.process = subprocess.Popen(self.command, stderr=subprocess.PIPE, text=True)
        self.process.send_signal(signal.SIGCONT)

        lines = []
        while self.executions < executions:
            lines.append(self.process.stderr.readline())
            if not lines[-1]:
                sys.exit(f"{''.join(lines)}error: {self.name} ended before the last schedule")
            if lines[-1].startswith("Executed "):
                self.executions += 1

        self.process.send_signal(signal.SIGSTOP)
        return seconds_so_far() - before

    def end(self) -> None:
        if self.process is not None:
            self.process.send_signal(signal.SIGCONT)
            self.process.communicate()


def run_pass(contenders: list[Contender], runs: int) -> list[float]:
    """Lets each contender run all schedules once. Returns the seconds of each contender."""
    first = contenders[0].executions
    seconds = [0.0] * len(contenders)
    for turn in range(1, TURNS + 1):
        for index, contender in enumerate(contenders):
            seconds[index] += contender.run_until(first + runs * turn // TURNS)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("pairs", nargs="+", metavar="PROGRAM CLUSTER")
    parser.add_argument("--runs", type=int, default=100, help="number of schedules")
    parser.add_argument("--choices", type=int, default=60, help="choices in each schedule")
    parser.add_argument("--seed", type=int, default=1, help="seed of the schedules")
    options = parser.parse_args()
    if len(options.pairs) % 2 != 0:
        parser.error(f"the program {options.pairs[-1]} has no cluster file")
    if options.runs < TURNS:
        parser.error(f"invalid value '{options.runs}' for '--runs': expected at least {TURNS}")
    pairs = list(zip(options.pairs[::2], options.pairs[1::2], strict=True))

    with tempfile.TemporaryDirectory() as folder, cpu.counting_orphans():
        # The first program draws the schedules for all contenders.
        program, cluster = pairs[0]
        draw = [program, "random", f"--cluster={cluster}", f"--seeds={folder}"]
        draw += [f"--{name}={getattr(options, name)}" for name in ("runs", "choices", "seed")]
        subprocess.run(draw, check=True, stdout=subprocess.DEVNULL)
        schedules = sorted(Path(folder).iterdir())

        # With one more schedule, the end of a program is not a part of its last turn.
        inputs = schedules + schedules + schedules[:1]
        contenders = [Contender(*pair, options.choices, inputs) for pair in pairs]
        try:
            first = run_pass(contenders, len(schedules))
            second = run_pass(contenders, len(schedules))
        finally:
            for contender in contenders:
                contender.end()

    print("| contender | ms for each execution | ratio | seconds of preparation |")
    print("| --- | --- | --- | --- |")
    for contender, cold, warm in zip(contenders, first, second, strict=True):
        each = 1000 * warm / len(schedules)
        print(f"| {contender.name} | {each:.1f} | {warm / second[0]:.2f} | {cold - warm:.1f} |")


if __name__ == "__main__":
    main()
