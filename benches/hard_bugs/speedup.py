"""Computes how many times sooner one contender, the subject, finds bugs than another one.

The time per find is the time of all trials, divided by the number of finds. Without a find, this
time is unknown. The computation then assumes a find at the end of the last trial, so the result is
only a bound.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
from compare.stats import ALPHA, Estimate, Times

RESAMPLES = 10_000


@dataclass(frozen=True)
class Speedup:
    """The geometric mean of the ratios of the times per find."""

    estimate: Estimate
    # The other contender never found some bug, so the true value may be higher.
    may_be_higher: bool
    # The subject never found some bug, so the true value may be lower.
    may_be_lower: bool


def time_per_find(times: Times) -> float:
    """Returns the time per find, or the total time if there is no find."""
    return times.time.sum() / max(1, times.found.sum())


def resample(times: Times, rng: np.random.Generator) -> np.ndarray:
    """Returns the times per find of bootstrap samples of the trials."""
    picks = rng.integers(len(times.time), size=(RESAMPLES, len(times.time)))
    return times.time[picks].sum(axis=1) / np.maximum(1, times.found[picks].sum(axis=1))


def speedup(pairs: list[tuple[Times, Times]]) -> Speedup:
    """Compares the trials of the subject and of the other contender, with one pair for each bug.

    The bootstrap draws trials, not bugs. So the interval describes only these bugs.
    """
    rng = np.random.default_rng(1)
    ratios, samples = [], []
    for subject, other in pairs:
        # A bug that neither contender finds counts as a tie, whatever their limits were.
        if subject.found.any() or other.found.any():
            ratios.append(time_per_find(other) / time_per_find(subject))
            samples.append(resample(other, rng) / resample(subject, rng))
        else:
            ratios.append(1.0)
            samples.append(np.ones(RESAMPLES))

    means = np.exp(np.log(samples).mean(axis=0))
    low, high = np.quantile(means, [ALPHA / 2, 1 - ALPHA / 2])
    return Speedup(
        Estimate(math.exp(np.log(ratios).mean()), low, high),
        may_be_higher=any(not other.found.any() for _, other in pairs),
        may_be_lower=any(not subject.found.any() for subject, _ in pairs),
    )
