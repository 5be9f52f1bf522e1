---------------------------- MODULE Combinatorics ----------------------------
\* Factorials and binomial coefficients.
EXTENDS Naturals

factorial[n \in Nat] == IF n < 2 THEN 1 ELSE factorial[n - 1] * n

\* The number of subsets with k elements of a set with n elements. Built in.
choose(n, k) == (factorial[n] \div factorial[k]) \div factorial[n - k]
==============================================================================
