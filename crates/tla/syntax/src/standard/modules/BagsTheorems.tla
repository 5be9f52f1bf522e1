---- MODULE BagsTheorems ----
\* The theorems in this module are not needed to evaluate specs.
EXTENDS Bags, Integers, FiniteSets
====
