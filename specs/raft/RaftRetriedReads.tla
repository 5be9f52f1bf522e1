-------------------------- MODULE RaftRetriedReads --------------------------
(***************************************************************************)
(* Clients that retry a read with the same name, in systems that identify  *)
(* a read by its name (raft-rs, and etcd's raft before 3.7). Heartbeats    *)
(* and their answers do not distinguish the attempts, so an answer for an  *)
(* earlier attempt can confirm a later read.                               *)
(***************************************************************************)
EXTENDS RaftEvents

\* A client retries a read. If the leader still has the read, it only sends another heartbeat. The
\* second answer may be old, because the client uses the first one.
RetryRead(i, r) ==
  /\ state[i] = "Leader"
  /\ HasCommitted(i)
  /\ reads' = IF \E k \in 1..Len(reads[i]) : reads[i][k].id = r
              THEN reads
              ELSE [reads EXCEPT ![i] = Append(@, [id |-> r, index |-> commitIndex[i], floor |-> 0, acks |-> {i}])]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, matchIndex, logVars, networkVars, durable>>

\* Replaces IsHeartbeat: a heartbeat contains the latest waiting read or the retried read.
IsHeartbeatOfAnyRead(i, m) ==
  /\ m.mtype = "HeartbeatRequest"
  /\ m.mterm = currentTerm[i]
  /\ m.msource = i
  /\ m.mcommitIndex = Min(matchIndex[i][m.mdest], commitIndex[i])
  /\ IF m.mcontext = 0 THEN reads[i] = <<>> ELSE \E k \in 1..Len(reads[i]) : reads[i][k].id = m.mcontext

\* Replaces Confirmed: a quorum answered for the same read, which is read k or a later one.
ConfirmedByOne(i, k) == \E n \in k..Len(reads[i]) : QuorumOf(i, reads[i][n].acks)

=============================================================================
