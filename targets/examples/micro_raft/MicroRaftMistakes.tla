------------------------- MODULE MicroRaftMistakes --------------------------
(***************************************************************************)
(* Definitions that make the same mistakes as some injected bugs. With     *)
(* --symptoms-only they replace the correct ones, so the spec allows the       *)
(* mistake and only its symptoms, such as a lost entry, are failures.      *)
(* src/mistakes.rs lists the replacements for each bug.                    *)
(***************************************************************************)
EXTENDS MicroRaft

\* commit_past_log: a follower adopts the leader's commit index, even beyond the end of its own log.
UnlimitedCommitAfter(m) == Max(commitIndex[m.mdest], m.mcommitIndex)

SafetyOfStoredEntries ==
  \A i \in Server :
    LET n == Min(commitIndex[i], Len(log[i])) IN
    n = 0 \/ (n <= Len(committed) /\ log[i][n] = committed[n])

TimeoutOfAnyServer(i, requests) ==
  /\ state[i] \in {"Follower", "Candidate"}
  /\ requests = VoteRequests(i, currentTerm[i] + 1)
  /\ BecomeCandidate(i)
  /\ messages' = messages \cup requests
  /\ UNCHANGED <<log, base, leaderVars, commitVars>>

-----------------------------------------------------------------------------
\* stale_read_reply: each answer confirms all waiting reads.
ConfirmAll(i, j, read) == [k \in 1..Len(reads[i]) |-> [reads[i][k] EXCEPT !.acks = @ \cup {j}]]

-----------------------------------------------------------------------------
\* change_before_commit: a leader changes the members before it has committed an entry of its term.
ChangeMembersEarly(i, v, members) ==
  /\ LastChange(log[i], Len(log[i])) <= commitIndex[i]
  /\ members # {}
  /\ Cardinality((members \ Members(i)) \cup (Members(i) \ members)) = 1
  /\ Extend(i, [term |-> currentTerm[i], request |-> v, members |-> members])

-----------------------------------------------------------------------------
\* term_not_persisted: a server may restart with an earlier term and its vote in that term.
RestartedInEarlierTerm(i, term, vote, base_, last, lastTerm) ==
  /\ state[i] = "Down"
  /\ term <= currentTerm[i]
  /\ base[i] = base_
  /\ Has(log[i], last, lastTerm)
  /\ currentTerm' = Set(currentTerm, i, term)
  /\ votedFor' = Set(votedFor, i, vote)
  /\ state' = [state EXCEPT ![i] = "Follower"]
  /\ UNCHANGED <<messages, log, base, votesGranted, leaderVars, commitVars>>

-----------------------------------------------------------------------------
\* leaver_counts: a leader also counts the answers of servers that are not members.
AreEnough(servers, i) == Cardinality(servers) * 2 > Cardinality(Members(i))

AdvanceCommitWithLeavers(i, c) ==
  /\ state[i] = "Leader"
  /\ c > commitIndex[i]
  /\ c <= Len(log[i])
  /\ log[i][c].term = currentTerm[i]
  /\ AreEnough({j \in Server : j = i \/ matchIndex[i][j] >= c}, i)
  /\ CommitUpTo(i, c)
  /\ UNCHANGED <<messages, diskVars, roleVars, applied>>

ReadDoneWithLeavers(i, r, result) ==
  /\ reads[i] # <<>>
  /\ LET read == Head(reads[i]) IN
     /\ read.id = r
     /\ AreEnough(read.acks, i)
     /\ applied[i] >= read.floor
  /\ result = Machine(log[i], applied[i])
  /\ reads' = [reads EXCEPT ![i] = Tail(@)]
  /\ UNCHANGED <<messages, diskVars, state, votesGranted, matchIndex, commitVars>>

-----------------------------------------------------------------------------
\* reads_kept: a leader that steps down keeps the reads that wait.
BecomeFollowerWithReads(i) ==
  /\ state' = Set(state, i, "Follower")
  /\ votesGranted' = Set(votesGranted, i, {})
  /\ matchIndex' = Set(matchIndex, i, Nobody)
  /\ UNCHANGED reads

-----------------------------------------------------------------------------
\* quorum_cached: a leader commits with the size of the quorum that it had when it was elected.
MembersAtElection(i) == MembersAt(log[i], Cardinality({k \in 1..Len(log[i]) : log[i][k].term < currentTerm[i]}))

AdvanceCommitWithOldQuorum(i, c) ==
  /\ state[i] = "Leader"
  /\ c > commitIndex[i]
  /\ c <= Len(log[i])
  /\ log[i][c].term = currentTerm[i]
  /\ Cardinality({j \in Members(i) : j = i \/ matchIndex[i][j] >= c}) * 2 > Cardinality(MembersAtElection(i))
  /\ CommitUpTo(i, c)
  /\ UNCHANGED <<messages, diskVars, roleVars, applied>>

-----------------------------------------------------------------------------
\* earlier_reply: a leader accepts replies from earlier terms. If a match index is beyond the end of
\* its log, it sends its snapshot, which may be empty.
LearnEarlierMatch(m) ==
  LET i == m.mdest
      j == m.msource
  IN /\ state[i] = "Leader"
     /\ matchIndex' = IF m.msuccess /\ m.mindex > matchIndex[i][j]
                      THEN [matchIndex EXCEPT ![i][j] = m.mindex]
                      ELSE matchIndex
     /\ reads' = IF reads[i] = <<>> THEN reads ELSE Set(reads, i, Confirm(i, j, m.mread))
     /\ UNCHANGED <<messages, diskVars, state, votesGranted, commitVars>>

IsAnySnapshot(i, m) == m = SnapshotRequest(i, m.mdest)

=============================================================================
