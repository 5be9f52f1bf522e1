"""The interface of target binaries: how to build them, their options, and the lines that they print.

If an option or a message of the target binaries changes, only this file must follow.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]

INJECT = "--inject={}"
LOG = "--log={}"

# A target binary exits when the process with this id is gone.
PARENT_VARIABLE = "MODELFUZZ_PARENT"

# A failure that ends a libFuzzer process. The target names its class before libFuzzer reports the signal.
CLASS = re.compile(r"failure: (.*)")
CRASH = re.compile(r"SUMMARY: (.*)|error: (the system ended the process|an execution does not end)")
# The number of executions, at the end of a libFuzzer process.
EXECUTED = re.compile(r"(?:stat::number_of_executed_units:|modelfuzz: in execution) *(\d+)")
# The results of `random`: one line for each class, then the summary.
RANDOM_COUNT = re.compile(r"(\d+) times, first in run \d+: (.*)")
RANDOM_SUMMARY = re.compile(r"(\d+) executions, ")
# The command that minimises a schedule.
MINIMISE = ["minimize"]


class TargetError(Exception):
    """A target binary cannot be built, or it rejects its arguments."""


def fuzz_arguments(
    seed: int, runs: int | None, seconds: int | None, corpus: Path, artifacts: Path
) -> list[str]:
    """Returns the libFuzzer flags of a trial. Runs with the same flags execute the same inputs."""
    flags = [
        f"-seed={seed}",
        "-print_final_stats=1",
        "-verbosity=0",
        "-reload=0",
        f"-artifact_prefix={artifacts}/",
    ]
    flags += [f"-runs={runs}"] if runs else []
    flags += [f"-max_total_time={seconds}"] if seconds else []
    return [*flags, str(corpus)]


def random_arguments(
    seed: int, first: int, runs: int | None, seconds: int | None, classes: list[str], out: Path
) -> list[str]:
    """Returns the arguments of `random`. The command stops at a failure whose class contains one of `classes`."""
    arguments = [
        f"--seed={seed}",
        f"--first={first}",
        f"--runs={runs or 2**64 - 1}",
        f"--out={out}",
    ]
    arguments += [f"--seconds={seconds}"] if seconds else []
    arguments += [f"--until={','.join(classes)}"] if classes else []
    return arguments


def build(
    binary: str,
    arguments: list[str],
    environment: dict[str, str] | None = None,
    cwd: Path = PROJECT,
) -> Path:
    """Builds a fuzz binary with cargo, optimised, and returns its path."""
    command = [
        "cargo",
        "build",
        "--release",
        "--message-format=json-render-diagnostics",
        "--bin",
        binary,
        *arguments,
    ]
    output = subprocess.run(
        command,
        cwd=cwd,
        env={**os.environ, **(environment or {})},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    messages = [json.loads(line) for line in output.stdout.splitlines() if line.startswith("{")]
    built = [message["executable"] for message in messages if message.get("executable")]
    if output.returncode != 0 or not built:
        raise TargetError(f"cargo could not build `{binary}`")
    return Path(built[-1])


def build_target(target: str, environment: dict[str, str] | None = None) -> Path:
    """Builds a fuzz target of this project."""
    features = ["--no-default-features", "--features", target]
    return build(target, ["--package", "modelfuzz-fuzz", *features], environment)
