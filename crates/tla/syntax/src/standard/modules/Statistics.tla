----------------------------- MODULE Statistics -----------------------------
\* Statistical tests. They return an error, because they need real numbers.
ChiSquare(expected, actual, alpha) == TRUE
==============================================================================
