---- MODULE Ballots ----
EXTENDS Paxos
\* The invariant and the refinement quantify over all ballots.
FewBallots == 0..11
RefinesVoting == V!Spec
====
