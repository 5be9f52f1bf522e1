#!/usr/bin/env python3
"""Compares `modelfuzz validate --history` with another checker, on the histories of Porcupine.

  python3 benches/histories.py FOLDER COMMAND...

FOLDER has the folders `jepsen` and `kv` of Porcupine's test data. COMMAND gets the paths of several
histories as further arguments, and prints one line for each history: `accepted` or `rejected`.

Each program checks a whole set of histories in one process, and the programs take turns. The CPU
time includes all threads, the start of the process and the reading of the files. For modelfuzz, it
also includes loading the spec and explaining each rejection. The exit code is 1 if a verdict is
wrong, or if modelfuzz needs more than three times the CPU time or 500 MB.
"""

from __future__ import annotations

import argparse
import os
import re
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

MAX_RATIO = 3
MAX_MEGABYTES = 500

# The numbers of the linearizable histories of etcd.
CORRECT = {
    2,
    5,
    7,
    18,
    25,
    31,
    38,
    45,
    48,
    49,
    51,
    53,
    56,
    67,
    75,
    76,
    80,
    87,
    92,
    98,
    100,
    101,
    102,
}

# In the key-value histories, each key starts as the empty string.
STRINGS = "---- MODULE Strings ----\nEXTENDS KeyValue\n====\n"
STRINGS_CONFIG = 'INIT Init\nCONSTANT Missing = ""\n'


@dataclass
class Run:
    """The result of one process."""

    verdicts: list[str]
    seconds: float
    megabytes: float


def run(command: list) -> Run:
    """Runs a checker, and finds the verdict in each line of its output."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        output = process.stdout.read()
        _, _, usage = os.wait4(process.pid, 0)

    verdicts = re.findall(r"(?:^|: )(accepted|rejected|unknown|not checked)", output, re.MULTILINE)
    return Run(verdicts, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6)


def with_false_comparisons(history: Path, folder: Path) -> Path:
    """Returns a copy in which each failed `cas` is a success with the result `false`.

    For Jepsen and modelfuzz, a failed call only has no effect. Porcupine's model also checks that
    the register had another value. The copy makes modelfuzz do the same work.
    """
    copy = folder / history.name
    copy.write_text(re.sub(r":fail\s+:cas\s+\[.*\]", ":ok :cas false", history.read_text()))
    return copy


def compare(name: str, ours: list, theirs: list, expected: list[str], rounds: int) -> bool:
    """Prints a row of the table. Returns whether modelfuzz reaches the goals."""
    runs = [(run(ours), run(theirs)) for _ in range(rounds)]

    cells, seconds, megabytes = [], [], []
    for results in zip(*runs, strict=True):
        right = min(sum(map(str.__eq__, one.verdicts, expected)) for one in results)
        seconds.append(statistics.median(one.seconds for one in results))
        megabytes.append(max(one.megabytes for one in results))
        cells.append(f"{right} of {len(expected)}, {seconds[-1]:.2f} s, {megabytes[-1]:.0f} MB")

    ratio = seconds[0] / seconds[1]
    print(f"| {name} | {cells[0]} | {cells[1]} | {ratio:.2f} |", flush=True)

    is_right = all(one.verdicts == expected for pair in runs for one in pair)
    return is_right and ratio <= MAX_RATIO and megabytes[0] < MAX_MEGABYTES


def main() -> int:
    """Runs all comparisons."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--modelfuzz", default="target/release/modelfuzz", help="a release build")
    parser.add_argument("--rounds", type=int, default=5, help="the runs of each program")
    parser.add_argument("folder", type=Path)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    args = parser.parse_args()

    # The history with the number 95 is empty.
    etcd = [path for path in sorted(args.folder.glob("jepsen/etcd_*.log")) if path.stat().st_size]
    stores = sorted(args.folder.glob("kv/*.txt"))
    if (len(etcd), len(stores)) != (102, 6):
        parser.error(f"expected 102 and 6 histories, found {len(etcd)} and {len(stores)}")
    if not args.command:
        parser.error("expected the command of another checker")

    etcd_verdicts = ["accepted" if int(p.stem[-3:]) in CORRECT else "rejected" for p in etcd]
    store_verdicts = ["accepted" if p.stem.endswith("ok") else "rejected" for p in stores]

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        strings = folder / "Strings.tla"
        strings.write_text(STRINGS)
        strings.with_suffix(".cfg").write_text(STRINGS_CONFIG)
        copies = [with_false_comparisons(history, folder) for history in etcd]

        print("| histories | modelfuzz | other checker | ratio of CPU times |")
        print("| --- | --- | --- | --- |")
        validate = [args.modelfuzz, "validate", "--history", "--jobs=1"]
        results = []
        for title, arguments, originals, expected in [
            ("etcd", ["Register", *etcd], etcd, etcd_verdicts),
            ("etcd, with false comparisons", ["Register", *copies], etcd, etcd_verdicts),
            ("key-value", [strings, *stores], stores, store_verdicts),
        ]:
            ours, theirs = validate + arguments, args.command + originals
            results.append(compare(title, ours, theirs, expected, args.rounds))

    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
