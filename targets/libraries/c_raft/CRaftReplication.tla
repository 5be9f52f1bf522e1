-------------------------- MODULE CRaftReplication --------------------------
(***************************************************************************)
(* How a follower in C-Raft stores entries and snapshots (Raft, 5.3 and    *)
(* 7). It changes its log at once, but answers and advances its commit     *)
(* index only when the write completes.                                    *)
(*                                                                         *)
(* Logs contain all entries in this spec, and so does the adapter's state  *)
(* machine. A snapshot is therefore a prefix of the log.                   *)
(***************************************************************************)
EXTENDS CRaftMembers

\* Server m.mdest follows the sender of a request.
FollowSender(m) ==
  LET i == m.mdest IN
  /\ Arrives(m, m.mtype)
  /\ m.mterm >= currentTerm[i]
  /\ ~(leader[i] = i /\ m.mterm = currentTerm[i])
  /\ FollowLeader(i, m.mterm, m.msource)
  /\ WriteVote(i, m.mterm, VoteIn(i, m.mterm))

\* A server that is writing a snapshot drops entries and other snapshots. The leader will send them again.
IgnoreWhileWriting(m) ==
  /\ IsWriting(m.mdest)
  /\ FollowSender(m)
  /\ UNCHANGED <<logVars, networkVars>>

Success(m, index) == AppendResponse(m, TRUE, index, 0, 0, 0)

Failure(m, index, hint) == AppendResponse(m, FALSE, index, hint, 0, 0)

\* The messages after an answer, which may be Nil.
With(reply) == IF reply = Nil THEN messages ELSE messages \cup {reply}

-----------------------------------------------------------------------------
\* The number of entries in the log of server m.mdest that an accepted AppendRequest covers. Later entries may come from
\* another leader.
Vouched(m) == m.mprevLogIndex + Len(m.mentries)

\* The answer to a request from an earlier term. C-Raft's message counts as a success unless it names an
\* index above 0 as refused, so the refusal of a request that starts at the first entry looks like a success.
Refusal(m) ==
  LET last == Len(log[m.mdest]) IN
  InOwnTerm(IF m.mprevLogIndex = 0 /\ "RefusalReadsAsSuccess" \in KnownBugs
            THEN Success(m, last)
            ELSE Failure(m, m.mprevLogIndex, last))

\* Whether server i may have replaced entry k with a snapshot, or may be installing one that does.
MayHaveCompacted(i, k) == k < commitIndex[i] \/ (IsWriting(i) /\ k < Len(committed))

\* If reply is Nil, the server writes new entries. Otherwise, it answers for those that are on its disk.
ReceiveAppendRequest(m, reply, last, commit) ==
  LET i == m.mdest
      merged == Merge(log[i], m.mprevLogIndex, m.mentries)
  IN IF m.mterm < currentTerm[i]
     THEN /\ reply # Nil
          /\ ~reply.msuccess \/ "RefusalReadsAsSuccess" \in KnownBugs
          /\ reply = Refusal(m)
          /\ Refuse(m, reply)
     ELSE /\ IF reply = Nil
             THEN /\ Attaches(m)
                  /\ merged # log[i]
                  /\ commit = commitIndex[i]
                  /\ log' = [log EXCEPT ![i] = merged]
             ELSE IF reply.msuccess
             THEN /\ (reply.msuccess => reply.mindex <= Vouched(m)) \/ "SuccessEchoesLastIndex" \in KnownBugs
                  /\ Attaches(m)
                  /\ merged = log[i]
                  /\ reply.mindex <= Stored(i)
                  /\ reply = Success(m, reply.mindex)
                  /\ commit \in commitIndex[i]..CommitAfter(m)
                  /\ IsWriting(i) \/ (reply.mindex >= Vouched(m) /\ commit = CommitAfter(m))
                  /\ UNCHANGED log
             ELSE /\ ~Attaches(m) \/ MayHaveCompacted(i, m.mprevLogIndex)
                  /\ reply = Failure(m, m.mprevLogIndex, reply.mhint)
                  /\ reply.mhint = Len(log[i]) \/ (IsWriting(i) /\ reply.mhint < Len(log[i]))
                  /\ commit = commitIndex[i]
                  /\ UNCHANGED log
          /\ last = Len(log'[i])
          /\ FollowSender(m)
          /\ commitIndex' = Set(commitIndex, i, commit)
          /\ messages' = With(reply)
          /\ UNCHANGED <<committed, outbox>>

\* The entries of an AppendRequest are on the disk. An answer tells the leader that the server has its entries, so it is
\* valid only in the request's term. It may be missing if the server has moved on.
AcknowledgeEntries(m, reply, commit) ==
  LET i == m.mdest IN
  /\ Arrives(m, "AppendRequest")
  /\ reply = Nil => currentTerm[i] > m.mterm \/ state[i] # "Follower" \/ IsWriting(i)
  /\ reply # Nil => reply.mterm = m.mterm
  /\ reply # Nil => Attaches(m) /\ Merge(log[i], m.mprevLogIndex, m.mentries) = log[i] /\ Vouched(m) <= Stored(i)
  /\ reply # Nil => reply = Success(m, Vouched(m)) /\ commit = CommitAfter(m)
  /\ commit \in commitIndex[i]..CommitAfter(m)
  /\ commitIndex' = Set(commitIndex, i, commit)
  /\ messages' = With(reply)
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, committed, outbox, durable>>

-----------------------------------------------------------------------------
\* Server i takes a snapshot of its first `last` entries.
Compact(i, last, lastTerm, roles) ==
  /\ last <= Min(commitIndex[i], Stored(i))
  /\ lastTerm = TermAt(log[i], last)
  /\ roles = RolesAt(log[i], last)
  /\ UNCHANGED vars

SnapshotRequest(i, j, last) ==
  [mtype      |-> "SnapshotRequest",
   mterm      |-> currentTerm[i],
   msource    |-> i,
   mdest      |-> j,
   mlastIndex |-> last,
   mlastTerm  |-> TermAt(log[i], last),
   mentries   |-> SubSeq(log[i], 1, last),
   mroles     |-> RolesAt(log[i], last)]

SendSnapshot(m) ==
  /\ state[m.msource] = "Leader"
  /\ m.mlastIndex <= commitIndex[m.msource]
  /\ m = SnapshotRequest(m.msource, m.mdest, m.mlastIndex)
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* A snapshot replaces the log, unless the log has its last entry. The answer to such a snapshot need not wait for the
\* disk, because it concerns only committed entries.
HandleSnapshotRequest(m, reply, restored) ==
  LET i == m.mdest IN
  IF m.mterm < currentTerm[i]
  THEN /\ ~restored
       /\ reply = InOwnTerm(Failure(m, m.mlastIndex, Len(log[i])))
       /\ Refuse(m, reply)
  ELSE /\ restored = ~HasEntry(log[i], m.mlastIndex, m.mlastTerm)
       /\ reply = IF restored THEN Nil ELSE Success(m, m.mlastIndex)
       /\ FollowSender(m)
       /\ log' = IF restored THEN [log EXCEPT ![i] = m.mentries] ELSE log
       /\ messages' = With(reply)
       /\ UNCHANGED <<commitIndex, committed, outbox>>

\* A leader's snapshot is on the disk. All later leaders have its entries, so the answer is valid in any term.
AcknowledgeSnapshot(m, reply, commit) ==
  LET i == m.mdest IN
  /\ Arrives(m, "SnapshotRequest")
  /\ commit = m.mlastIndex
  /\ commit <= Stored(i)
  /\ reply = IF leader[i] \in {Nil, i} THEN Nil ELSE [InOwnTerm(Success(m, commit)) EXCEPT !.mdest = leader[i]]
  /\ commitIndex' = Set(commitIndex, i, commit)
  /\ messages' = With(reply)
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, committed, outbox, durable>>

=============================================================================
