------------------------------ MODULE MCStream ------------------------------
(***************************************************************************)
(* A small model for checking Stream.tla with TLC or `modelfuzz check`.    *)
(***************************************************************************)
EXTENDS Stream

CONSTANT MaxTerm  \* The last term that a server enters.

Bounds == \A i \in Server : term[i] <= MaxTerm

\* The stream has only published messages, and each once.
Valid ==
  /\ \A k \in DOMAIN stream : stream[k] \in DOMAIN asked
  /\ \A k, l \in DOMAIN stream : stream[k] = stream[l] => k = l

\* Each leader has asked for votes in its term or later.
LeadersWereCandidates == \A t \in DOMAIN leader : t \in 1..term[leader[t]]

=============================================================================
