-------------------------- MODULE MCTwoPhaseCommit --------------------------
(***************************************************************************)
(* A small model for checking TwoPhaseCommit.tla with TLC or `modelfuzz    *)
(* check`.                                                                 *)
(***************************************************************************)
EXTENDS TwoPhaseCommit

CONSTANTS
  Unreliable,  \* The nodes that may crash.
  MaxMessages  \* The maximum number of messages.

Bounds ==
  /\ Node \ Unreliable \subseteq up
  /\ Cardinality(messages) <= MaxMessages

=============================================================================
