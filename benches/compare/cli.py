"""The command line of `benches/compare.py`."""

from __future__ import annotations

import argparse
import os
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from itertools import product
from pathlib import Path

from . import analysis, known_bugs, report
from .store import Store
from .target import INJECT, TargetError, build_target
from .trial import ANY_FAILURE, Budget, Trial

EXAMPLE = """example:
  python3 benches/compare.py micro_raft --contender "guided:" --contender "random: random" \\
      --inject none,applied_twice --trials 4 --runs 500 --out target/comparison

Each contender is a name and options for the target binary. With `random` as the first option, the
binary runs random schedules without coverage feedback. --binary=FILE among the options of a
contender selects another binary.

Run the command again with the same --out to resume a comparison. Add trials, contenders or bugs to
extend it.
"""


@dataclass
class Contender:
    """A configuration of the fuzzer."""

    name: str
    options: list[str]
    binary: Path | None


@dataclass
class Goal:
    """The bug that trials look for. Without a name, the trials measure the growth of coverage."""

    name: str | None
    binary: Path
    options: list[str]
    classes: list[str]


def parse_contender(text: str) -> Contender:
    """Parses `NAME: OPTIONS`."""
    name, colon, rest = text.partition(":")
    name = name.strip()
    if not colon or not name or " " in name:
        raise argparse.ArgumentTypeError(f"invalid contender '{text}': expected 'NAME: OPTIONS'")

    parsed = Contender(name, [], None)
    for index, option in enumerate(rest.split()):
        if option.startswith("--binary="):
            parsed.binary = Path(option.removeprefix("--binary="))
        elif option.startswith("-") or (index == 0 and option == "random"):
            parsed.options.append(option)
        else:
            raise argparse.ArgumentTypeError(
                f"invalid option '{option}' of `{name}`: write --KEY=VALUE"
            )
    return parsed


def positive(text: str) -> int:
    """Parses a positive number."""
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"invalid value '{text}': expected a positive number")
    return int(text)


def names(text: str) -> list[str]:
    """Parses names separated by commas, without repetitions."""
    return list(dict.fromkeys(filter(None, text.split(","))))


def parse(arguments: list[str] | None) -> argparse.Namespace:
    """Parses the command line."""
    parser = argparse.ArgumentParser(
        prog="compare.py",
        description="Compare configurations of the fuzzer by repeated trials.",
        epilog=EXAMPLE,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )

    add = parser.add_argument
    add("target", help="fuzz target, such as micro_raft")
    add(
        "--contender",
        action="append",
        required=True,
        type=parse_contender,
        metavar="'NAME: OPTIONS'",
        help="repeat for each configuration",
    )
    add(
        "--inject",
        type=names,
        default=[],
        metavar="BUGS",
        help="injected bugs to look for; `none` measures coverage [default: none]",
    )
    add(
        "--known",
        type=names,
        default=[],
        metavar="BUGS",
        help="known bugs to look for, from benches/known_bugs",
    )
    add("--options", default="", help="options of all contenders, as in --options='--choices=60'")
    add(
        "--trials",
        type=positive,
        default=20,
        metavar="N",
        help="trials for each contender and bug [default: 20]",
    )
    add(
        "--seed", type=positive, default=1, metavar="N", help="seed of the first trial [default: 1]"
    )
    add(
        "--runs",
        type=positive,
        metavar="N",
        help="executions of a trial [default: 100000 without --seconds]",
    )
    add("--seconds", type=positive, metavar="N", help="seconds of a trial")
    add(
        "--jobs",
        type=positive,
        default=os.cpu_count(),
        metavar="N",
        help="trials that run at a time [default: all cores]",
    )
    add(
        "--all-pairs",
        action="store_true",
        help="compare all pairs, not only the first contender with each other one",
    )
    add(
        "--minimise",
        action="store_true",
        help="minimise the schedules of the failures and show their lengths",
    )
    add("--binary", type=Path, metavar="FILE", help="fuzz binary, instead of building one")
    add(
        "--out",
        type=Path,
        metavar="FOLDER",
        help="folder for trials and results [default: target/comparisons/TARGET]",
    )

    args = parser.parse_args(arguments)
    called = [contender.name for contender in args.contender]
    if len(set(called)) < len(called):
        parser.error(f"each contender needs a name of its own: {', '.join(called)}")

    if args.runs is None and args.seconds is None:
        args.runs = 100_000
    args.inject = args.inject or ([] if args.known else ["none"])
    args.out = args.out or Path("target/comparisons") / args.target
    return args


def goals(args: argparse.Namespace, store: Store) -> list[Goal]:
    """Builds the binaries and returns the bugs to look for."""
    found = []
    if args.inject:
        binary = store.keep_binary(args.binary or build_target(args.target), args.target)
        for name in args.inject:
            if name == "none":
                found.append(Goal(None, binary, [], []))
            else:
                found.append(Goal(name, binary, [INJECT.format(name)], ANY_FAILURE))

    for bug in known_bugs.read(args.known) if args.known else []:
        if bug.target != args.target:
            raise TargetError(f"`{bug.name}` is a bug of {bug.target}, not of {args.target}")
        binary = store.keep_binary(bug.build(), bug.name)
        found.append(Goal(bug.name, binary, bug.options, bug.classes))
    return found


def run_trials(args: argparse.Namespace, store: Store, goals: list[Goal]) -> list[dict]:
    """Runs the trials that are missing and returns all trials of this comparison."""
    budget = Budget(args.runs, args.seconds)
    own_binaries = {}
    for contender in args.contender:
        if contender.binary:
            kept = store.keep_binary(contender.binary, f"of-{contender.name}")
            own_binaries[contender.name] = kept

    # Contenders take turns, so that a change in the load of the machine affects all of them.
    trials, missing = [], []
    seeds = range(args.seed, args.seed + args.trials)
    for seed, goal, contender in product(seeds, goals, args.contender):
        options = [*contender.options, *args.options.split(), *goal.options]
        key = (contender.name, goal.name, seed, options, budget)
        if trial := store.find(*key):
            trials.append(trial)
        else:
            binary = own_binaries.get(contender.name, goal.binary)
            missing.append((key, Trial(binary, options, seed, budget, goal.classes)))

    if missing:
        print(f"{len(missing)} trials to run, {args.jobs} at a time", file=sys.stderr)
    with ThreadPoolExecutor(args.jobs) as pool:
        running = {pool.submit(trial.run, args.minimise): key for key, trial in missing}
        try:
            for done, future in enumerate(as_completed(running), 1):
                trials.append(store.add(*running[future], future.result()))
                print(f"{done}/{len(missing)} {describe(trials[-1])}", file=sys.stderr)
        except BaseException:
            # After an error or Ctrl-C, the pool would otherwise run all remaining trials.
            pool.shutdown(wait=True, cancel_futures=True)
            raise
    return trials


def describe(trial: dict) -> str:
    """Returns a trial as a line of progress."""
    found = f", {trial['found'] or 'not found'}" if trial["bug"] else ""
    bug = f", {trial['bug']}" if trial["bug"] else ""
    effort = f"{trial['executions']} executions, {trial['seconds']:.1f} s"
    return f"{trial['contender']}{bug}, seed {trial['seed']}: {effort}{found}"


def title(args: argparse.Namespace) -> str:
    """Returns the first line of a report."""
    limits = []
    if args.runs:
        limits.append(f"{args.runs} executions")
    if args.seconds:
        limits.append(f"{args.seconds} s")

    budget = " or ".join(limits)
    return f"# {args.target}: {args.trials} trials each, of {budget}, from seed {args.seed}\n"


def compare(args: argparse.Namespace) -> str:
    """Runs a comparison and returns its report."""
    store = Store(args.out)
    try:
        bugs = goals(args, store)
        trials = run_trials(args, store, bugs)
    finally:
        store.close()

    comparison = analysis.Comparison(
        [contender.name for contender in args.contender],
        [goal.name for goal in bugs if goal.name],
        trials,
        args.all_pairs,
    )

    rows = [
        [contender.name, f"`{' '.join([*contender.options, *args.options.split()])}`"]
        for contender in args.contender
    ]
    tables = [report.Table("Contenders", ["contender", "options"], rows)]
    tables += [*analysis.bug_tables(comparison), *analysis.coverage_tables(comparison)]
    tables += [analysis.failure_table(comparison), analysis.overlap_table(comparison)]
    notes = [f"Warning: {warning}.\n" for warning in analysis.warnings(comparison, args.trials)]
    text = "\n".join([title(args), *notes, *(str(table) for table in tables if table.rows)])

    (store.folder / "comparison.md").write_text(text, encoding="utf-8")
    report.draw(comparison, store.folder)
    return text


def main(arguments: list[str] | None = None) -> int:
    """Runs the command and returns its exit code."""
    args = parse(arguments)
    try:
        print(compare(args))
    except (TargetError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    return 0
