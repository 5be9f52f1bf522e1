--------------------------- MODULE OpenRaftMembers ---------------------------
(***************************************************************************)
(* Membership changes by joint consensus (Raft, 6), with learners. As in   *)
(* the paper, and unlike in RaftJoint.tla, a server uses the latest        *)
(* members in its log, whether or not they are committed.                  *)
(*                                                                         *)
(* An entry that changes the members contains all of them: the learners,   *)
(* and a sequence of one set of voters, or of two in a joint consensus.    *)
(***************************************************************************)
EXTENDS RaftSnapshots

InitialMembers == [voters |-> <<Server>>, learners |-> {}]

Halves(members) == {members.voters[k] : k \in 1..Len(members.voters)}
Voters(members) == UNION Halves(members)
Nodes(members) == Voters(members) \cup members.learners

\* The index of the latest membership change in a log's first n entries, or 0.
LastChange(l, n) ==
  LET changes == {k \in 1..n : "members" \in DOMAIN l[k]} IN
  IF changes = {} THEN 0 ELSE CHOOSE k \in changes : \A other \in changes : other <= k

\* Replaces MembersAfter.
MembersAt(l, n) == LET k == LastChange(l, n) IN IF k = 0 THEN InitialMembers ELSE l[k].members

\* The members that server i uses.
Members(i) == MembersAt(log[i], Len(log[i]))

\* Whether leader i has changed the members in its term.
HasChangedMembers(i) == TermAt(log[i], LastChange(log[i], Len(log[i]))) = currentTerm[i]

\* Replaces QuorumOf.
QuorumOfHalves(i, servers) == \A half \in Halves(Members(i)) : IsQuorum(servers, half)

\* Replaces VoteRequests.
VoteRequestsToVoters(i, term) == {VoteRequest(i, j, term) : j \in Voters(Members(i)) \ {i}}

\* Replaces Timeout.
VoterTimeout(i, requests) ==
  /\ state[i] \in StandsFrom
  /\ i \in Voters(Members(i))
  /\ Stand(i, requests)

-----------------------------------------------------------------------------

\* Leader i changes the members, after the previous change is committed. One set of voters stays, so that all old and
\* new quorums overlap. The leader forgets what it knows about removed servers.
ChangeMembers(i, members) ==
  LET ForMembers(f, none) == [f EXCEPT ![i] = [j \in Server |-> IF j \in Nodes(members) \cup {i} THEN @[j] ELSE none]] IN
  /\ state[i] = "Leader"
  /\ LastChange(log[i], Len(log[i])) <= Len(committed)
  /\ Halves(members) \cap Halves(Members(i)) # {}
  /\ {} \notin Halves(members)
  /\ log' = [log EXCEPT ![i] = Append(@, [term |-> currentTerm[i], value |-> 0, members |-> members])]
  /\ matchIndex' = ForMembers(matchIndex, 0)
  /\ nextIndex' = ForMembers(nextIndex, 1)
  /\ UNCHANGED <<termVars, roleVars, candidateVars, reads, commitIndex, committed, networkVars, durable>>

\* A leader steps down after it has committed its own removal, and keeps its vote. A leader that has become a learner
\* stays in office.
LeaderLeaves(i) ==
  /\ state[i] = "Leader"
  /\ i \notin Nodes(Members(i))
  /\ LastChange(log[i], Len(log[i])) <= commitIndex[i]
  /\ Follow(i, currentTerm[i], i)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

-----------------------------------------------------------------------------

\* Replaces CommittedIsDurable. A leader that has begun to leave a joint consensus needs only one of its halves.
CommittedIsDurableOnVoters ==
  LET n == Len(committed)
      have == {i \in Server : n <= Len(durable[i].log) /\ durable[i].log[n] = committed[n]}
  IN n = 0 \/ \E half \in Halves(MembersAt(committed, n)) : IsQuorum(have, half)

\* Replaces IsMember, so that learners must catch up too.
IsCommittedMember(i) == i \in Nodes(MembersAt(committed, Len(committed)))

\* Replaces KeepsMembers.
NoLogHasChange == \A i \in Server : LastChange(log[i], Len(log[i])) = 0

RemovedLeaderLeaves == \A i \in Server : WF_vars(LeaderLeaves(i))

=============================================================================
