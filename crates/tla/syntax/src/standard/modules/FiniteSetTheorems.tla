---- MODULE FiniteSetTheorems ----
\* Definitions for proofs about finite sets. The theorems are not needed to evaluate specs.
EXTENDS Functions, Integers, FiniteSets, WellFoundedInduction

FiniteSubsetsOf(S) == {T \in SUBSET S : IsFiniteSet(T)}
StrictSubsetOrdering(S) == {pair \in (SUBSET S) \X (SUBSET S) : pair[1] # pair[2] /\ pair[1] \subseteq pair[2]}
====
