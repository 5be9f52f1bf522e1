------------------------------ MODULE RaftPaper ------------------------------
(***************************************************************************)
(* Operators for libraries that follow the Raft paper (Figure 2). Messages *)
(* contain only the fields of the paper, requests of earlier terms are     *)
(* refused, and only entries wait for the disk. Configurations replace     *)
(* Raft.tla's operators with these.                                        *)
(***************************************************************************)
EXTENDS RaftEvents

PaperCommitByVote(i, m) == commitIndex

PaperCountsRefusals == FALSE

PaperVotesBesideLeader == TRUE

PaperAppendResponse(m, success, index, hint, hintTerm, commit) ==
  [mtype    |-> "AppendResponse",
   mterm    |-> m.mterm,
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   msuccess |-> success,
   mindex   |-> index,
   mhint    |-> hint]

\* This does not depend on the commit index.
PaperAttaches(m) == HasEntry(log[m.mdest], m.mprevLogIndex, m.mprevLogTerm)

PaperIsSafe(i, term, vote, l) == durable[i].log = l

PaperWriteVote(i, term, vote) ==
  IF durable[i].term = term /\ durable[i].vote = vote
  THEN UNCHANGED durable
  ELSE durable' = [durable EXCEPT ![i].term = term, ![i].vote = vote]

-----------------------------------------------------------------------------
\* A request arrived that has no effect except its answer.
Refuse(m, reply) ==
  /\ m \in messages
  /\ state[m.mdest] # "Down"
  /\ messages' = messages \cup {reply}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* The reply, carrying its sender's current term.
InOwnTerm(reply) == [reply EXCEPT !.mterm = currentTerm[reply.msource]]

\* A leader steps down because it receives no messages from a quorum.
Resign(i) ==
  /\ state[i] = "Leader"
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

\* The disk was synced, and the replies that waited for it are sent.
DiskSynced(i, term, vote, last, lastTerm, commit, replies) ==
  /\ replies = outbox[i]
  /\ Synced(i, term, vote, last, lastTerm, commit)

=============================================================================
