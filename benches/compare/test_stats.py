"""Checks the statistics against published examples."""

import math

import numpy as np
import pytest

from compare import stats
from compare.stats import Times

# Weeks of remission of children with leukemia (Freireich and others, Blood 21, 1963).
TREATED = Times(
    np.array([6, 6, 6, 7, 10, 13, 16, 22, 23, 6, 9, 10, 11, 17, 19, 20, 25, 32, 32, 34, 35]),
    np.array([1] * 9 + [0] * 12),
)
PLACEBO = Times(
    np.array([1, 1, 2, 2, 3, 4, 4, 5, 5, 8, 8, 8, 8, 11, 11, 12, 12, 15, 17, 22, 23]),
    np.array([1] * 21),
)


def values(estimate):
    return (estimate.value, estimate.low, estimate.high)


def test_kaplan_meier():
    assert values(TREATED.median()) == (23, 13, math.inf)
    assert values(PLACEBO.median()) == (8, 4, 11)
    assert TREATED.curve().predict(10) == pytest.approx(0.752941, abs=1e-6)


def test_time_per_bug():
    assert values(stats.time_per_bug(1000, 0)) == pytest.approx((math.inf, 271.0851, math.inf))
    assert stats.time_per_bug(1000, 10).value == 100
