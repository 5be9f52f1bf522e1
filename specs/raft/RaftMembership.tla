--------------------------- MODULE RaftMembership ---------------------------
(***************************************************************************)
(* Single-server changes (Ongaro's thesis, 4), as in raft-rs and etcd's    *)
(* raft. A server uses the new members after it has applied the change,    *)
(* not when the change is in its log. A leader accepts the next change     *)
(* after the previous one is committed.                                    *)
(*                                                                         *)
(* A membership change entry has two more fields: the server, and whether  *)
(* it is added or removed. Initially, all servers are members.             *)
(***************************************************************************)
EXTENDS RaftSnapshots, RaftPreVote

IsChange(entry) == "node" \in DOMAIN entry

\* The index of the latest membership change in a log's first n entries, or 0.
LastChange(l, n) ==
  IF \A k \in 1..n : ~IsChange(l[k])
  THEN 0
  ELSE CHOOSE k \in 1..n : IsChange(l[k]) /\ \A later \in (k + 1)..n : ~IsChange(l[later])

\* The members after the first n log entries.
RECURSIVE MembersAt(_, _)
MembersAt(l, n) ==
  LET k == LastChange(l, n) IN
  IF k = 0 THEN Server
  ELSE IF l[k].adds THEN MembersAt(l, k - 1) \cup {l[k].node} ELSE MembersAt(l, k - 1) \ {l[k].node}

\* The servers to which a leader replicates after the first n log entries. Configurations with learners replace this
\* operator.
ReplicasAt(l, n) == MembersAt(l, n)

\* The members that server i may use. It may or may not have applied the last committed change.
MayGoBy(i) ==
  LET k == LastChange(log[i], commitIndex[i]) IN
  {MembersAt(log[i], k), MembersAt(log[i], IF k = 0 THEN 0 ELSE k - 1)}

\* Replaces QuorumOf.
QuorumOfMembers(i, servers) == \E members \in MayGoBy(i) : IsQuorum(servers, members)

\* Replaces CanStillWin.
CanWinWithMembers(i, servers) == \A members \in MayGoBy(i) : IsQuorum(servers, members)

\* Replaces VoteRequests: a candidate has applied all changes that it knows to be committed.
VoteRequestsToMembers(i, term) ==
  {VoteRequest(i, j, term) : j \in MembersAt(log[i], commitIndex[i]) \ {i}}

-----------------------------------------------------------------------------

\* Leader i accepts no change before the previous one is committed.
ChangesAreCommitted(i) == LastChange(log[i], Len(log[i])) <= commitIndex[i]

\* Whether leader i may accept a single-server change.
MayChange(i) == ChangesAreCommitted(i)

\* A client asks leader i to add or remove server j.
ChangeMembers(i, v, j, adds) ==
  /\ MayChange(i)
  /\ adds = (j \notin MembersAt(log[i], Len(log[i])))
  /\ Extend(i, [term |-> currentTerm[i], value |-> v, node |-> j, adds |-> adds])

\* The leader refuses and appends an entry without effect.
RefuseChange(i) == Extend(i, NoOp(currentTerm[i]))

\* Server i applies the change in entry k and uses these members. A leader forgets what it knows about the added or
\* removed server.
ApplyChange(i, k, members) ==
  /\ MayHaveApplied(i, k)
  /\ IsChange(log[i][k])
  /\ members = MembersAt(log[i], k)
  /\ LET j == log[i][k].node IN
     IF state[i] = "Leader" /\ j # i /\ ReplicasAt(log[i], k) # ReplicasAt(log[i], k - 1)
     THEN /\ matchIndex' = [matchIndex EXCEPT ![i][j] = 0]
          /\ nextIndex' = [nextIndex EXCEPT ![i][j] = 1]
     ELSE UNCHANGED <<matchIndex, nextIndex>>
  /\ UNCHANGED <<termVars, roleVars, candidateVars, reads, logVars, networkVars, durable>>

\* A server ignores a reply from a non-member, whatever its term. A follower with a slow disk may have
\* several committed changes left to apply.
HandleResponseOfOther(m) ==
  /\ m.mtype \in {"AppendResponse", "HeartbeatResponse", "VoteResponse", "PreVoteResponse"}
  /\ Arrives(m, m.mtype)
  /\ LET i == m.mdest IN
     IF state[i] = "Follower"
     THEN \E k \in 0..commitIndex[i] : m.msource \notin MembersAt(log[i], k)
     ELSE \E members \in MayGoBy(i) : m.msource \notin members
  /\ UNCHANGED vars

\* Replaces MayDecline: the server is not a member, or it has not applied a committed change.
MayDeclineForChange(i) == LastChange(log[i], commitIndex[i]) > 0

\* A leader that has applied its own removal steps down (Ongaro's thesis, 4.2.2).
LeaderLeaves(i) ==
  /\ state[i] = "Leader"
  /\ \E members \in MayGoBy(i) : i \notin members
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

\* A candidate that learns about a membership change becomes a follower, because it may need votes of other servers.
StepDownForChange(i) ==
  /\ state[i] \in {"Candidate", "PreCandidate"}
  /\ LastChange(log[i], commitIndex[i]) > 0
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

\* Replaces IsMember.
IsCommittedMember(i) == i \in MembersAt(committed, Len(committed))

\* Replaces CanElect. Without a leader, a member that does not know the last committed change may ask the wrong servers for
\* votes, or it may not know that it is a member.
LeadsOrKnowsMembers ==
  \/ \E i \in Server : state[i] = "Leader"
  \/ \A i \in Server : IsCommittedMember(i) => commitIndex[i] >= LastChange(committed, Len(committed))

\* Replaces KeepsMembers.
NoLogHasChange == \A i \in Server : LastChange(log[i], Len(log[i])) = 0

-----------------------------------------------------------------------------
\* For model checking.

MembershipNext ==
  \/ Next
  \/ \E i, j \in Server : \E v \in Value : \E adds \in BOOLEAN : ChangeMembers(i, v, j, adds)
  \/ \E i \in Server : LeaderLeaves(i)
  \/ \E i \in Server : \E k \in 1..commitIndex[i] : ApplyChange(i, k, MembersAt(log[i], k))

\* Replaces CommittedIsDurable: a quorum of members has the entries on disk, either before or after
\* the last change.
CommittedIsDurableOnMembers ==
  LET n == Len(committed)
      k == LastChange(committed, n)
      have == {i \in Server : n <= Len(durable[i].log) /\ durable[i].log[n] = committed[n]}
  IN n = 0 \/ IsQuorum(have, MembersAt(committed, n)) \/ IsQuorum(have, MembersAt(committed, IF k = 0 THEN 0 ELSE k - 1))

=============================================================================
