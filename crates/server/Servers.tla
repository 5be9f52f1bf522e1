------------------------------- MODULE Servers -------------------------------
(* This module describes no protocol. Its states tell modelfuzz whether an execution of a cluster without a spec did
   something new: which kinds of messages each server received last, and which servers are down. *)
EXTENDS Naturals, Sequences

CONSTANT Node

VARIABLES up, received

Init ==
  /\ up = [i \in Node |-> TRUE]
  /\ received = [i \in Node |-> <<>>]

(* Server j receives message m from server i. *)
Deliver(i, j, m) ==
  /\ received' = [received EXCEPT ![j] = <<m>> \o SubSeq(@, 1, IF Len(@) < 2 THEN Len(@) ELSE 2)]
  /\ UNCHANGED up

Timeout(i) ==
  /\ received' = [received EXCEPT ![i] = <<"timeout">> \o SubSeq(@, 1, IF Len(@) < 2 THEN Len(@) ELSE 2)]
  /\ UNCHANGED up

Crash(i, kept) ==
  /\ up' = [up EXCEPT ![i] = FALSE]
  /\ received' = [received EXCEPT ![i] = <<>>]

Restart(i) ==
  /\ up' = [up EXCEPT ![i] = TRUE]
  /\ UNCHANGED received

(* The messages of real servers are not known before an execution. *)
Next ==
  \E i, j \in Node :
    \/ Deliver(i, j, "message")
    \/ Timeout(i)
    \/ \E kept \in BOOLEAN : Crash(i, kept)
    \/ Restart(i)

View == <<up, received>>
==============================================================================
