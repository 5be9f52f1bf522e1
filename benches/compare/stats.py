"""Statistics of trials, computed with SciPy and lifelines.

Some trials end before they find the bug. Their times are censored: the bug would have taken longer.
A `Times` therefore has the time of each trial and whether the trial found the bug.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
from lifelines import KaplanMeierFitter
from lifelines.utils import median_survival_times
from scipy import stats

ALPHA = 0.05


@dataclass(frozen=True)
class Estimate:
    """An estimate with its 95 % confidence interval."""

    value: float
    low: float
    high: float


@dataclass(frozen=True)
class Times:
    """The times of trials. A time is censored if its element of `found` is false."""

    time: np.ndarray
    found: np.ndarray

    def curve(self) -> KaplanMeierFitter:
        """Returns the Kaplan-Meier estimate of the share of trials without the bug."""
        return KaplanMeierFitter().fit(self.time, self.found)

    def median(self) -> Estimate:
        """Returns the median with the Brookmeyer-Crowley interval. Unknown times are infinite."""
        curve = self.curve()
        interval = median_survival_times(curve.confidence_interval_).iloc[0]
        return Estimate(curve.median_survival_time_, interval.iloc[0], interval.iloc[1])


def time_per_bug(total: float, found: int) -> Estimate:
    """Returns the time per bug, with the exact interval of a Poisson count (Garwood, 1936)."""
    most_bugs = stats.chi2.ppf(1 - ALPHA / 2, 2 * found + 2) / 2
    if found == 0:
        return Estimate(math.inf, total / most_bugs, math.inf)

    fewest_bugs = stats.chi2.ppf(ALPHA / 2, 2 * found) / 2
    return Estimate(total / found, total / most_bugs, total / fewest_bugs)
