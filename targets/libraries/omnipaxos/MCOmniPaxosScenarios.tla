------------------------ MODULE MCOmniPaxosScenarios ------------------------
(***************************************************************************)
(* Scenarios for `modelfuzz run --follow`. Each is a false invariant, so a *)
(* model checker prints the shortest way there.                            *)
(***************************************************************************)
EXTENDS MCOmniPaxos

\* Both servers have decided an entry.
NoDecision == ~\A i \in Server : disk[i].decided = 1

\* A server crashes after it has accepted an entry, and restarts.
NoRecovery == ~\E i \in Unreliable : disk[i].log # <<>> /\ i \in up /\ paxos[i].phase = "recover"

\* A server has accepted the log of a second leader.
NoSecondLeader == ~\E i \in Server : disk[i].accepted > 2 * Width

=============================================================================
