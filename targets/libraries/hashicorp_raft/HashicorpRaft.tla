---------------------------- MODULE HashicorpRaft ----------------------------
(***************************************************************************)
(* The steps of hashicorp/raft with the variables and invariants of        *)
(* Raft.tla.                                                               *)
(*                                                                         *)
(* The library works in smaller steps than Raft.tla. To answer a request,  *)
(* it first stores a new term, then a vote or entries, and then it sends   *)
(* the answer. Each of these steps is an action, because a crash can       *)
(* happen between them. Each write is durable before the next step, so     *)
(* `durable` and `outbox` are not used.                                    *)
(***************************************************************************)
EXTENDS RaftEvents

\* On first boot, the log lists the members.
HashicorpInitialLog == <<[term |-> 1, value |-> 0, members |-> Server, nonVoters |-> {}]>>

-----------------------------------------------------------------------------
\* Terms and roles.

\* Whether candidate i may start an election. Configurations with pre-votes replace this operator.
MayStartElection(i) == TRUE

\* Server i learned about a later term, or it is a candidate and starts an election. It has not voted in this term.
StoreTerm(i, term) ==
  /\ \/ state[i] = "Follower" /\ term > currentTerm[i]
     \/ state[i] = "Candidate" /\ term = currentTerm[i] + 1 /\ MayStartElection(i)
  /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
  /\ votedFor' = Set(votedFor, i, Nil)
  /\ votesGranted' = Set(votesGranted, i, {})
  /\ UNCHANGED <<roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>

\* A server may become a follower at any time.
BecomeFollower(i) ==
  /\ state[i] # "Down"
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

\* Server i heard from no leader, or a leader asked it to start an election. Such a request has no term, so a late one can
\* also reach a newer leader.
Campaign(i) ==
  /\ state[i] \in {"Follower", "Leader"}
  /\ state' = [state EXCEPT ![i] = "Candidate"]
  /\ leader' = Set(leader, i, Nil)
  /\ matchIndex' = Set(matchIndex, i, Nobody)
  /\ nextIndex' = Set(nextIndex, i, Nobody)
  /\ UNCHANGED <<termVars, candidateVars, reads, logVars, networkVars, durable>>

-----------------------------------------------------------------------------
\* Votes.

\* The servers that voted for candidate i in its term. `votesGranted` also contains pre-votes.
Voters(i) ==
  {j \in votesGranted[i] :
     IF j = i THEN votedFor[i] = i
     ELSE [mtype |-> "VoteResponse", mterm |-> currentTerm[i], msource |-> j, mdest |-> i, mgranted |-> TRUE] \in messages}

\* Whether server i takes server j for a voter, and for a member of any kind. Configurations with membership changes
\* replace both operators.
HasVote(i, j) == TRUE
IsKnown(i, j) == TRUE

\* Candidate i votes for itself. A server that is not a voter does not, but it can still be asked to start an election.
\* If its disk is slow, other votes may arrive first.
VoteForItself(i) ==
  /\ state[i] = "Candidate"
  /\ votedFor[i] = Nil
  /\ votedFor' = [votedFor EXCEPT ![i] = i]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = Voters(i) \cup {i}]
  /\ UNCHANGED <<currentTerm, roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>

\* Candidate i asks another server for its vote. The request can leave after the election has ended.
SendVoteRequest(i, m) ==
  /\ m.mterm = currentTerm[i] /\ state[i] = "Candidate" => m = PaperVoteRequest(i, m.mdest, currentTerm[i])
  /\ m.mterm <= currentTerm[i]
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Server i votes for the sender of m. Unlike Raft, the library elects only those that it knows as voters.
StoreVote(i, m) ==
  /\ Arrives(m, "VoteRequest")
  /\ m.mdest = i
  /\ m.mterm = currentTerm[i]
  /\ votedFor[i] = Nil
  /\ HasVote(i, m.msource)
  /\ IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[i])
  /\ votedFor' = [votedFor EXCEPT ![i] = m.msource]
  /\ UNCHANGED <<currentTerm, roleVars, candidateVars, leaderVars, logVars, networkVars, durable>>

\* A server's answer contains its own term.
HashicorpVoteResponse(m, granted) == [PaperVoteResponse(m, granted) EXCEPT !.mterm = currentTerm[m.mdest]]

\* Whether the receiver of m has a reason to refuse a vote or a pre-vote, apart from a vote that it has cast.
MayRefuse(m) ==
  LET i == m.mdest IN
  \/ m.mterm < currentTerm[i]
  \/ leader[i] # Nil
  \/ ~HasVote(i, m.msource)
  \/ ~IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[i])

\* A server grants its vote only after it has stored it. It must adopt a later term (Figure 2), unless it knows a leader
\* or the sender is not a member.
HashicorpHandleVoteRequest(m, reply, held) ==
  /\ ~held
  /\ Arrives(m, "VoteRequest")
  /\ m.mterm > currentTerm[m.mdest] => leader[m.mdest] # Nil \/ ~IsKnown(m.mdest, m.msource)
  /\ \/ /\ reply = HashicorpVoteResponse(m, FALSE)
        /\ MayRefuse(m) \/ votedFor[m.mdest] \notin {Nil, m.msource}
     \/ /\ reply = HashicorpVoteResponse(m, TRUE)
        /\ m.mterm = currentTerm[m.mdest]
        /\ votedFor[m.mdest] = m.msource
  /\ messages' = messages \cup {reply}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

HashicorpHandleVoteResponse(m) ==
  /\ Arrives(m, "VoteResponse")
  /\ LET i == m.mdest IN
     votesGranted' = IF m.mgranted /\ state[i] = "Candidate" /\ m.mterm = currentTerm[i]
                     THEN [votesGranted EXCEPT ![i] = @ \cup {m.msource}]
                     ELSE votesGranted
  /\ UNCHANGED <<termVars, roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>

\* A quorum voted for candidate i. The new leader's first entry is a separate step.
HashicorpBecomeLeader(i) ==
  /\ state[i] = "Candidate"
  /\ QuorumOf(i, Voters(i))
  /\ TakeOffice(i, <<>>)
  /\ leader' = Set(leader, i, i)
  /\ UNCHANGED <<termVars, votesRefused, leaderVars, commitIndex, committed, networkVars, durable>>

-----------------------------------------------------------------------------
\* Pre-votes change no term, no vote and no election timer. A candidate that has the pre-votes of a quorum may start an
\* election.

HandlePreVoteRequest(m, reply, resetsTimer) ==
  /\ state[m.mdest] # "Down"
  /\ ~resetsTimer
  /\ reply.mgranted => m.mterm >= currentTerm[m.mdest] /\ IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[m.mdest])
  /\ ~reply.mgranted => MayRefuse(m)
  /\ UNCHANGED vars

HandlePreVoteResponse(m) ==
  /\ LET i == m.mdest IN
     votesGranted' = IF m.mgranted /\ state[i] = "Candidate" /\ m.mterm = currentTerm[i] + 1
                     THEN [votesGranted EXCEPT ![i] = @ \cup {m.msource}]
                     ELSE votesGranted
  /\ UNCHANGED <<termVars, roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>

\* Replaces MayStartElection.
HasPreVotes(i) == QuorumOf(i, votesGranted[i] \cup {i})

-----------------------------------------------------------------------------
\* Leadership transfers. While one is in progress, its server refuses writes, and `messages` has this record.
Transfer(i) == [mtype |-> "Transfer", msource |-> i]

BeginTransfer(i) ==
  /\ messages' = messages \cup {Transfer(i)}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

EndTransfer(i) ==
  /\ messages' = messages \ {Transfer(i)}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Server i asks another server to start an election immediately. It may no longer be the leader.
SendTimeoutNow(i, m) ==
  /\ m.msource = i
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* The request replaces the pre-votes of all servers.
HandleTimeoutNow(m) ==
  /\ Arrives(m, "TimeoutNow")
  /\ votesGranted' = IF state[m.mdest] # "Candidate" THEN [votesGranted EXCEPT ![m.mdest] = Server] ELSE votesGranted
  /\ UNCHANGED <<termVars, roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>

-----------------------------------------------------------------------------
\* Replication.

AppendNoOp(i) == Extend(i, NoOp(currentTerm[i]))

\* Leader i stays in office, although only these servers have answered it for several lease periods.
KeepLease(i, reached) ==
  /\ QuorumOf(i, reached)
  /\ UNCHANGED vars

\* Whether m is a former leader's request that ends at a committed index. The library keeps the end of its old log when it
\* installs a snapshot, so m can name an entry that was replaced. LearnCommit checks that this does no harm.
EndsInSnapshot(i, m) ==
  /\ m.mterm < currentTerm[i]
  /\ m.mentries = <<>>
  /\ m.mprevLogIndex <= commitIndex[i]

\* Server i sends log entries. Heartbeats contain no entries and no commit index. A former leader
\* may still send requests for its old term.
HashicorpSend(i, sent) ==
  /\ \A m \in sent :
       /\ m.mtype = "AppendRequest"
       /\ m.msource = i
       /\ m.mdest # i
       /\ m.mterm <= currentTerm[i]
       /\ m.mcommitIndex <= commitIndex[i]
       /\ HasPartOfLog(i, m) \/ EndsInSnapshot(i, m)
  /\ messages' = messages \cup sent
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Whether server i's log contains the entry before those of m.
Fits(i, m) ==
  /\ Arrives(m, "AppendRequest")
  /\ m.mdest = i
  /\ m.mterm = currentTerm[i]
  /\ HasEntry(log[i], m.mprevLogIndex, m.mprevLogTerm)

\* Server i deletes its entries from index `from` on, because this entry differs from the one in m.
DeleteEntries(i, from, m) ==
  /\ Fits(i, m)
  /\ from \in (m.mprevLogIndex + 1)..(m.mprevLogIndex + Len(m.mentries))
  /\ from <= Len(log[i])
  /\ from > commitIndex[i]
  /\ log[i][from].term # m.mentries[from - m.mprevLogIndex].term
  /\ log' = [log EXCEPT ![i] = SubSeq(@, 1, from - 1)]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, commitIndex, committed, networkVars, durable>>

\* Server i appends the entries of m that it lacks.
StoreEntries(i, first, last, m) ==
  /\ Fits(i, m)
  /\ first = Len(log[i]) + 1
  /\ last = m.mprevLogIndex + Len(m.mentries)
  /\ first \in (m.mprevLogIndex + 1)..last
  /\ \A k \in (m.mprevLogIndex + 1)..(first - 1) : log[i][k].term = m.mentries[k - m.mprevLogIndex].term
  /\ log' = [log EXCEPT ![i] = @ \o SubSeq(m.mentries, first - m.mprevLogIndex, Len(m.mentries))]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, commitIndex, committed, networkVars, durable>>

\* The answer with the index of the last entry in the request, if there are entries. `masked` is the term of the request.
HashicorpAppendResponse(m, success) ==
  [mtype    |-> "AppendResponse",
   mterm    |-> currentTerm[m.mdest],
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   msuccess |-> success,
   mindex   |-> IF success /\ m.mentries # <<>> THEN m.mprevLogIndex + Len(m.mentries) ELSE 0,
   masked   |-> m.mterm]

\* Whether server m.mdest has all entries of m.
HasEntriesOf(m) ==
  LET l == log[m.mdest] IN
  /\ HasEntry(l, m.mprevLogIndex, m.mprevLogTerm)
  /\ \A k \in 1..Len(m.mentries) : HasEntry(l, m.mprevLogIndex + k, m.mentries[k].term)

\* Follower i learns from m that its entries up to c are committed. It also commits entries after those of m, which Raft does
\* not allow (Figure 2). This is correct only if they are equal to the committed ones.
LearnCommit(i, c, m) ==
  /\ Arrives(m, "AppendRequest")
  /\ m.mdest = i
  /\ m.mterm = currentTerm[i]
  /\ HasEntriesOf(m)
  /\ c = Min(m.mcommitIndex, Len(log[i]))
  /\ c > commitIndex[i]
  /\ log[i][c] = committed[c]
  /\ commitIndex' = [commitIndex EXCEPT ![i] = c]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, committed, networkVars, durable>>

\* `messages` has this record from the time that server i refuses a snapshot or entries that fit its log, until it accepts
\* entries again. The library refuses entries if it has compacted the one before them.
Refusal(i, term) == [mtype |-> "Refusal", msource |-> i, mterm |-> term]

WithRefusals(m, success) ==
  LET refusal == Refusal(m.mdest, m.mterm) IN
  IF ~success /\ Fits(m.mdest, m) THEN messages \cup {refusal}
  ELSE IF success /\ m.mprevLogIndex > 0 /\ refusal \in messages THEN messages \ {refusal}
  ELSE messages

HashicorpHandleAppendRequest(m, reply, held) ==
  /\ ~held
  /\ Arrives(m, "AppendRequest")
  /\ LET i == m.mdest
         current == m.mterm = currentTerm[i]
         success == reply.msuccess
     IN /\ m.mterm <= currentTerm[i]
        /\ success => current /\ HasEntriesOf(m)
        /\ ~success /\ Fits(i, m) => m.mprevLogIndex <= Len(committed)
        /\ reply = HashicorpAppendResponse(m, success)
        /\ leader' = IF current THEN Set(leader, i, m.msource) ELSE leader
  /\ messages' = WithRefusals(m, reply.msuccess) \cup {reply}
  /\ UNCHANGED <<termVars, state, candidateVars, leaderVars, logVars, outbox, durable>>

HashicorpHandleAppendResponse(m, next) ==
  /\ Arrives(m, "AppendResponse")
  /\ LET i == m.mdest
         j == m.msource
     IN matchIndex' = IF m.msuccess /\ state[i] = "Leader" /\ m.masked = currentTerm[i] /\ m.mindex > matchIndex[i][j]
                      THEN [matchIndex EXCEPT ![i][j] = m.mindex]
                      ELSE matchIndex
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, reads, logVars, networkVars, durable>>

\* Whether a leader may commit entry c if these servers have it. Configurations with membership
\* changes replace this operator.
MayCommit(i, c, servers) == QuorumOf(i, servers)

\* The leader's own entries are durable.
HashicorpAdvanceCommit(i, c) ==
  /\ state[i] = "Leader"
  /\ c > commitIndex[i]
  /\ c <= Len(log[i])
  /\ log[i][c].term = currentTerm[i]
  /\ MayCommit(i, c, {j \in Server : j = i \/ matchIndex[i][j] >= c})
  /\ CommitUpTo(i, c)
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, networkVars, durable>>

HashicorpApply(i, first, entries) ==
  LET last == first + Len(entries) - 1 IN
  /\ last <= commitIndex[i]
  /\ entries = SubSeq(log[i], first, last)
  /\ UNCHANGED vars

-----------------------------------------------------------------------------
\* Reads. The answer to a read contains everything that was committed when the read arrived.

HashicorpClientRead(i, r) ==
  /\ state[i] = "Leader"
  /\ HasCommitted(i)
  /\ messages' = messages \cup {[mtype |-> "Read", mread |-> r, mfloor |-> Len(committed)]}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

HashicorpReadDone(i, r, index) ==
  /\ \E m \in messages : m.mtype = "Read" /\ m.mread = r /\ (index >= m.mfloor \/ "StaleRead" \in KnownBugs)
  /\ UNCHANGED vars

-----------------------------------------------------------------------------
\* Membership changes. A server uses the members in the latest entry of its log that has members, committed or not.
\* In an entry, `members` are the voters. The `nonVoters` only receive the log.

HasMembers(entry) == "members" \in DOMAIN entry

LatestMembers(l) == CHOOSE k \in 1..Len(l) : HasMembers(l[k]) /\ \A later \in (k + 1)..Len(l) : ~HasMembers(l[later])

\* Replaces QuorumOf.
QuorumOfMembers(i, servers) == IsQuorum(servers, log[i][LatestMembers(log[i])].members)

Everyone(entry) == entry.members \cup entry.nonVoters

\* Replace HasVote and IsKnown.
HasVoteInLog(i, j) == j \in log[i][LatestMembers(log[i])].members
IsKnownInLog(i, j) == j \in Everyone(log[i][LatestMembers(log[i])])

\* Replace IsMember and KeepsMembers. The first entry has the initial members.
IsCommittedMember(i) == i \in Everyone(committed[LatestMembers(committed)])
NoLogHasChange == \A i \in Server : \A k \in 2..Len(log[i]) : ~HasMembers(log[i][k])

\* Replaces MayCommit. A leader that was the only member commits the entry that adds a second one before it uses the entry.
\* And the former members can acknowledge earlier entries while the leader is writing a change.
MayCommitWithMembers(i, c, servers) ==
  \/ QuorumOfMembers(i, servers)
  \/ c = LatestMembers(log[i]) /\ log[i][LatestMembers(SubSeq(log[i], 1, c - 1))].members = {i}
  \/ c < LatestMembers(log[i]) /\ IsQuorum(servers, log[i][LatestMembers(SubSeq(log[i], 1, c))].members)

\* Leader i adds or removes at most one voter. It has committed an entry from its term and the previous change.
ChangeMembers(i, members, nonVoters) ==
  LET k == LatestMembers(log[i])
      old == log[i][k].members
  IN /\ HasCommitted(i)
     /\ k <= commitIndex[i]
     /\ Cardinality(members \ old) + Cardinality(old \ members) <= 1
     /\ Extend(i, [term |-> currentTerm[i], value |-> 0, members |-> members, nonVoters |-> nonVoters])

-----------------------------------------------------------------------------
\* Snapshots. Logs contain all entries in this spec, see RaftSnapshots.tla.

Compact(i, last) ==
  /\ last <= commitIndex[i]
  /\ UNCHANGED vars

SendSnapshot(i, m) ==
  /\ m.msource = i
  /\ m.mterm <= currentTerm[i]
  /\ m.mlastIndex <= commitIndex[i]
  /\ m.mlastTerm = TermAt(log[i], m.mlastIndex)
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Server i stores the snapshot in m. Then its log has all entries of the snapshot. The server has already applied its
\* committed entries, so a snapshot without some of them would replace a newer state.
StoreSnapshot(i, m) ==
  /\ Arrives(m, "SnapshotRequest")
  /\ m.mdest = i
  /\ m.mterm = currentTerm[i]
  /\ m.mlastIndex >= commitIndex[i]
  /\ state[i] # "Leader"
  /\ log' = Set(log, i, LogWithSnapshot(m))
  /\ commitIndex' = Set(commitIndex, i, m.mlastIndex)
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, committed, networkVars, durable>>

\* Server i stores entries of m that its snapshot already contains. The library keeps the end of its old log when it installs
\* a snapshot, and a request can continue this log.
StoreEntriesOfSnapshot(i, first, last, m) ==
  /\ Fits(i, m)
  /\ first \in (m.mprevLogIndex + 1)..last
  /\ last <= Min(commitIndex[i], m.mprevLogIndex + Len(m.mentries))
  /\ \A k \in first..last : log[i][k] = m.mentries[k - m.mprevLogIndex]
  /\ UNCHANGED vars

\* The adapter refuses a snapshot that would trigger a known bug, or that the leader keeps resending.
RefuseSnapshot(m) ==
  /\ Arrives(m, "SnapshotRequest")
  /\ leader' = Set(leader, m.mdest, m.msource)
  /\ messages' = messages \cup {Refusal(m.mdest, m.mterm)}
  /\ UNCHANGED <<termVars, state, candidateVars, leaderVars, logVars, outbox, durable>>

\* The answer counts like that to an AppendRequest with all entries of the snapshot.
SnapshotResponse(m, success) ==
  [mtype    |-> "AppendResponse",
   mterm    |-> currentTerm[m.mdest],
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   msuccess |-> success,
   mindex   |-> m.mlastIndex,
   masked   |-> m.mterm]

\* The log of the server ends with entry `last`.
HandleSnapshotRequest(m, reply, last) ==
  /\ Arrives(m, "SnapshotRequest")
  /\ reply = SnapshotResponse(m, reply.msuccess)
  /\ reply.msuccess => last = Len(log[m.mdest])
  /\ m.mterm <= currentTerm[m.mdest]
  /\ reply.msuccess => m.mterm = currentTerm[m.mdest] /\ HasEntry(log[m.mdest], m.mlastIndex, m.mlastTerm)
  /\ leader' = IF m.mterm = currentTerm[m.mdest] THEN Set(leader, m.mdest, m.msource) ELSE leader
  /\ messages' = messages \cup {reply}
  /\ UNCHANGED <<termVars, state, candidateVars, leaderVars, logVars, outbox, durable>>

-----------------------------------------------------------------------------
\* Crashes. A write that is lost in a crash never became a step.

HashicorpCrash(i, kept) ==
  /\ state[i] # "Down"
  /\ state' = [state EXCEPT ![i] = "Down"]
  /\ leader' = Set(leader, i, Nil)
  /\ ForgetRole(i)
  /\ messages' = messages \ {Transfer(i)}
  /\ UNCHANGED <<termVars, logVars, outbox, durable>>

\* A quorum stores all committed entries.
CommittedIsStored ==
  LET n == Len(committed) IN
  IsQuorum({i \in Server : n <= Len(log[i]) /\ log[i][n] = committed[n]}, Server)

-----------------------------------------------------------------------------
\* Progress, in addition to RaftLiveness.tla.

\* A transfer succeeds or is aborted (Ongaro's thesis, 3.10).
TransfersEnd == \A i \in Server : []<>(Transfer(i) \notin messages)

\* The known bugs with snapshots can keep a server from catching up before the next term, or from voting.
IsStuck(i) ==
  \/ /\ KnownBugs \cap {"SnapshotConflict", "OlderSnapshot", "SnapshotMembers"} # {}
     /\ Refusal(i, currentTerm[i]) \in messages
  \/ "CandidateSnapshot" \in KnownBugs /\ state[i] = "Candidate" /\ leader[i] # Nil

\* Replaces CanElect. A server refuses a candidate if it has missed the change that made this one a voter.
HasElectableServer ==
  \/ "UnknownCandidate" \notin KnownBugs
  \/ \E i \in Server :
       \/ state[i] = "Leader"
       \/ /\ HasVote(i, i)
          /\ QuorumOf(i, {j \in Server : HasVote(j, i) /\ IsUpToDate(LastTerm(log[i]), Len(log[i]), log[j])})

\* Replaces Tolerated.
HashicorpTolerated ==
  IF ~CanElect \/ \E i \in Server : IsStuck(i) THEN {}
  ELSE IF KeepsMembers THEN {away \in SUBSET Server : IsQuorum(Server \ away, Server)}
  ELSE {{}}

=============================================================================
