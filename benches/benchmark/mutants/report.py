"""Prints mutation testing results."""

import random
import sys
from collections import Counter, defaultdict
from pathlib import Path

from ..project import print_table
from .fuzz import Outcome, Result
from .rewrite import Mutant

# The totals always have these rows.
USUAL = (Outcome.NOT_REACHED, Outcome.UNCHANGED, Outcome.SURVIVED, Outcome.UNKNOWN, Outcome.KILLED)


def print_totals(results: dict[int, Result], unmutated: Result) -> None:
    """Prints mutant counts by outcome and by kind of failure."""
    rows = []
    for outcome in Outcome:
        causes = [result.cause for result in results.values() if result.outcome == outcome]
        if causes or outcome in USUAL:
            rows.append([outcome, len(causes)])

        # A signature starts with the name of its check, as in `invariant: Durable`.
        kinds = Counter(cause.partition(":")[0] for cause in causes if cause)
        for kind, count in kinds.most_common():
            if outcome == Outcome.KILLED:
                rows.append([f"- {kind}", count])
            elif outcome == Outcome.SURVIVED:
                rows.append([f"- until {kind}", count])

    print_table(["Outcome", "Mutants"], [*rows, ["all", len(results)]])

    seconds = sum(result.cpu_seconds for result in results.values())
    print(
        f"\nThe unmutated system passed {unmutated.executions:,} executions in "
        f"{unmutated.cpu_seconds:.1f} CPU-seconds. The mutants took {seconds:,.1f} CPU-seconds."
    )


def print_errors(results: dict[int, Result]) -> int:
    """Prints the runs that ended in an error, and returns how many there were."""
    errors = [number for number, result in results.items() if result.outcome == Outcome.ERROR]
    for number in errors:
        print(f"error: the run of mutant {number}: {results[number].cause}", file=sys.stderr)
    return len(errors)


def print_lists(mutants: list[Mutant], results: dict[int, Result]) -> None:
    """Lists the mutants that were not killed, by outcome, with one line per function."""
    for outcome in Outcome:
        functions = defaultdict(list)
        for mutant in mutants:
            if results[mutant.number].outcome == outcome:
                function = f"{mutant.file}:{mutant.function_line} {mutant.function}"
                functions[function].append(str(mutant.number))

        if functions and outcome != Outcome.KILLED:
            print(f"{outcome}:")
            for function, numbers in functions.items():
                print(f"  {function}: {', '.join(numbers)}")
            print()


def print_sample(
    mutants: list[Mutant], results: dict[int, Result], directory: Path, size: int, seed: int
) -> None:
    """Prints random survivors with their lines, and marks the code that they change."""
    survivors = [mutant for mutant in mutants if results[mutant.number].outcome == Outcome.SURVIVED]
    sample = random.Random(seed).sample(survivors, min(size, len(survivors)))
    print(f"{len(sample)} of {len(survivors)} survivors:\n")

    for mutant in sorted(sample, key=lambda mutant: mutant.number):
        place = f"{mutant.file}:{mutant.line}"
        print(f"mutant {mutant.number}: {mutant.operator} in {mutant.function}, {place}")

        lines = (directory / mutant.file).read_text(encoding="utf-8-sig").split("\n")
        for number in range(mutant.line, mutant.last_line + 1):
            line = lines[number - 1].replace("\t", " ")
            start = mutant.column if number == mutant.line else len(line) - len(line.lstrip())
            end = mutant.end_column if number == mutant.last_line else len(line)
            print(f"{line}\n{' ' * start}{'^' * (end - start)}")
        print()
