---- MODULE FunctionTheorems ----
\* The theorems in this module are not needed to evaluate specs.
EXTENDS Functions, Integers, FiniteSets
====
