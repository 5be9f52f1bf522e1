------------------------------- MODULE Quorum -------------------------------
\* All quorum systems over S: sets of subsets that intersect pairwise and contain all supersets of their elements.
QuorumSystem(S) ==
    {Q \in (SUBSET SUBSET S) \ {{}} :
        /\ \A A, B \in Q : A \cap B # {}
        /\ \A A \in Q : \A B \in SUBSET S : A \subseteq B => B \in Q}
==============================================================================
