#!/usr/bin/env python3
"""Runs long fuzz runs from empty corpora, and prints one line of JSON for each run.

  python3 benches/long_runs.py raft_rs raft_rs-resumed raft_rs-jobs

The corpus, the failures and the output of each run stay in target/long_runs.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from compare import cpu, target
from compare.target import PROJECT, TargetError


@dataclass(frozen=True)
class Run:
    """A fuzz run. Its parts run one after the other, and share the corpus and the CPU time."""

    target: str
    options: str
    cpu_minutes: float = 15
    parts: int = 1
    jobs: int = 1


RAFT = "--pre-vote=on --transfer=on --snapshots=on"
RAFT_RS = f"{RAFT} --membership=joint --ignore-bug=next_index_not_above_match"

RUNS = {
    "raft_rs": Run("raft_rs", RAFT_RS, cpu_minutes=20),
    "raft_rs-reads": Run("raft_rs", f"{RAFT_RS} --retry-reads=on", cpu_minutes=20),
    "raft_rs-resumed": Run("raft_rs", RAFT_RS, cpu_minutes=20, parts=4),
    "raft_rs-jobs": Run("raft_rs", RAFT_RS, cpu_minutes=20, jobs=2),
    "c_raft": Run(
        "c_raft",
        "--patch-bug=success_echoes_last_index "
        "--ignore-bug=old_term_committed,next_index_not_above_match,refusal_reads_as_success",
    ),
    "etcd_raft": Run("etcd_raft", f"{RAFT} --membership=joint --retry-reads=on"),
    "hashicorp_raft": Run(
        "hashicorp_raft",
        f"{RAFT} --membership=on --ignore-bug=torn_vote,snapshot_conflict,older_snapshot,"
        "earlier_members,stale_read,snapshot_members",
    ),
    "omnipaxos": Run("omnipaxos", ""),
    "openraft": Run("openraft", "--ignore-bug=late_entries"),
    "redis_raft": Run("redis_raft", "--ignore-bug=commit_past_request,next_index_not_above_match"),
}

STATISTICS = re.compile(r"modelfuzz: (\d+) executions, .* (\d+) features, (\d+) of \d+ counters")


def fuzz(command: list, folder: Path, cpu_seconds: float) -> int:
    """Runs a process for this CPU time. Returns its peak memory in MB."""
    with open(folder / "output.txt", "ab") as output:
        process = subprocess.Popen(command, cwd=folder, stdout=output, stderr=output)

    with cpu.limit(process, cpu_seconds) as stopped:
        _, process.returncode, usage = os.wait4(process.pid, 0)
    if not stopped.is_set():
        raise TargetError(f"the run ended early: see {folder / 'output.txt'}")
    return usage.ru_maxrss // 1024


def samples_of_processes(folder: Path) -> list[list[dict]]:
    """Returns the samples that each process has logged."""
    processes = []
    for path in sorted(folder.rglob("*.log")):
        entries = map(json.loads, filter(None, path.read_text(encoding="utf-8").splitlines()))
        processes.append([entry["sample"] for entry in entries if "sample" in entry])
    return processes


def features_by_quarter(samples: list[dict]) -> list[int]:
    """Returns the features at the first sample after each quarter of the CPU time."""
    features = []
    for quarter in range(1, 5):
        end = samples[-1]["cpu_millis"] * quarter / 4
        features.append(next(one["features"] for one in samples if one["cpu_millis"] >= end))
    return features


def measure(name: str, binary: Path, folder: Path, first_seed: int) -> dict:
    """Runs all parts of a run in a new folder, and returns their figures."""
    run = RUNS[name]
    (folder / "corpus").mkdir(parents=True)
    (folder / "failures").mkdir()
    command = [binary, "corpus", *run.options.split(), "--keep-going"]
    command += ["-artifact_prefix=failures/", "-verbosity=0"]

    memory = 0
    for part in range(run.parts):
        # Each job has a log of its own.
        flags = [f"--jobs={run.jobs}" if run.jobs > 1 else f"--log={part}.log"]
        flags.append(f"-seed={first_seed + part}")
        memory = max(memory, fuzz(command + flags, folder, 60 * run.cpu_minutes / run.parts))

    # A new process counts the features, so the figure describes the files of the corpus.
    loaded = subprocess.run(
        [*command, "-runs=0"], cwd=folder, capture_output=True, text=True, check=False
    )
    statistics = STATISTICS.search(loaded.stderr)
    if not statistics:
        raise TargetError(f"{binary} could not load the corpus in {folder}:\n{loaded.stderr}")

    processes = samples_of_processes(folder)
    return {
        "run": name,
        "executions": sum(samples[-1]["executions"] for samples in processes),
        "inputs": len(list((folder / "corpus").iterdir())),
        "features": int(statistics[2]),
        "counters": int(statistics[3]),
        "features_by_quarter": [features_by_quarter(samples) for samples in processes],
        "peak_mb": memory,
    }


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("runs", nargs="+", choices=RUNS, metavar="RUN", help=", ".join(RUNS))
    add("--binaries", type=Path, metavar="FOLDER", help="use these binaries, and build nothing")
    add("--seed", type=int, default=1, metavar="N", help="seed of the first process [default: 1]")
    args = parser.parse_args()

    try:
        for name in args.runs:
            folder = PROJECT / f"target/long_runs/{name}-{args.seed}"
            if folder.exists():
                raise TargetError(f"{folder} exists: remove the folder, or change --seed")

            system = RUNS[name].target
            binary = args.binaries / system if args.binaries else target.build_target(system)
            print(json.dumps(measure(name, binary.resolve(), folder, args.seed)), flush=True)
    except (TargetError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
