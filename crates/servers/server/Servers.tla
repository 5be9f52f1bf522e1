------------------------------- MODULE Servers -------------------------------
(* This module describes no protocol. Its states tell modelfuzz whether an execution of a cluster without a spec did
   something new: which kinds of messages each server received last, which servers are down, and how they
   answered the status requests. *)
EXTENDS Naturals, Sequences, TLC

(* A status request has the result Nil if its filter finds nothing.   *)
CONSTANTS Node, Nil

VARIABLES up, received, status

Init ==
  /\ up = [i \in Node |-> TRUE]
  /\ received = [i \in Node |-> <<>>]
  /\ status = [i \in Node |-> <<>>]

(* Server j receives message m from server i. *)
Deliver(i, j, m) ==
  /\ received' = [received EXCEPT ![j] = <<m>> \o SubSeq(@, 1, IF Len(@) < 2 THEN Len(@) ELSE 2)]
  /\ UNCHANGED <<up, status>>

Timeout(i) ==
  /\ received' = [received EXCEPT ![i] = <<"timeout">> \o SubSeq(@, 1, IF Len(@) < 2 THEN Len(@) ELSE 2)]
  /\ UNCHANGED <<up, status>>

Crash(i, kept) ==
  /\ up' = [up EXCEPT ![i] = FALSE]
  /\ received' = [received EXCEPT ![i] = <<>>]
  /\ UNCHANGED status

Restart(i) ==
  /\ up' = [up EXCEPT ![i] = TRUE]
  /\ UNCHANGED <<received, status>>

(* Server i answers the status request with this name. *)
Status(i, name, result) ==
  /\ status' = [status EXCEPT ![i] = (name :> result) @@ @]
  /\ UNCHANGED <<up, received>>

(* The messages of real servers are not known before an execution. *)
Next ==
  \E i, j \in Node :
    \/ Deliver(i, j, "message")
    \/ Timeout(i)
    \/ \E kept \in BOOLEAN : Crash(i, kept)
    \/ Restart(i)
    \/ Status(i, "name", 0)

View == <<up, received, status>>
==============================================================================
