-------------------------- MODULE MicroRaftMembers --------------------------
(***************************************************************************)
(* Servers whose disks are synced after each write, with compacted logs    *)
(* (Raft, 5) and single-server changes (Ongaro's thesis, 4.1). An entry    *)
(* has a term, a request and, if it changes them, the members.             *)
(*                                                                         *)
(* Logs contain all entries in this spec. `base` is the number of entries  *)
(* that a server has only as a snapshot. The state machine is the sequence *)
(* of the applied requests, without duplicates.                            *)
(***************************************************************************)
EXTENDS RaftServers

VARIABLES
  base,    \* For each server: the number of compacted entries.
  applied  \* For each server: the number of applied entries.

diskVars == <<currentTerm, votedFor, log, base>>
leaderVars == <<matchIndex, reads>>
roleVars == <<state, votesGranted, leaderVars>>
commitVars == <<commitIndex, applied, committed>>
vars == <<messages, diskVars, roleVars, commitVars>>

-----------------------------------------------------------------------------
\* The index of the latest membership change in a log's first n entries, or 0.
LastChange(l, n) ==
  IF \A k \in 1..n : l[k].members = {}
  THEN 0
  ELSE CHOOSE k \in 1..n : l[k].members # {} /\ \A later \in (k + 1)..n : l[later].members = {}

\* The members after the first n log entries.
MembersAt(l, n) == LET k == LastChange(l, n) IN IF k = 0 THEN Server ELSE l[k].members

\* A server uses the latest membership in its log, even if it is not committed.
Members(i) == MembersAt(log[i], Len(log[i]))

\* Whether entry k of a log changes the state machine: it is a write, and the first one with its request.
HasEffect(l, k) ==
  /\ l[k].request # 0
  /\ l[k].members = {}
  /\ \A earlier \in 1..(k - 1) : l[earlier].request # l[k].request \/ l[earlier].members # {}

\* The effects of log entries m+1..n: the requests that change the state machine.
RECURSIVE Effects(_, _, _)
Effects(l, m, n) ==
  IF m >= n THEN <<>>
  ELSE IF HasEffect(l, m + 1) THEN <<l[m + 1].request>> \o Effects(l, m + 1, n)
  ELSE Effects(l, m + 1, n)

\* The state machine after the first n log entries.
Machine(l, n) == Effects(l, 0, n)

=============================================================================
