---- MODULE GraphTheorems ----
\* The theorems in this module are not needed to evaluate specs.
EXTENDS Graphs, Sequences
====
