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


def interval(pairs: list[Pair]) -> tuple[float, float]:
    """Returns a 95 % bootstrap confidence interval for the speedup.

    Trials are resampled but bugs are not, so the interval applies only to these bugs.
    """
    generator = random.Random(1)

    def resample(trials: list[Result]) -> list[Result]:
        return generator.choices(trials, k=len(trials))

    samples = []
    for _ in range(RESAMPLES):
        samples.append(speedup([(resample(first), resample(second)) for first, second in pairs]))

    # These points divide the samples into parts of 2.5 %.
    points = statistics.quantiles(samples, n=40)
    return points[0], points[-1]
