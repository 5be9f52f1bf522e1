"""Computes how much faster one search finds bugs than another.

The time per find is the time of all trials, divided by the number of finds. A search that never
finds a bug is credited with one find. A bug that neither search finds counts as a tie.
"""

import random
import statistics

from .trial import Result

RESAMPLES = 10_000

# The trials of both searches for one bug.
Pair = tuple[list[Result], list[Result]]

# The bugs or canaries that were timed in the same trials.
Block = list[Pair]


def pairs_in(blocks: list[Block]) -> list[Pair]:
    return [pair for block in blocks for pair in block]


def time_per_find(trials: list[Result]) -> float:
    finds = sum(trial.is_found for trial in trials)
    return sum(trial.cpu_seconds for trial in trials) / max(1, finds)


def speedup(pairs: list[Pair]) -> float:
    """Returns the first search's geometric mean speedup."""
    ratios = []
    for first, second in pairs:
        if any(trial.is_found for trial in first + second):
            ratios.append(time_per_find(second) / time_per_find(first))
        else:
            ratios.append(1)
    return statistics.geometric_mean(ratios)


def interval(blocks: list[Block]) -> tuple[float, float]:
    """Returns a 95 % bootstrap confidence interval for the speedup.

    Trials are resampled but bugs are not, so the interval applies only to these bugs.
    """
    generator = random.Random(1)

    def resample(block: Block) -> Block:
        # A lucky trial is lucky for many canaries, so the whole block gets the same trials.
        drawn = [generator.choices(range(len(trials)), k=len(trials)) for trials in block[0]]
        return [
            ([first[index] for index in drawn[0]], [second[index] for index in drawn[1]])
            for first, second in block
        ]

    samples = []
    for _ in range(RESAMPLES):
        samples.append(speedup(pairs_in([resample(block) for block in blocks if block])))

    # These points divide the samples into parts of 2.5 %.
    points = statistics.quantiles(samples, n=40)
    return points[0], points[-1]
