"""One fuzz run of the mutated binary, and its outcome."""

import os
import resource
import signal
import subprocess
import tempfile
from collections import deque
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from ..binaries import Program
from ..project import ENDING_WITH_US, Error
from ..trial import EXECUTIONS, FAILURE, fails_in

# The number that selects no mutant.
UNMUTATED = 0

# A longer execution counts as an infinite loop. Target options can override both limits.
FLAGS = ["-timeout=3", "-rss_limit_mb=1024", "-verbosity=0", "-reload=0", "-print_final_stats=1"]

# docs/reference/exit-codes.md explains the exit codes.
FAILED = (1, 77)
REJECTED = 2
UNKNOWN = 5
TIMEOUT = 70
OUT_OF_MEMORY = 71
INTERRUPTED = (72, -signal.SIGINT, -signal.SIGTERM, -signal.SIGHUP)

# The system starts once before libFuzzer does. A crash at this time has these exit codes.
PANIC = 101
CRASHES = (-signal.SIGABRT, -signal.SIGBUS, -signal.SIGILL, -signal.SIGSEGV, -signal.SIGTRAP)

# The memory limit until libFuzzer starts: half of the machine's memory.
MEMORY_BYTES = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2

ENDLESS_LOOP = "endless loop"
CPU_LIMIT = "the limit of CPU time"


class Outcome(StrEnum):
    """What happened to a mutant."""

    NOT_COMPILED = "did not compile"
    NOT_REACHED = "never reached"
    UNCHANGED = "never changed a value"
    SURVIVED = "survived"
    UNKNOWN = "verdict unknown"
    ERROR = "error"
    KILLED = "killed"


@dataclass
class Limits:
    """The limits of one run."""

    runs: int
    cpu_seconds: int


@dataclass
class Result:
    """The result of a run. The unmutated system counts as surviving if it does not fail."""

    outcome: Outcome
    # A failure signature, error messages, or the reason a survivor stopped early.
    cause: str = ""
    executions: int = 0
    cpu_seconds: float = 0.0
    # The unmutated run lists all mutants that it reached, and all that would change a value.
    reached: list[int] = field(default_factory=list)
    changed: list[int] = field(default_factory=list)


@dataclass
class Fuzzer:
    """The mutated binary, with everything that is the same in all runs."""

    binary: Path
    options: list[str]
    seed: int
    directory: Path

    def run(self, mutant: int, limits: Limits) -> Result:
        result = self.run_once(mutant, limits)

        # libFuzzer's timeout uses wall time, so a busy machine can trigger it spuriously.
        if result.cause == ENDLESS_LOOP:
            result = self.run_once(mutant, limits)

        # Until the first change, the run must equal the unmutated run, which had this change.
        has_verdict = result.outcome != Outcome.ERROR and result.cause != CPU_LIMIT
        if mutant != UNMUTATED and has_verdict and mutant not in result.changed:
            result.outcome = Outcome.ERROR
            result.cause = "the run is not deterministic: run `modelfuzz check-target`"
        return result

    def run_once(self, mutant: int, limits: Limits) -> Result:
        with (
            tempfile.TemporaryDirectory(prefix="modelfuzz-mutant-") as name,
            tempfile.TemporaryFile("w+") as log,
        ):
            corpus = Path(name, "corpus")
            corpus.mkdir()

            flags = [f"-seed={self.seed}", f"-runs={limits.runs}", f"-artifact_prefix={name}/"]
            variables = {
                # modelfuzz rejects nodes that write to real files, but allows paths below /dev.
                "MODELFUZZ_MUTANT_LOG": f"/dev/fd/{log.fileno()}",
                "RUST_BACKTRACE": "0",
            }
            if mutant != UNMUTATED:
                variables["MODELFUZZ_MUTANT"] = str(mutant)

            command = [self.binary, *FLAGS, *self.options, *flags, corpus]
            result = execute(command, self.directory, variables, limits.cpu_seconds, log.fileno())

            # A mutant changes the course of the search, which may then run into a real bug.
            original = Program(self.binary, [it for it in self.options if it.startswith("--")])
            if mutant != UNMUTATED and fails_in(original, result.cause, Path(name), self.directory):
                result.outcome = Outcome.ERROR
                result.cause = f"the unmutated system fails too: {result.cause}"

            entries = [line.split() for line in log]
            result.reached = sorted({int(number) for _, number in entries})
            result.changed = sorted({int(number) for word, number in entries if word == "changed"})
            return result


def execute(
    command: list, directory: Path, variables: dict[str, str], cpu_seconds: int, log: int
) -> Result:
    """Runs one process, which inherits the descriptor `log`.

    Unlike the functions of `cpu`, this works for parallel processes.
    """
    cause, executions, has_started = None, 0, False
    last_lines = deque(maxlen=20)

    with subprocess.Popen(
        [*ENDING_WITH_US, *command],
        cwd=directory,
        env=os.environ | variables,
        pass_fds=[log],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        errors="replace",
    ) as process:
        resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
        resource.prlimit(process.pid, resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
        resource.prlimit(process.pid, resource.RLIMIT_CPU, (cpu_seconds, cpu_seconds + 1))

        for line in process.stderr:
            last_lines.append(line)
            cause = cause or cause_in(line)
            has_started = has_started or line.startswith("INFO: ")
            if count := EXECUTIONS.match(line):
                executions = int(count[1])

        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)

    outcome, cause = judge(process.returncode, cause, has_started, "".join(last_lines))
    return Result(outcome, cause, executions, round(usage.ru_utime + usage.ru_stime, 3))


def cause_in(line: str) -> str | None:
    if failure := FAILURE.match(line):
        return failure[1]
    if line.startswith("modelfuzz: SIGSEGV"):
        return "stack overflow or invalid address"
    if line.startswith("memory allocation of "):
        return "out of memory"
    return None


def judge(code: int, cause: str | None, has_started: bool, messages: str) -> tuple[Outcome, str]:
    """Returns a run's outcome and signature. `has_started` refers to libFuzzer."""
    if code in INTERRUPTED:
        raise Error(f"a signal has stopped a run, with exit code {code}: continue the series")

    if code == 0:
        return Outcome.SURVIVED, ""
    if code == -signal.SIGXCPU and has_started:
        return Outcome.SURVIVED, CPU_LIMIT
    if code == UNKNOWN:
        return Outcome.UNKNOWN, messages

    if code == TIMEOUT:
        return Outcome.KILLED, ENDLESS_LOOP
    if code == -signal.SIGXCPU:
        return Outcome.KILLED, f"{ENDLESS_LOOP}: the system does not start"
    if code == OUT_OF_MEMORY:
        return Outcome.KILLED, "out of memory"
    if code in FAILED or code in CRASHES:
        return Outcome.KILLED, cause or "the system terminated the process"
    if code == PANIC:
        return Outcome.KILLED, f"crash: {messages}"

    # The unmutated run had the same arguments, so the mutant is to blame. For example, it may make
    # the adapter report a call that no client made.
    if code == REJECTED:
        return Outcome.KILLED, f"rejected with exit code {code}: {messages}"

    # A modelfuzz error must count neither as a kill nor as a survivor.
    return Outcome.ERROR, f"exit code {code}\n{messages}"
