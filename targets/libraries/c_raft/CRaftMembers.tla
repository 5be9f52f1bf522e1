---------------------------- MODULE CRaftMembers ----------------------------
(***************************************************************************)
(* Single-server changes (Ongaro's thesis, 4.1). A server uses the latest  *)
(* configuration in its log, whether or not it is committed.               *)
(* RaftMembership.tla describes libraries that wait until they apply it.   *)
(*                                                                         *)
(* A configuration gives each member a role. Voters count for quorums,     *)
(* standbys only receive the log, and spares do neither.                   *)
(***************************************************************************)
EXTENDS CRaftDisks

\* The index of the latest membership change in a log's first n entries, or 0.
LastChange(l, n) ==
  LET changes == {k \in 1..n : "roles" \in DOMAIN l[k]} IN
  IF changes = {} THEN 0 ELSE CHOOSE k \in changes : \A other \in changes : other <= k

\* The configuration after the first n entries of a log.
RolesAt(l, n) ==
  LET k == LastChange(l, n) IN
  IF k = 0 THEN [voters |-> Server, standbys |-> {}, spares |-> {}] ELSE l[k].roles

LatestRoles(l) == RolesAt(l, Len(l))

RoleOf(roles, j) ==
  CASE j \in roles.voters   -> "voter"
    [] j \in roles.standbys -> "standby"
    [] j \in roles.spares   -> "spare"
    [] OTHER                -> "none"

\* The configurations that server i may use. It may wait until a change from another leader is on its disk.
MayUse(i) ==
  IF ~IsWriting(i) \/ (state[i] = "Leader" /\ LastTerm(log[i]) = currentTerm[i])
  THEN {LatestRoles(log[i])}
  ELSE {RolesAt(log[i], n) : n \in Stored(i)..Len(log[i])}

\* Server i reports its configuration.
UseRoles(i, roles) ==
  /\ roles \in MayUse(i)
  /\ UNCHANGED vars

CRaftQuorumOf(i, servers) == \E roles \in MayUse(i) : IsQuorum(servers, roles.voters)

-----------------------------------------------------------------------------
ChangesAreCommitted(i) == LastChange(log[i], Len(log[i])) <= commitIndex[i]

\* Leader i changes the role of one server. It must have committed an entry of its own term, or a change from an earlier
\* term could still compete with this one (Ongaro, "bug in single-server membership changes", raft-dev, 2015).
ChangeMembers(i, roles) ==
  LET old == LatestRoles(log[i])
      joins(j) == RoleOf(old, j) = "none" /\ j # i
  IN /\ state[i] = "Leader"
     /\ ChangesAreCommitted(i)
     /\ HasCommitted(i) \/ "ChangeBeforeFirstCommit" \in KnownBugs
     /\ Cardinality({j \in Server : RoleOf(roles, j) # RoleOf(old, j)}) = 1
     /\ log' = [log EXCEPT ![i] = Append(@, [term |-> currentTerm[i], value |-> 0, roles |-> roles])]
     /\ matchIndex' = [matchIndex EXCEPT ![i] = [j \in Server |-> IF joins(j) THEN 0 ELSE @[j]]]
     /\ nextIndex' = [nextIndex EXCEPT ![i] = [j \in Server |-> IF joins(j) THEN 1 ELSE @[j]]]
     /\ UNCHANGED <<termVars, roleVars, candidateVars, reads, commitIndex, committed, networkVars, durable>>

\* Leader i refuses a change because another is in progress.
RefuseSecondChange(i) ==
  /\ ~ChangesAreCommitted(i) \/ Call(i, "change") \in messages
  /\ UNCHANGED vars

-----------------------------------------------------------------------------
\* Every quorum has a disk with all committed entries. The leader may have counted the voters of its next configuration.
CRaftCommittedIsDurable ==
  LET n == Len(committed)
      lacks(i) == n > Len(durable[i].log) \/ durable[i].log[n] # committed[n]
  IN ~IsQuorum({i \in Server : lacks(i)}, LatestRoles(committed).voters)

Replicas(l) == LET roles == LatestRoles(l) IN roles.voters \cup roles.standbys

\* Whether server i must receive the log. A leader stops sending to it as soon as its own log says so.
CRaftIsMember(i) == i \in Replicas(committed) /\ \A j \in Server : state[j] = "Leader" => i \in Replicas(log[j])

\* A server can lead before its promotion is committed. A leader that has lost its quorum steps down.
CRaftServingNodes == Server

CRaftKeepsMembers == \A i \in Server : LastChange(log[i], Len(log[i])) = 0

=============================================================================
