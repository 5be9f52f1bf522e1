---- MODULE SequenceTheorems ----
\* The theorems in this module are not needed to evaluate specs.
EXTENDS Functions, Sequences, Integers, WellFoundedInduction
====
