------------------------------ MODULE EarlyRaft ------------------------------
(***************************************************************************)
(* Differences between early versions of the raft crate and Raft.tla.      *)
(* Followers forward reads to their leader. The leader answers after a     *)
(* quorum has confirmed the read, as for its own reads.                    *)
(*                                                                         *)
(* A log starts with a snapshot of one entry in term 1. Without it, the    *)
(* crate would treat the server as a new one.                              *)
(***************************************************************************)
EXTENDS EtcdRaft, RaftPreVote

EarlyInitialLog == <<[term |-> 1, value |-> 0]>>

\* Before version 0.6, a response contains only whether the request succeeded, and an index.
EarlyAppendResponse(m, success, index, hint, hintTerm, commit) ==
  [mtype    |-> "AppendResponse",
   mterm    |-> m.mterm,
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   msuccess |-> success,
   mindex   |-> index]

\* Leader i answers a forwarded read. An earlier event reports that the read is complete.
AnswerRead(i, m) ==
  /\ state[i] = "Leader"
  /\ m.mtype = "ReadResponse"
  /\ m.mterm = currentTerm[i]
  /\ m.msource = i
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Server m.mdest receives the answer. `commit` is its commit index afterwards. If its log contains the entry at the index of
\* the read, the commit index may increase to this index.
HandleReadResponse(m, commit) ==
  /\ Arrives(m, "ReadResponse")
  /\ LET i == m.mdest IN
     /\ m.mterm >= currentTerm[i]
     /\ \/ commit = commitIndex[i]
        \/ commit = m.mindex /\ commit > commitIndex[i] /\ TermAt(log[i], commit) = m.mterm
     /\ IF m.mterm > currentTerm[i]
        THEN /\ commit = commitIndex[i]
             /\ LearnTerm(i, m)
        ELSE /\ commitIndex' = Set(commitIndex, i, commit)
             /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, committed, networkVars, durable>>

-----------------------------------------------------------------------------
\* Replaces Confirmed if leaders use leases: a leader answers reads without asking a quorum.
ConfirmedByLease(i, k) == TRUE

=============================================================================
