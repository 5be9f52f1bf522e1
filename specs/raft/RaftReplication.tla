-------------------------- MODULE RaftReplication ---------------------------
(***************************************************************************)
(* Replication: leaders send entries and commit them. As in etcd, a        *)
(* refusal contains an index at which the two logs may match.              *)
(***************************************************************************)
EXTENDS RaftHeartbeats

CONSTANT KnownBugs  \* The names of known bugs that the spec ignores. Raft itself has none: {}.

\* Leader i appends an entry.
Extend(i, entry) ==
  /\ state[i] = "Leader"
  /\ log' = [log EXCEPT ![i] = Append(@, entry)]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, commitIndex, committed, networkVars, durable>>

\* A client sends a value to leader i.
ClientRequest(i, v) == Extend(i, [term |-> currentTerm[i], value |-> v])

\* An AppendRequest with the entries after `prev` up to `last` of leader i's log.
AppendRequest(i, j, prev, last) ==
  [mtype         |-> "AppendRequest",
   mterm         |-> currentTerm[i],
   msource       |-> i,
   mdest         |-> j,
   mprevLogIndex |-> prev,
   mprevLogTerm  |-> TermAt(log[i], prev),
   mentries      |-> SubSeq(log[i], prev + 1, last),
   mcommitIndex  |-> commitIndex[i]]

\* `mindex` is the last matching index. In a rejection, it is the index that did not match, and `mhint` is the index to
\* try next.
AppendResponse(m, success, index, hint, hintTerm, commit) ==
  [mtype        |-> "AppendResponse",
   mterm        |-> m.mterm,
   msource      |-> m.mdest,
   mdest        |-> m.msource,
   msuccess     |-> success,
   mindex       |-> index,
   mhint        |-> hint,
   mhintTerm    |-> hintTerm,
   mcommitIndex |-> commit]

\* Whether leader i may send this commit index in an AppendRequest.
TellsCommit(i, commit) == commit = commitIndex[i]

\* Whether leader i may send this AppendRequest. It contains any number of entries from its log, or
\* none, starting at the next index or later, so a leader does not have to wait for answers.
IsAppend(i, m) ==
  /\ m.mtype = "AppendRequest"
  /\ m.mterm = currentTerm[i]
  /\ m.msource = i
  /\ TellsCommit(i, m.mcommitIndex)
  /\ m.mprevLogIndex + 1 >= nextIndex[i][m.mdest]
  /\ HasPartOfLog(i, m)

\* Leader i sends messages immediately. Its own disk matters only for its match index.
Send(i, sent) ==
  /\ state[i] = "Leader"
  /\ \A m \in sent : m.mdest # i /\ (IsAppend(i, m) \/ IsHeartbeat(i, m))
  /\ messages' = messages \cup sent
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

-----------------------------------------------------------------------------
\* Whether server m.mdest has the entry before the entries of an AppendRequest. If the request starts before its commit
\* index, the server needs none of the entries, because its log is equal to the leader's up to there.
Attaches(m) ==
  /\ m.mprevLogIndex >= commitIndex[m.mdest]
  /\ HasEntry(log[m.mdest], m.mprevLogIndex, m.mprevLogTerm)

\* The log of a server that refuses an AppendRequest. Other implementations may remove entries.
LogAfterRefusal(m) == log[m.mdest]

\* The last entry up to k whose term is at most `term`. A leader can look for a matching entry there, because terms
\* never decrease in a log.
LastNotAfter(l, k, term) ==
  CHOOSE n \in 0..k : TermAt(l, n) <= term /\ (n = k \/ TermAt(l, n + 1) > term)

AppendReply(m) ==
  LET l == log[m.mdest]
      commit == commitIndex[m.mdest]
      prev == m.mprevLogIndex
  IN IF prev < commit
     THEN AppendResponse(m, TRUE, commit, 0, 0, commit)
     ELSE IF Attaches(m)
     THEN AppendResponse(m, TRUE, prev + Len(m.mentries), 0, 0, CommitAfter(m))
     ELSE LET hint == LastNotAfter(l, Min(prev, Len(l)), m.mprevLogTerm)
          IN AppendResponse(m, FALSE, prev, hint, TermAt(l, hint), commit)

HandleAppendRequest(m, reply, held) ==
  /\ Arrives(m, "AppendRequest")
  /\ LET i == m.mdest
         attaches == Attaches(m)
         l == IF attaches THEN Merge(log[i], m.mprevLogIndex, m.mentries) ELSE LogAfterRefusal(m)
     IN /\ m.mterm >= currentTerm[i]
        /\ ~(leader[i] = i /\ m.mterm = currentTerm[i])
        /\ reply = AppendReply(m)
        /\ FollowLeader(i, m.mterm, m.msource)
        /\ log' = Set(log, i, l)
        /\ commitIndex' = IF attaches THEN Set(commitIndex, i, CommitAfter(m)) ELSE commitIndex
        /\ Answer(i, reply, held, m.mterm, VoteIn(i, m.mterm), l)
        /\ WriteVote(i, m.mterm, VoteIn(i, m.mterm))
        /\ UNCHANGED committed

\* Leader i updates its match index and continues with entry `next`, which may be any entry after the match index.
HandleAppendResponse(m, next) ==
  /\ Arrives(m, "AppendResponse")
  /\ LET i == m.mdest
         j == m.msource
         match == IF m.msuccess THEN Max(matchIndex[i][j], Min(m.mindex, Len(log[i]))) ELSE matchIndex[i][j]
     IN IF m.mterm > currentTerm[i]
        THEN LearnTerm(i, m)
        ELSE /\ m.mterm = currentTerm[i]
             /\ IF state[i] = "Leader"
                THEN /\ next > match \/ "NextIndexNotAboveMatch" \in KnownBugs
                     /\ next \in 1..(Len(log[i]) + 1)
                     /\ matchIndex' = IF match = matchIndex[i][j] THEN matchIndex
                                      ELSE [matchIndex EXCEPT ![i][j] = match]
                     /\ nextIndex' = IF next = nextIndex[i][j] THEN nextIndex
                                     ELSE [nextIndex EXCEPT ![i][j] = next]
                ELSE UNCHANGED <<matchIndex, nextIndex>>
             /\ UNCHANGED <<termVars, roleVars, candidateVars, reads, logVars, networkVars, durable>>

\* Leader i commits entries up to c. Entry c is of its own term, and a quorum of disks stores it (Raft, 5.4.2).
AdvanceCommit(i, c) ==
  /\ state[i] = "Leader"
  /\ c > commitIndex[i]
  /\ c <= Len(log[i])
  /\ log[i][c].term = currentTerm[i] \/ "OldTermCommitted" \in KnownBugs
  /\ QuorumOf(i, {j \in Server : matchIndex[i][j] >= c})
  /\ CommitUpTo(i, c)
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, networkVars, durable>>

=============================================================================
