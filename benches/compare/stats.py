"""Statistics of trials, computed with SciPy and lifelines.

Some trials end before they find the bug. Their times are censored: the bug would have taken longer.
A `Times` therefore has the time of each trial and whether the trial found the bug.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
from lifelines import KaplanMeierFitter
from lifelines.statistics import logrank_test
from lifelines.utils import median_survival_times, restricted_mean_survival_time
from scipy import stats
from scipy.optimize import brentq

ALPHA = 0.05
Z = stats.norm.ppf(1 - ALPHA / 2)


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

    def known_until(self) -> float:
        """Returns the time up to which the curve is known."""
        # A curve that has reached zero stays there.
        if self.curve().survival_function_.iloc[-1, 0] <= 0:
            return math.inf
        return float(max(self.time))

    def median(self) -> Estimate:
        """Returns the median with the Brookmeyer-Crowley interval. Unknown times are infinite."""
        curve = self.curve()
        interval = median_survival_times(curve.confidence_interval_).iloc[0]
        return Estimate(curve.median_survival_time_, interval.iloc[0], interval.iloc[1])

    def mean(self, horizon: float) -> tuple[float, float]:
        """Returns the mean time and its variance, if each trial counts up to `horizon` at most.

        The variance is that of Greenwood (Klein and Moeschberger, Survival Analysis, 4.5).
        """
        curve = self.curve()
        mean = restricted_mean_survival_time(curve, t=horizon)

        variance = 0.0
        for time, row in curve.event_table.iterrows():
            at_risk, ended = row["at_risk"], row["observed"]
            if 0 < ended < at_risk and time < horizon:
                after = mean - restricted_mean_survival_time(curve, t=time)
                variance += after**2 * ended / (at_risk * (at_risk - ended))
        return mean, variance


def horizon(groups: list[Times]) -> float:
    """Returns the time up to which the curves of all groups are known."""
    known = min(group.known_until() for group in groups)
    longest_trial = max(max(group.time) for group in groups)
    return min(known, longest_trial)


def difference(first: Times, second: Times) -> Estimate:
    """Returns the difference of the restricted means of two groups."""
    end = horizon([first, second])
    a, var_a = first.mean(end)
    b, var_b = second.mean(end)

    half = Z * math.sqrt(var_a + var_b)
    return Estimate(a - b, a - b - half, a - b + half)


def ratio(first: Times, second: Times) -> Estimate:
    """Returns the ratio of the restricted means of two groups."""
    end = horizon([first, second])
    a, var_a = first.mean(end)
    b, var_b = second.mean(end)

    # The interval is symmetric on the logarithmic scale.
    factor = math.exp(Z * math.sqrt(var_a / a**2 + var_b / b**2))
    return Estimate(a / b, a / b / factor, a / b * factor)


def log_rank(first: Times, second: Times) -> float:
    """Returns the p-value of the log-rank test."""
    if not (first.found.any() or second.found.any()):
        return 1.0

    # The test is an approximation, which can give impossibly low values for few trials.
    test = logrank_test(first.time, second.time, first.found, second.found)
    return max(float(test.p_value), smallest_p(len(first.time), len(second.time)))


def smallest_p(first: int, second: int) -> float:
    """Returns the smallest p-value of a two-sided rank test for two samples of these sizes."""
    return min(1.0, 2 / math.comb(first + second, first))


def share(found: int, trials: int) -> Estimate:
    """Returns the share of trials that find the bug, with the interval of Wilson."""
    interval = stats.binomtest(found, trials).proportion_ci(method="wilson")
    return Estimate(found / trials, interval.low, interval.high)


def time_per_bug(total: float, found: int) -> Estimate:
    """Returns the time per bug, with the exact interval of a Poisson count (Garwood, 1936)."""
    most_bugs = stats.chi2.ppf(1 - ALPHA / 2, 2 * found + 2) / 2
    if found == 0:
        return Estimate(math.inf, total / most_bugs, math.inf)

    fewest_bugs = stats.chi2.ppf(ALPHA / 2, 2 * found) / 2
    return Estimate(total / found, total / most_bugs, total / fewest_bugs)


def median(values: list[float]) -> Estimate:
    """Returns the median with a distribution-free interval."""
    middle = float(np.median(values))

    # Fewer than six values have no interval with a confidence of 95 %.
    if len(values) < 6:
        return Estimate(middle, float(min(values)), float(max(values)))

    test = stats.quantile_test(values, q=middle, p=0.5)
    low, high = test.confidence_interval(confidence_level=1 - ALPHA)
    return Estimate(middle, float(low), float(high))


def mann_whitney(first: list[float], second: list[float]) -> float:
    """Returns the p-value of the Mann-Whitney test. It is exact for small samples without ties."""
    if len({*first, *second}) == 1:
        return 1.0

    has_ties = len({*first, *second}) < len(first) + len(second)
    method = "exact" if not has_ties and len(first) * len(second) <= 2500 else "asymptotic"
    return float(stats.mannwhitneyu(first, second, method=method).pvalue)


def a12(first: list[float], second: list[float]) -> Estimate:
    """Returns the probability that the first group has the greater value (Vargha and Delaney).

    The interval is method 5 of Newcombe (Statistics in Medicine 25, 2006).
    """
    m, n = len(first), len(second)
    value = float(stats.mannwhitneyu(first, second, method="asymptotic").statistic) / (m * n)

    def distance(p: float) -> float:
        spread = 1 + ((m + n) / 2 - 1) * ((1 - p) / (2 - p) + p / (1 + p))
        return abs(value - p) - Z * math.sqrt(p * (1 - p) * spread / (m * n))

    low = 0.0 if value == 0 else brentq(distance, 0, value if value < 1 else 1 - 1e-12)
    high = 1.0 if value == 1 else brentq(distance, value if value > 0 else 1e-12, 1)
    return Estimate(value, low, high)


def magnitude(effect: float) -> str:
    """Returns the name of an effect size, with the thresholds of Vargha and Delaney."""
    size = max(effect, 1 - effect)
    for bound, name in ((0.71, "large"), (0.64, "medium"), (0.56, "small")):
        if size >= bound:
            return name
    return ""


def holm(p_values: list[float]) -> list[float]:
    """Corrects p-values for the number of tests with the method of Holm."""
    ascending = sorted(range(len(p_values)), key=lambda index: p_values[index])
    corrected = [1.0] * len(p_values)

    # The corrected values must keep the order of the original values.
    least = 0.0
    for rank, index in enumerate(ascending):
        least = max(least, min(1.0, p_values[index] * (len(p_values) - rank)))
        corrected[index] = least
    return corrected


def overlap(first: set[int], second: set[int], kept: int) -> tuple[int, int, int]:
    """Returns how many hashes only the first set has, both have, and only the second has.

    A sample has the `kept` smallest hashes of 64 bits (k minimum values; Bar-Yossef and others,
    2002). If a sample is full, the numbers are estimates.
    """
    # Both samples are complete only up to the lower of their greatest hashes.
    bounds = [sorted(hashes)[kept - 1] for hashes in (first, second) if len(hashes) >= kept]
    bound = min(bounds, default=2**64)
    first = {value for value in first if value <= bound}
    second = {value for value in second if value <= bound}

    parts = (first - second, first & second, second - first)
    return tuple(round(len(part) * 2**64 / bound) for part in parts)
