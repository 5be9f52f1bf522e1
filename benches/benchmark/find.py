"""Measures the CPU time that fuzz runs need to find bugs.

  bench.py find hard held-out
  bench.py find hard micro_raft --binaries=target/release --trials=3 --limit=20
  bench.py find servers etcd-14370 --trials=5 --compare=--coverage=none
  bench.py find search tuning --against=HEAD~1 --edges

Each trial starts from an empty corpus, with consecutive seeds. Failing schedules are kept in
target/bench/failures.
"""

import argparse
import re
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import replace

from . import bugs, journal, mutants, rivals
from .binaries import DIRECTORY, Program, prepare
from .bugs import Bug
from .project import ROOT, Error, print_section, print_table
from .speedup import Block, Pair, interval, pairs_in, speedup, time_per_find
from .trial import Result, run_trial

DEFAULT = "default"
SYMPTOMS = "symptoms alone"
EDGES = "edges alone"
FAILURES = DIRECTORY / "failures"

# A bug is hard if a search takes more CPU-seconds than this.
HARD_SECONDS = 30

# In these lists, the nodes and the length are only for the stored schedules.
WITHOUT_HINTS = ("known", "mature", "search")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    bugs.add_arguments(parser)
    add_trial_arguments(parser)
    parser.add_argument(
        "--compare",
        action="append",
        default=[],
        metavar="OPTION",
        help="also run each trial with this target option (repeatable)",
    )
    parser.add_argument("--against", metavar="COMMIT", help="also run this commit's default search")
    parser.add_argument("--edges", action="store_true", help="also search with edge coverage alone")


def add_trial_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--trials", type=int, metavar="N", help="trials per bug [default: as in the list]")
    add("--limit", type=float, help="CPU-seconds per trial [default: as in the list]")
    add("--seed", type=mutants.positive, default=1, help="the first seed [default: 1]")
    journal.add_argument(parser)


def run(args: argparse.Namespace) -> bool:
    # Build everything first, so that a build error does not surface hours later.
    selected = select(args)
    searches = [searches_for(bug, args) for bug in selected]

    measured = []
    for bug, programs in zip(selected, searches, strict=True):
        measured.append(rows_of(bug, measure(bug, programs, args)))

    results = {row: trials for rows in measured for row, trials in rows.items()}
    print_results(results, with_moments=False)

    print_section("summary")
    for name in list(searches[0])[1:]:
        blocks = [[(row[DEFAULT], row[name]) for row in rows.values()] for rows in measured]
        print_comparison(name, blocks)
    print(describe_trials(selected))
    return True


def select(args: argparse.Namespace) -> list[Bug]:
    """Returns the selected bugs, with the trials and the limit of the command line."""
    for name in ("trials", "limit"):
        if (value := getattr(args, name)) is not None and value <= 0:
            raise Error(f"invalid value {value} for --{name}: expected a positive number")

    selected = bugs.select(args)
    if args.list in WITHOUT_HINTS:
        selected = [bug.with_default_size() for bug in selected]

    return [
        replace(bug, trials=args.trials or bug.trials, limit=args.limit or bug.limit)
        for bug in selected
    ]


def searches_for(bug: Bug, args: argparse.Namespace) -> dict[str, Program]:
    """Returns the default search, followed by those that it is compared with."""
    program = (mutants.prepare if bug.mutant else prepare)(bug, args.binaries)

    searches = {DEFAULT: program}
    for option in args.compare:
        searches[option] = replace(program, options=[*program.options, option])

    if bug.mutant and (args.against or args.edges):
        raise Error(
            f"{bug.name} is a mutant, which only has one build: remove --against and --edges"
        )
    if args.against:
        searches[args.against] = rivals.at_commit(bug, args.against)
    if args.edges:
        searches[EDGES] = rivals.with_edges_alone(bug)
    return searches


def measure(
    bug: Bug, searches: dict[str, Program], args: argparse.Namespace
) -> dict[str, list[Result]]:
    """Returns each search's trials."""
    for program in searches.values():
        fill_caches(program)

    def trial(search: Program, seed: int) -> dict:
        return vars(run_trial(bug, search, seed, bug.limit, FAILURES / bug.name))

    # Interleave the searches so that load changes affect them equally.
    results = {name: [] for name in searches}
    for seed in range(args.seed, args.seed + bug.trials):
        for name, search in searches.items():
            key = f"{bug.name} {search.command()} seed={seed} limit={bug.limit}"
            result = Result(**journal.run_once(args.results, key, trial, search, seed))
            results[name].append(result)
            print_trial(f"{bug.name}, {name}, seed {seed}", result)
    return results


def rows_of(bug: Bug, searches: dict[str, list[Result]]) -> dict[str, dict[str, list[Result]]]:
    """Returns the trials of each search for a bug, or for each of its canaries."""
    if not bug.canaries:
        system = f"{bug.target} {bug.version or ''}".strip()
        return {f"`{bug.name}` ({system})": searches}

    rows = {}
    for canary in bug.canaries:
        rows[f"`{canary}` (canary)"] = {
            name: [trial.of_canary(canary) for trial in trials] for name, trials in searches.items()
        }
    return rows


def fill_caches(program: Program) -> None:
    """Starts a target once, so that no trial pays for compiling a Go program."""
    with tempfile.TemporaryDirectory() as directory:
        command = program.command("-runs=0", f"-artifact_prefix={directory}/", directory)

        # If the target cannot start, the first trial reports the error.
        subprocess.run(command, cwd=ROOT, capture_output=True, check=False)


def print_trial(name: str, result: Result) -> None:
    outcome = "found" if result.is_found else "not found"
    if result.canaries:
        outcome = f"{len(result.canaries)} canaries"

    work = f"{result.cpu_seconds:.1f} CPU-seconds and {result.executions} executions"
    print(f"{name}: {outcome} in {work}", file=sys.stderr)
    if result.signature:
        print(f"  {result.signature}", file=sys.stderr)

    for signature, count in result.others.items():
        print(f"  {count} times another failure: {signature}", file=sys.stderr)


def print_results(results: dict[str, dict[str, list[Result]]], with_moments: bool) -> None:
    """Prints a row for each bug, with two columns for each search."""
    names = list(next(iter(results.values())))

    columns = ["Bug"]
    if with_moments:
        columns += ["CPU-seconds to the faulty branch", "First failure"]
    for name in names:
        columns += [finds_column(name), "CPU-seconds per find"]

    rows = []
    for bug, searches in results.items():
        row = [bug]
        if with_moments:
            row += [time_to_branch(searches[DEFAULT]), first_failure(searches[DEFAULT])]
        rows.append(row + [cell for trials in searches.values() for cell in summarise(trials)])

    if with_moments:
        row = ["**found in most trials**", "", ""]
        for name in names:
            found = sum(is_mostly_found(searches[name]) for searches in results.values())
            row += [f"**{found} of {len(results)}**", ""]
        rows.append(row)
    print_table(columns, rows)


def finds_column(search: str) -> str:
    return "Finds" if search == DEFAULT else f"Finds with {show(search)}"


def show(search: str) -> str:
    return search if search in (SYMPTOMS, EDGES) else f"`{search}`"


def is_mostly_found(trials: list[Result]) -> bool:
    return 2 * sum(trial.is_found for trial in trials) > len(trials)


def time_to_branch(trials: list[Result]) -> str:
    """Returns the CPU time for each trial that reached the faulty branch, like that of a find."""
    reached = [trial.branch_seconds for trial in trials if trial.branch_seconds is not None]
    missed = [trial.cpu_seconds for trial in trials if trial.branch_seconds is None]
    return f"{sum(reached + missed) / len(reached):,.1f}" if reached else ""


def first_failure(trials: list[Result]) -> str:
    """Returns the kinds of check that have found the bug, such as `conformance` or `panic`."""
    kinds = {re.split("[: ]", trial.signature)[0] for trial in trials if trial.signature}
    return ", ".join(sorted(kinds))


def print_comparison(name: str, blocks: list[Block]) -> None:
    print(f"Speedup over {show(name)}: {describe_speedup(blocks)}.")

    # Selecting by the other search alone would pick the bugs on which it was unlucky.
    def is_hard(pair: Pair) -> bool:
        is_found = any(trial.is_found for trials in pair for trial in trials)
        return is_found and max(map(time_per_find, pair)) > HARD_SECONDS

    hard = [list(filter(is_hard, block)) for block in blocks]
    if count := sum(map(len, hard)):
        which = f"the {count} that take one of the searches more than {HARD_SECONDS} CPU-seconds"
        print(f"On {which}: {describe_speedup(hard)}.")


def describe_trials(selected: list[Bug]) -> str:
    counts = Counter()
    for bug in selected:
        kind = "canaries" if bug.canaries else "bugs"
        counts[bug.trials, bug.limit, kind] += len(bug.canaries) or 1

    groups = [
        f"{trials} trials of {limit:g} CPU-seconds for {count} {kind}"
        for (trials, limit, kind), count in counts.items()
    ]
    return f"Each search had {', and '.join(groups)}."


def describe_speedup(blocks: list[Block]) -> str:
    low, high = interval(blocks)
    return f"{speedup(pairs_in(blocks)):.2f} (95% interval: {low:.2f} to {high:.2f})"


def summarise(trials: list[Result]) -> list[str]:
    """Returns the finds, and the CPU time for each."""
    finds = sum(trial.is_found for trial in trials)
    seconds = f"{time_per_find(trials):,.1f}"
    return [f"{finds} of {len(trials)}", seconds if finds else f"none in {seconds}"]
