---- MODULE FiniteSetsExtTheorems ----
\* The theorems in this module are not needed to evaluate specs.
EXTENDS FiniteSetsExt, FiniteSets, Integers
====
