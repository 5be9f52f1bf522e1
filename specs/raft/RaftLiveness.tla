---------------------------- MODULE RaftLiveness ----------------------------
(***************************************************************************)
(* What must happen once faults stop. The spec keeps every message         *)
(* forever, even if the network lost it, so only steps that need no        *)
(* message are fair.                                                       *)
(***************************************************************************)
EXTENDS Raft

\* Whether server i is a member, and whether the members have never changed. Configurations with
\* membership changes replace both operators.
IsMember(i) == TRUE
KeepsMembers == TRUE

\* Whether an election can succeed. A configuration replaces this operator if its system has a known deadlock.
CanElect == TRUE

\* A removed leader may never hear from the quorum that it waits for.
Fairness ==
  \A i \in Server :
    /\ WF_vars(BecomeLeader(i))
    /\ WF_vars(IsMember(i) /\ \E c \in (commitIndex[i] + 1)..Len(log[i]) : AdvanceCommit(i, c))
    /\ WF_vars(IsMember(i) /\ reads[i] # <<>> /\ ReadDone(i, Head(reads[i]).id, Head(reads[i]).index))

\* Server i knows a leader, has its entries, and knows which of them are committed.
HasCaughtUp(i) ==
  /\ leader[i] # Nil
  /\ state[leader[i]] = "Leader"
  /\ Len(log[i]) >= Len(log[leader[i]])
  /\ commitIndex[i] >= commitIndex[leader[i]]

MembersCatchUp == \A i \in Server : []<>(IsMember(i) => HasCaughtUp(i))

\* Heartbeats prevent new elections. A removed server gets no heartbeats, so it can disturb the
\* others forever (Ongaro's thesis, 4.2.3).
LeaderStays == \A i \in Server : <>[](KeepsMembers => leader[i] # Nil)

-----------------------------------------------------------------------------
\* modelfuzz's stable phase reads these definitions.

\* A quorum works without up to two other servers. During a membership change, a server may need an earlier quorum.
Tolerated ==
  IF KeepsMembers
  THEN {away \in {{}} \cup {{i, j} : i, j \in Server} : IsQuorum(Server \ away, Server)}
  ELSE IF CanElect THEN {{}} ELSE {}

\* A removed leader may never learn about its successor.
ServingNodes == {i \in Server : IsMember(i)}

=============================================================================
