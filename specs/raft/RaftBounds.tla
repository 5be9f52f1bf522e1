----------------------------- MODULE RaftBounds -----------------------------
(***************************************************************************)
(* Limits for checking a Raft spec with TLC or `modelfuzz check`.          *)
(***************************************************************************)
EXTENDS RaftServers

CONSTANTS
  Unreliable,  \* The servers that may crash.
  MaxTerm,     \* The last term.
  MaxLog,      \* The maximum number of entries in a log.
  MaxMessages  \* The maximum number of messages.

Bounds ==
  /\ \A i \in Server : currentTerm[i] <= MaxTerm /\ Len(log[i]) <= MaxLog
  /\ \A i \in Server \ Unreliable : state[i] # "Down"
  /\ Cardinality(messages) <= MaxMessages

=============================================================================
