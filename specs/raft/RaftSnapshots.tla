--------------------------- MODULE RaftSnapshots ----------------------------
(***************************************************************************)
(* Compacted logs (Raft, 7). A server replaces applied entries by a        *)
(* snapshot of its state machine. A leader sends the snapshot to servers   *)
(* that need these entries.                                                *)
(*                                                                         *)
(* Logs contain all entries in this spec. A snapshot changes which         *)
(* messages a server can send, but not which messages it may send, so the  *)
(* spec compares each message with the complete log.                       *)
(***************************************************************************)
EXTENDS RaftEvents

\* Whether an entry is a client's write and not a membership change.
IsWrite(entry) == entry.value # 0 /\ "node" \notin DOMAIN entry /\ "joins" \notin DOMAIN entry

\* The members after the first n entries of a log. Configurations with membership changes replace this operator.
MembersAfter(l, n) == Server

\* The state machine after the first n log entries: client writes in order.
Machine(l, n) == LET writes == SelectSeq(SubSeq(l, 1, n), IsWrite) IN [k \in 1..Len(writes) |-> writes[k].value]

\* A snapshot of the first `last` entries in leader i's log.
PlainSnapshot(i, j, last) ==
  [mtype      |-> "SnapshotRequest",
   mterm      |-> currentTerm[i],
   msource    |-> i,
   mdest      |-> j,
   mlastIndex |-> last,
   mlastTerm  |-> TermAt(log[i], last),
   mwritten   |-> Machine(log[i], last),
   mmembers   |-> MembersAfter(log[i], last)]

\* The message with this snapshot. Configurations with joint consensus replace this operator.
SnapshotRequest(i, j, last) == PlainSnapshot(i, j, last)

\* Snapshot m of log l, with its learners. Configurations with learners replace this operator.
WithLearners(m, l) == m

LearnersIn(m) == IF "mlearners" \in DOMAIN m THEN m.mlearners ELSE {}

\* Whether the receiver is a member according to the snapshot.
KnowsReceiver(m) == m.mdest \in m.mmembers

\* The entries that server i may have applied: they are committed and on its disk.
MayHaveApplied(i, last) == last \in 1..Min(commitIndex[i], Len(durable[i].log))

\* Server i replaces the entries up to `last` with a snapshot.
Compact(i, last, lastTerm) ==
  /\ state[i] # "Down"
  /\ MayHaveApplied(i, last)
  /\ lastTerm = TermAt(log[i], last)
  /\ UNCHANGED vars

\* Leader i sends a snapshot.
SendSnapshot(i, m) ==
  /\ state[i] = "Leader"
  /\ m.mdest # i
  /\ MayHaveApplied(i, m.mlastIndex)
  /\ m = WithLearners(SnapshotRequest(i, m.mdest, m.mlastIndex), log[i])
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* The commit index of server m.mdest after a snapshot. The server ignores a snapshot in which it has no part.
CommitAfterSnapshot(m) ==
  IF KnowsReceiver(m) \/ m.mdest \in LearnersIn(m) THEN Max(commitIndex[m.mdest], m.mlastIndex) ELSE commitIndex[m.mdest]

SnapshotReply(m) == AppendResponse(m, TRUE, CommitAfterSnapshot(m), 0, 0, 0)

\* A snapshot that contains more than the committed entries replaces the log, unless the log contains the same entries.
HandleSnapshotRequest(m, reply, held) ==
  /\ Arrives(m, "SnapshotRequest")
  /\ LET i == m.mdest
         l == IF CommitAfterSnapshot(m) > commitIndex[i] THEN LogWithSnapshot(m) ELSE log[i]
     IN /\ m.mterm >= currentTerm[i]
        /\ ~(leader[i] = i /\ m.mterm = currentTerm[i])
        /\ reply = SnapshotReply(m)
        /\ FollowLeader(i, m.mterm, m.msource)
        /\ log' = Set(log, i, l)
        /\ commitIndex' = Set(commitIndex, i, CommitAfterSnapshot(m))
        /\ Answer(i, reply, held, m.mterm, VoteIn(i, m.mterm), l)
        /\ UNCHANGED <<committed, durable>>

-----------------------------------------------------------------------------
\* For model checking.

SnapshotNext ==
  \/ Next
  \/ \E i, j \in Server : \E last \in 1..commitIndex[i] : SendSnapshot(i, SnapshotRequest(i, j, last))
  \/ \E m \in messages : \E held \in BOOLEAN :
       m.mtype = "SnapshotRequest" /\ HandleSnapshotRequest(m, SnapshotReply(m), held)

=============================================================================
