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
    assert (TREATED.known_until(), PLACEBO.known_until()) == (35, math.inf)
    assert TREATED.curve().predict(10) == pytest.approx(0.752941, abs=1e-6)


def test_restricted_means():
    assert TREATED.mean(20)[0] == pytest.approx(16.116526611)
    assert PLACEBO.mean(20)[0] == pytest.approx(8.428571429)
    assert TREATED.mean(35)[0] == pytest.approx(23.287394958)

    # Without censoring, the variance is that of a mean.
    assert PLACEBO.mean(24)[1] == pytest.approx(np.var(PLACEBO.time) / 21)
    # Klein and Moeschberger (example 4.3) give the standard error 2.83 up to week 35.
    assert math.sqrt(TREATED.mean(35)[1]) == pytest.approx(2.83, abs=0.005)

    assert stats.difference(TREATED, PLACEBO).low > 0
    assert stats.ratio(TREATED, PLACEBO).low > 1


def test_log_rank():
    assert stats.log_rank(TREATED, PLACEBO) == pytest.approx(4.168809109e-5)  # chi square 16.79

    first, second = (Times(np.array(time), np.ones(3)) for time in ([1, 2, 3], [4, 5, 6]))
    assert stats.log_rank(first, second) == pytest.approx(0.1), (
        "2 of the 20 orders of the six values"
    )

    censored = Times(np.array([5, 5]), np.zeros(2))
    assert stats.log_rank(censored, censored) == 1


def test_mann_whitney():
    # Hollander and Wolfe, permeability of the chorioamnion; R's `wilcox.test` has the same value.
    term = [0.8, 0.83, 1.89, 1.04, 1.45, 1.38, 1.91, 1.64, 0.73, 1.46]
    assert stats.mann_whitney(term, [1.15, 0.88, 0.90, 0.74, 1.21]) == pytest.approx(0.254412254)
    assert stats.mann_whitney([1, 1], [1, 1]) == 1


def test_a12():
    males, females = [19, 22, 16, 29, 24], [20, 11, 17, 12]
    assert values(stats.a12(males, females)) == pytest.approx((0.85, 0.452053, 0.971818), abs=1e-6)
    assert values(stats.a12(list(range(20, 40)), list(range(20)))) == pytest.approx(
        (1, 0.898668, 1), abs=1e-6
    )
    assert values(stats.a12([1] * 20, [1] * 20)) == pytest.approx(
        (0.5, 0.331488, 0.668512), abs=1e-6
    )
    assert [stats.magnitude(effect) for effect in (0.55, 0.44, 0.35, 0.71)] == [
        "",
        "small",
        "medium",
        "large",
    ]


def test_holm():
    assert stats.holm([0.01, 0.04, 0.03, 0.005]) == pytest.approx([0.03, 0.06, 0.06, 0.02])
    assert stats.holm([0.7, 0.6]) == [1, 1]


def test_intervals():
    # Conover, Practical Nonparametric Statistics:
    # ranks 6 and 15 of 20, 10 and 21 of 30, 1 and 6 of 6.
    for size, low, high in ((20, 6, 15), (30, 10, 21), (6, 1, 6), (3, 1, 3)):
        assert values(stats.median(list(range(1, size + 1)))) == ((size + 1) / 2, low, high)
    assert values(stats.time_per_bug(1000, 0)) == pytest.approx((math.inf, 271.0851, math.inf))
    assert stats.time_per_bug(1000, 10).value == 100


def test_overlap():
    assert stats.overlap({1, 2, 3}, {3, 4}, kept=10) == (2, 1, 1)

    generator = np.random.default_rng(1)
    hashes = [int(value) for value in generator.integers(0, 2**64, 30_000, dtype=np.uint64)]
    samples = [set(sorted(part)[:1024]) for part in (hashes[:20_000], hashes[10_000:])]
    assert stats.overlap(*samples, kept=1024) == pytest.approx((10_000, 10_000, 10_000), rel=0.15)
