---------------------------- MODULE MCOmniPaxos ----------------------------
(***************************************************************************)
(* A small model for checking OmniPaxos.tla with TLC or `modelfuzz check`. *)
(***************************************************************************)
EXTENDS OmniPaxos

CONSTANTS
  Unreliable,  \* The servers that may crash.
  MaxRound,    \* The last heartbeat round.
  MaxBallot,   \* The last round of ballots.
  MaxLog,      \* The maximum number of entries in a log.
  MaxLink      \* The maximum number of messages on a link.

Bounds ==
  /\ \A i \in Server :
       /\ ble[i].round <= MaxRound
       /\ ble[i].ballot < (MaxBallot + 1) * Width
       /\ Len(disk[i].log) + Len(paxos[i].buffered) <= MaxLog
       /\ \A j \in Server : Len(net[i][j]) <= MaxLink
  /\ \A i \in Server \ Unreliable : i \in up \/ ble[i].ballot = 0

=============================================================================
