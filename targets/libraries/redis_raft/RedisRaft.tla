------------------------------ MODULE RedisRaft ------------------------------
(***************************************************************************)
(* The differences between RedisRaft's library and Raft.tla. A follower    *)
(* that refuses a request removes the entry at which the logs differ, and  *)
(* all later entries. The refusal contains the last index of the remaining *)
(* log. A server that has not voted in its term votes even if it knows a   *)
(* leader. Only leaders handle answers to append requests.                 *)
(*                                                                         *)
(* The library violates Raft in CommitPastRequest, and possibly in         *)
(* NextIndexNotAboveMatch of Raft.tla. The spec ignores such a known bug   *)
(* if KnownBugs contains its name.                                         *)
(***************************************************************************)
EXTENDS RaftPaper

RedisHeeds(i, m) == m.mtype = "VoteResponse" \/ state[i] = "Leader"

RedisLogAfterRefusal(m) ==
  LET l == log[m.mdest] IN
  IF m.mprevLogIndex \in 1..Len(l) THEN SubSeq(l, 1, m.mprevLogIndex - 1) ELSE l

RedisAppendReply(m) ==
  IF Attaches(m)
  THEN AppendResponse(m, TRUE, m.mprevLogIndex + Len(m.mentries), 0, 0, 0)
  ELSE AppendResponse(m, FALSE, 0, Len(LogAfterRefusal(m)), 0, 0)

\* The new commit index of server m.mdest after an AppendRequest that it accepts: the request's entries are the limit.
\* The known bug is that the library also commits later entries of the follower's log, which may come from another
\* leader.
RedisCommitAfter(m) ==
  LET l == Merge(log[m.mdest], m.mprevLogIndex, m.mentries)
      last == IF "CommitPastRequest" \in KnownBugs THEN Len(l) ELSE m.mprevLogIndex + Len(m.mentries)
  IN Max(commitIndex[m.mdest], Min(m.mcommitIndex, last))

Refusal(m) == InOwnTerm(AppendResponse(m, FALSE, 0, Len(log[m.mdest]), 0, 0))

\* The library syncs its disk before it answers.
ReceiveAppendRequest(m, reply, commit) ==
  IF m.mterm < currentTerm[m.mdest]
  THEN /\ reply = Refusal(m)
       /\ Refuse(m, reply)
  ELSE /\ Attaches(m) => commit <= RedisCommitAfter(m)
       /\ \E held \in BOOLEAN : HandleAppendRequest(m, reply, held)

ReceiveVoteRequest(m, reply) ==
  IF m.mterm < currentTerm[m.mdest]
  THEN /\ reply = InOwnTerm(VoteResponse(m, FALSE))
       /\ Refuse(m, reply)
  ELSE HandleVoteRequest(m, reply, FALSE)

-----------------------------------------------------------------------------
\* For model checking.
RedisReceive(m) ==
  \/ /\ m.mtype = "VoteRequest"
     /\ \/ \E granted \in BOOLEAN : ReceiveVoteRequest(m, VoteResponse(m, granted))
        \/ ReceiveVoteRequest(m, InOwnTerm(VoteResponse(m, FALSE)))
  \/ /\ m.mtype = "AppendRequest"
     /\ \/ ReceiveAppendRequest(m, AppendReply(m), 0)
        \/ ReceiveAppendRequest(m, Refusal(m), 0)
  \/ m.mtype \in {"VoteResponse", "AppendResponse"} /\ Receive(m)

RedisNext ==
  \/ \E i \in Server : Act(i)
  \/ \E m \in messages : RedisReceive(m)

=============================================================================
