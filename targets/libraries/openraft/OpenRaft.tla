------------------------------ MODULE OpenRaft ------------------------------
(***************************************************************************)
(* The differences between openraft, with its `single-term-leader`         *)
(* feature, and Raft.tla. The configuration replaces operators of Raft.tla *)
(* by these.                                                               *)
(*                                                                         *)
(* A vote records whether its node has won the election. A server that     *)
(* accepts a leader votes for it. A server that restarts with a vote for   *)
(* itself that has won is the leader again, in the same term. A server     *)
(* refuses a vote, without looking at the term, if its own log has more    *)
(* entries. It also refuses a vote if it knows a leader whose lease has    *)
(* not expired.                                                            *)
(***************************************************************************)
EXTENDS OpenRaftMembers

-----------------------------------------------------------------------------
\* Disks.

\* A vote on a disk. If the vote has won, it is a tuple.
DiskVote(vote, won) == IF won THEN <<vote>> ELSE vote

OpenOnDisk(i) ==
  [term |-> currentTerm[i], vote |-> DiskVote(votedFor[i], leader[i] # Nil), log |-> log[i], pending |-> <<>>]

\* Server i answers. The answer must wait for the disk if it depends on a vote or log that is not durable. It may also
\* wait for other writes, such as a snapshot of entries that the log has.
OpenAnswer(i, reply, held, term, vote, won, l) ==
  IF held
  THEN /\ outbox' = [outbox EXCEPT ![i] = @ \cup {reply}]
       /\ UNCHANGED messages
  ELSE Answer(i, reply, FALSE, term, DiskVote(vote, won), l)

\* One write of server i is durable, and its disk now has this vote and a log with this last entry. An action can take
\* several writes: the vote comes first, and conflicting entries are removed before new ones are added. Only entries
\* in a durable snapshot may be purged.
Flushed(i, term, vote, last, lastTerm, purged, snapshot) ==
  LET source == IF HasEntry(log[i], last, lastTerm) THEN log[i] ELSE durable[i].log
      disk == [term |-> term, vote |-> vote, log |-> SubSeq(source, 1, last), pending |-> <<>>]
  IN /\ purged <= snapshot
     /\ HasEntry(source, last, lastTerm)
     /\ IF disk = OnDisk(i)
        THEN Sync(i)
        ELSE /\ disk = durable[i] \/ (term = currentTerm[i] /\ vote = OnDisk(i).vote)
             /\ durable' = Set(durable, i, disk)
             /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, networkVars>>

\* Server i has finished its writes, and reports its state.
Idle(i, term, vote, last, lastTerm, commit, members) ==
  /\ term = currentTerm[i]
  /\ vote = OnDisk(i).vote
  /\ last = Len(log[i])
  /\ lastTerm = LastTerm(log[i])
  /\ commit = commitIndex[i]
  /\ members = Members(i)
  /\ durable[i] = OnDisk(i)
  /\ UNCHANGED vars

\* A server that is down has the vote on its disk.
OpenRestart(i, commit) ==
  LET won == \E j \in Server : votedFor[i] = <<j>>
      vote == IF won THEN votedFor[i][1] ELSE votedFor[i]
      leads == won /\ vote = i /\ i \in Nodes(Members(i))
  IN /\ state[i] = "Down"
     /\ commit \in 0..commitIndex[i]
     /\ votedFor' = Set(votedFor, i, vote)
     /\ leader' = Set(leader, i, IF won THEN vote ELSE Nil)
     /\ state' = [state EXCEPT ![i] = IF leads THEN "Leader" ELSE "Follower"]
     /\ nextIndex' = Set(nextIndex, i, IF leads THEN [j \in Server |-> 1] ELSE Nobody)
     /\ matchIndex' = Set(matchIndex, i, IF leads THEN [Nobody EXCEPT ![i] = Len(log[i])] ELSE Nobody)
     /\ commitIndex' = Set(commitIndex, i, commit)
     /\ UNCHANGED <<currentTerm, candidateVars, reads, log, committed, networkVars, durable>>

\* A restarted leader appends the first entry of its term, which the crash has lost.
AppendNoOp(i) == LastTerm(log[i]) < currentTerm[i] /\ Extend(i, NoOp(currentTerm[i]))

-----------------------------------------------------------------------------
\* Elections.

\* A response contains the server's current vote.
OpenVoteResponse(m, granted) ==
  LET i == m.mdest IN
  [mtype     |-> "VoteResponse",
   mterm     |-> m.mterm,
   msource   |-> i,
   mdest     |-> m.msource,
   mgranted  |-> granted,
   mvoteTerm |-> IF granted THEN m.mterm ELSE currentTerm[i],
   mvote     |-> IF granted THEN m.msource ELSE votedFor[i],
   mwon      |-> ~granted /\ leader[i] # Nil]

OpenHandleVoteRequest(m, reply, held) ==
  /\ Arrives(m, "VoteRequest")
  /\ LET i == m.mdest
         j == m.msource
         granted == reply = OpenVoteResponse(m, TRUE)
         newer == m.mterm > currentTerm[i]
         may == /\ IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[i])
                /\ newer \/ (m.mterm = currentTerm[i] /\ leader[i] = Nil /\ votedFor[i] = j)
     IN /\ IF granted THEN may ELSE leader[i] # Nil \/ ~may
        /\ reply = OpenVoteResponse(m, granted)
        /\ IF granted /\ newer
           THEN /\ Follow(i, m.mterm, Nil)
                /\ votedFor' = Set(votedFor, i, j)
                /\ OpenAnswer(i, reply, held, m.mterm, j, FALSE, log[i])
           ELSE /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars>>
                /\ OpenAnswer(i, reply, held, currentTerm[i], votedFor[i], leader[i] # Nil, log[i])
        /\ UNCHANGED <<logVars, durable>>

\* Server i adopts a later vote.
Adopt(i, term, vote, won) ==
  /\ Follow(i, term, IF won THEN vote ELSE Nil)
  /\ votedFor' = Set(votedFor, i, vote)
  /\ UNCHANGED <<logVars, networkVars, durable>>

\* A refusal contains a later vote, but the receiver does not assume that this vote has won.
OpenHandleVoteResponse(m) ==
  /\ Arrives(m, "VoteResponse")
  /\ LET i == m.mdest
         stands == state[i] = "Candidate" /\ m.mterm = currentTerm[i]
     IN IF stands /\ m.mgranted
        THEN /\ votesGranted' = Set(votesGranted, i, votesGranted[i] \cup {m.msource})
             /\ UNCHANGED <<termVars, roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>
        ELSE IF stands /\ m.mvoteTerm > currentTerm[i]
        THEN Adopt(i, m.mvoteTerm, m.mvote, FALSE)
        ELSE UNCHANGED vars

\* A new leader looks for a matching entry from the first entry on.
OpenBecomeLeader(i) ==
  /\ state[i] = "Candidate"
  /\ QuorumOf(i, votesGranted[i])
  /\ TakeOffice(i, FirstEntries(currentTerm[i]))
  /\ leader' = [leader EXCEPT ![i] = i]
  /\ nextIndex' = [nextIndex EXCEPT ![i] = [j \in Server |-> 1]]
  /\ matchIndex' = [matchIndex EXCEPT ![i] = [Nobody EXCEPT ![i] = Len(log[i])]]
  /\ UNCHANGED <<termVars, votesRefused, commitIndex, committed, reads, networkVars, durable>>

-----------------------------------------------------------------------------
\* Replication. A heartbeat is an AppendRequest without entries.

OpenIsHeartbeat(i, m) == FALSE

\* A separate task sends to each follower. It may not know the latest commit index. A leader replaces these tasks when it
\* changes the members, and the old ones may not know the next index.
OpenIsAppend(i, m) ==
  /\ m.mtype = "AppendRequest"
  /\ m.mterm = currentTerm[i]
  /\ m.msource = i
  /\ m.mcommitIndex <= commitIndex[i]
  /\ m.mprevLogIndex + 1 >= nextIndex[i][m.mdest] \/ HasChangedMembers(i)
  /\ HasPartOfLog(i, m)

IsFromFormerLeader(i, m) ==
  /\ m.msource = i
  /\ m.mdest # i
  /\ m.mterm < currentTerm[i] \/ (m.mterm = currentTerm[i] /\ state[i] # "Leader")

\* Whether a former leader may still send a message from its old term: a heartbeat, or entries that
\* were and still are in its log.
IsLateAppend(i, m) ==
  /\ m.mtype = "AppendRequest"
  /\ IsFromFormerLeader(i, m)
  /\ m.mcommitIndex <= Len(committed)
  /\ \/ m.mentries = <<>>
     \/ HasPartOfLog(i, m) /\ \A k \in 1..Len(m.mentries) : m.mentries[k].term <= m.mterm
     \/ "LateEntries" \in KnownBugs

SendLate(i, sent) ==
  /\ \A m \in sent : IsLateAppend(i, m)
  /\ messages' = messages \cup sent
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Whether a request comes from the current or a later term.
Accepted(m) == m.mterm >= currentTerm[m.mdest]

OpenAttaches(m) ==
  \/ m.mprevLogIndex <= commitIndex[m.mdest]
  \/ HasEntry(log[m.mdest], m.mprevLogIndex, m.mprevLogTerm)

\* The reply to entries or a snapshot. If the request is from an earlier term, it contains the server's vote.
ReplicationReply(m, type, success, index) ==
  LET i == m.mdest IN
  [mtype     |-> type,
   mterm     |-> m.mterm,
   msource   |-> i,
   mdest     |-> m.msource,
   msuccess  |-> success,
   mindex    |-> IF Accepted(m) THEN index ELSE 0,
   mvoteTerm |-> IF Accepted(m) THEN 0 ELSE currentTerm[i],
   mvote     |-> IF Accepted(m) THEN Nil ELSE votedFor[i],
   mwon      |-> ~Accepted(m) /\ leader[i] # Nil]

OpenAppendReply(m) ==
  LET success == Accepted(m) /\ OpenAttaches(m) IN
  ReplicationReply(m, "AppendResponse", success, m.mprevLogIndex + (IF success THEN Len(m.mentries) ELSE 0))

\* The number of entries that a follower has accepted from its current leader. The crate stores it in the match index,
\* which otherwise only leaders use.
AcceptedBefore(i, m) ==
  IF leader[i] = m.msource /\ currentTerm[i] = m.mterm THEN matchIndex[i][i] ELSE 0

\* Server m.mdest follows the sender of m and has accepted at least this number of its entries.
FollowSender(m, accepted) ==
  LET i == m.mdest IN
  /\ ~(leader[i] = i /\ m.mterm = currentTerm[i])
  /\ currentTerm' = Set(currentTerm, i, m.mterm)
  /\ votedFor' = Set(votedFor, i, m.msource)
  /\ leader' = Set(leader, i, m.msource)
  /\ state' = Set(state, i, "Follower")
  /\ votesGranted' = Set(votesGranted, i, {})
  /\ nextIndex' = Set(nextIndex, i, Nobody)
  /\ matchIndex' = Set(matchIndex, i, [Nobody EXCEPT ![i] = Max(AcceptedBefore(i, m), accepted)])
  /\ UNCHANGED <<votesRefused, reads>>

\* Server m.mdest refuses a request from an earlier term.
RefuseSender(m, reply, held) ==
  LET i == m.mdest IN
  /\ OpenAnswer(i, reply, held, currentTerm[i], votedFor[i], leader[i] # Nil, log[i])
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, commitIndex>>

\* Server i's log without the entry `prev` and all later entries.
Without(i, prev) == IF prev > Len(log[i]) THEN log[i] ELSE SubSeq(log[i], 1, prev - 1)

AcceptAppendRequest(m, reply, held) ==
  LET i == m.mdest
      prev == m.mprevLogIndex
      attaches == OpenAttaches(m)
      l == IF attaches THEN Merge(log[i], prev, m.mentries) ELSE Without(i, prev)
      accepted == IF attaches THEN Max(AcceptedBefore(i, m), prev + Len(m.mentries)) ELSE 0
  IN /\ FollowSender(m, accepted)
     /\ log' = Set(log, i, l)
     /\ commitIndex' = IF attaches THEN Set(commitIndex, i, Max(commitIndex[i], Min(m.mcommitIndex, accepted)))
                       ELSE commitIndex
     /\ OpenAnswer(i, reply, held, m.mterm, m.msource, TRUE, l)

OpenHandleAppendRequest(m, reply, held) ==
  /\ Arrives(m, "AppendRequest")
  /\ reply = OpenAppendReply(m)
  /\ IF Accepted(m) THEN AcceptAppendRequest(m, reply, held) ELSE RefuseSender(m, reply, held)
  /\ UNCHANGED <<committed, durable>>

LeadsTermOf(m) == state[m.mdest] = "Leader" /\ m.mterm = currentTerm[m.mdest]

\* Whether the receiver of m may know less than the responses have told it. It discards the responses to tasks that it
\* has replaced, forgets a server as soon as it leaves a joint consensus without it, and may not have looked at the
\* response to a snapshot.
MayLagBehind(m) ==
  \/ HasChangedMembers(m.mdest)
  \/ Len(Members(m.mdest).voters) > 1
  \/ \E n \in messages : n.mtype = "SnapshotResponse" /\ n.mterm = m.mterm /\ n.msource = m.msource

\* A leader counts a response, and continues after the match index.
CountResponse(m, next) ==
  LET i == m.mdest
      j == m.msource
      match == IF m.msuccess THEN Max(matchIndex[i][j], m.mindex) ELSE matchIndex[i][j]
  IN /\ next = match + 1 \/ (next <= match /\ MayLagBehind(m))
     /\ matchIndex' = IF match = matchIndex[i][j] THEN matchIndex ELSE [matchIndex EXCEPT ![i][j] = match]
     /\ nextIndex' = IF next = nextIndex[i][j] THEN nextIndex ELSE [nextIndex EXCEPT ![i][j] = next]
     /\ UNCHANGED <<termVars, roleVars, candidateVars, reads, logVars, networkVars, durable>>

OpenHandleAppendResponse(m, next) ==
  /\ Arrives(m, "AppendResponse")
  /\ IF ~LeadsTermOf(m) THEN UNCHANGED vars
     ELSE IF m.mvoteTerm > m.mterm THEN Adopt(m.mdest, m.mvoteTerm, m.mvote, m.mwon)
     ELSE CountResponse(m, next)

\* A leader commits its entries without waiting for further writes.
LeaderCommitsItsLog == \A i \in Server : []<>(state[i] = "Leader" /\ IsMember(i) => commitIndex[i] = Len(log[i]))

=============================================================================
