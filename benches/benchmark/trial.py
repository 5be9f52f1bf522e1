"""One trial: a fuzz run from an empty corpus, until it finds a bug or reaches a limit."""

import re
import shlex
import shutil
import subprocess
import tempfile
from collections import Counter, deque
from dataclasses import dataclass, field
from pathlib import Path

from . import canaries, cpu, project
from .binaries import Program
from .bugs import Bug
from .changes import FAULTY_BRANCH
from .project import ENDING_WITH_US, ROOT, Error

# The target prints a failure's signature. If the process dies, only libFuzzer reports it.
FAILURE = re.compile(r"failure: (.*)")
CRASH = re.compile(
    r"SUMMARY: (.*)|error: (the system terminated the process|an execution timed out)"
)
EXECUTIONS = re.compile(r"stat::number_of_executed_units: *(\d+)")

# The exit code after a bug in modelfuzz itself.
INTERNAL_ERROR = 4

# The exit codes of a replay that passes, fails or is undecided.
REPLAY_VERDICTS = (0, 1, 5)

# The same seed would lead to the same failure, and the next seeds belong to other trials.
SEED_STEP = 1_000_000

# A new process re-executes its whole corpus. For servers that can take as long as the preceding
# search, so only this many schedules are kept.
KEPT_SCHEDULES = 120

MINIMISE_RUNS = 2000

TRIVIAL_SCHEDULE = "# modelfuzz schedule, format 1\nheal\n"


@dataclass
class Result:
    """The outcome of a trial. The time does not include minimising."""

    is_found: bool = False
    cpu_seconds: float = 0.0
    executions: int = 0
    # The signature of the find.
    signature: str | None = None
    # The path of the find's input, unless it was a timeout.
    input: str | None = None
    # The CPU-seconds after which a bug's changes first had an effect.
    branch_seconds: float | None = None
    # The CPU-seconds after which each canary was first reached.
    canaries: dict[str, float] = field(default_factory=dict)
    # The signatures of all other failures.
    others: Counter = field(default_factory=Counter)

    def of_canary(self, name: str) -> Result:
        """Returns the result of a trial that would have ended at a canary."""
        return Result(name in self.canaries, self.canaries.get(name, self.cpu_seconds))


def run_trial(bug: Bug, program: Program, seed: int, limit: float, kept: Path) -> Result:
    """Fuzzes for at most `limit` CPU-seconds, restarting after any unrelated failure.

    All failing schedules are saved in `kept`.
    """
    result = Result()

    with tempfile.TemporaryDirectory(prefix="modelfuzz-trial-") as name:
        corpus = Path(name, "corpus")
        corpus.mkdir()
        if bug.is_mature:
            (corpus / "first.txt").write_text(TRIVIAL_SCHEDULE, encoding="utf-8")

        while result.cpu_seconds < limit:
            failures = Path(name, str(seed))
            failures.mkdir()
            if bug.cluster:
                keep_newest(corpus)
            loaded = len(list(corpus.iterdir()))

            flags = [f"-seed={seed}", "-verbosity=0", "-reload=0", "-print_final_stats=1"]
            command = program.command(*flags, f"-artifact_prefix={failures}/", corpus)

            before = cpu.seconds_of_children()
            signature, executions, moments = fuzz(command, limit - result.cpu_seconds)
            for moment, seconds in moments.items():
                if moment != FAULTY_BRANCH:
                    result.canaries.setdefault(moment, result.cpu_seconds + seconds)
                elif result.branch_seconds is None:
                    result.branch_seconds = result.cpu_seconds + seconds
            result.cpu_seconds += cpu.seconds_of_children() - before

            # libFuzzer counts the schedules of the corpus as executions.
            result.executions += max(0, executions - loaded)
            if signature is None or result.cpu_seconds > limit:
                break

            result.is_found = not bug.canaries and is_find(bug, program, signature, failures)
            shutil.copytree(failures, kept, dirs_exist_ok=True)
            if result.is_found:
                result.signature = signature
                result.input = next((str(kept / it.name) for it in inputs_in(failures)), None)
                break

            result.others[signature] += 1
            seed += SEED_STEP

    result.cpu_seconds = min(result.cpu_seconds, limit)
    return result


def is_find(bug: Bug, program: Program, signature: str, failures: Path) -> bool:
    """Returns whether the failure in a directory is due to the bug."""
    # Different bugs have the same symptoms, so the spec tells which step first went wrong.
    if program.with_spec and any(bug.signatures):
        return any(map(bug.has_signature, replayed_signatures(program.with_spec, failures)))

    return (
        bug.has_signature(signature)
        and not fails_in(program.without_bug(), signature, failures)
        and has_choices(bug, program, failures)
    )


def keep_newest(corpus: Path) -> None:
    oldest_first = sorted(corpus.iterdir(), key=lambda path: path.stat().st_mtime_ns)
    for path in oldest_first[:-KEPT_SCHEDULES]:
        path.unlink()


def fuzz(command: list[str], limit: float) -> tuple[str | None, int, dict[str, float]]:
    """Runs one process, and returns its failure signature and its executions.

    It also returns the CPU-seconds after which it reached each canary, and `FAULTY_BRANCH`.
    """
    signature, executions, moments = None, 0, {}
    last_lines = deque(maxlen=20)

    with cpu.counting_orphans():
        process = subprocess.Popen(
            [*ENDING_WITH_US, *command],
            cwd=ROOT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            errors="replace",
        )

        with cpu.limit(process, limit) as stopped, process:
            for line in process.stderr:
                last_lines.append(line)
                signature = signature or signature_in(line)
                if count := EXECUTIONS.match(line):
                    executions = int(count[1])
                if (moment := moment_in(line)) and moment not in moments:
                    moments[moment] = cpu.seconds_of_running_descendants()

    # An error must count neither as a bug nor as a trial without a bug.
    code = process.returncode
    if code == INTERNAL_ERROR or not (signature or stopped.is_set()):
        raise Error(f"`{shlex.join(command)}` ended with exit code {code}\n{''.join(last_lines)}")
    return signature, executions, moments


def moment_in(line: str) -> str | None:
    if reached := canaries.REACHED.match(line):
        return reached[1]
    return FAULTY_BRANCH if FAULTY_BRANCH in line else None


def signature_in(line: str) -> str | None:
    if failure := FAILURE.match(line):
        return failure[1]
    if crash := CRASH.match(line):
        return f"crash: {crash[1] or crash[2]}"
    return None


def inputs_in(failures: Path) -> list[Path]:
    return [path for path in failures.glob("crash-*") if not path.suffix]


def fails_in(original: Program | None, signature: str, failures: Path, cwd: Path = ROOT) -> bool:
    """Returns whether the system has the failure in a directory even without our bug."""
    return original is not None and signature in replayed_signatures(original, failures, cwd)


def replayed_signatures(program: Program, failures: Path, cwd: Path = ROOT) -> list[str]:
    """Replays the inputs in a directory with another program's options."""
    signatures = []
    for path in inputs_in(failures):
        # The text file beside the input would bring back the options of the search.
        with tempfile.TemporaryDirectory(prefix="modelfuzz-original-") as name:
            copy = shutil.copy(path, Path(name, "input"))
            command = program.repeat("replay", copy)
            output = project.run(command, REPLAY_VERDICTS, cwd, stderr=subprocess.STDOUT)

        signatures += filter(None, map(signature_in, output.splitlines()))
    return signatures


def has_choices(bug: Bug, program: Program, failures: Path) -> bool:
    """Minimises the failure in a directory, if the signature alone does not identify the bug."""
    if not bug.choices:
        return True

    schedules = inputs_in(failures)
    if not schedules:
        raise Error(f"a trial for {bug.name} failed without storing a schedule")

    options = [f"--out={failures}/minimised", f"--runs={MINIMISE_RUNS}"]
    project.run(program.repeat("minimize", schedules[0], *options))
    return bug.has_choices(failures / "minimised.txt")
