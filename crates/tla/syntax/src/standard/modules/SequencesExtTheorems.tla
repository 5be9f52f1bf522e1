---- MODULE SequencesExtTheorems ----
\* The theorems in this module are not needed to evaluate specs.
EXTENDS Sequences, SequencesExt, Functions, Integers, WellFoundedInduction
====
