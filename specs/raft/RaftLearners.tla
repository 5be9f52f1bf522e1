---------------------------- MODULE RaftLearners ----------------------------
(***************************************************************************)
(* Learners (Ongaro's thesis, 4.2.1), as in raft-rs and etcd's raft. A     *)
(* learner receives entries and answers vote requests, but it is not a     *)
(* member: it starts no election, and no quorum counts it.                 *)
(*                                                                         *)
(* A change with the field `learns` turns the servers that it would remove *)
(* into learners. Adding a learner as a member promotes it.                *)
(***************************************************************************)
EXTENDS RaftJoint

\* Record r with the fields of another.
With(r, more) == [name \in DOMAIN r \cup DOMAIN more |-> IF name \in DOMAIN more THEN more[name] ELSE r[name]]

\* The learners after the first n log entries. They include the members that become learners when a joint consensus ends.
RECURSIVE LearnersAt(_, _)
LearnersAt(l, n) ==
  LET k == LastChange(l, n) IN
  IF k = 0 THEN {}
  ELSE LET e == l[k]
           named == IF "node" \in DOMAIN e THEN {e.node} ELSE e.joins \cup e.leaves
           new == IF "learns" \notin DOMAIN e THEN {} ELSE IF "node" \in DOMAIN e THEN named ELSE e.leaves
       IN (LearnersAt(l, k - 1) \ named) \cup new

\* Replaces ReplicasAt.
MembersAndLearnersAt(l, n) == MembersAt(l, n) \cup LearnersAt(l, n)

\* Replaces WithLearners.
WithLearnersOfLog(m, l) ==
  LET learners == LearnersAt(l, m.mlastIndex) IN
  IF learners = {} THEN m ELSE With(m, [mlearners |-> learners])

-----------------------------------------------------------------------------

\* A client asks leader i to add server j as a learner, or to demote it.
AddLearner(i, v, j) ==
  /\ MayChange(i)
  /\ Extend(i, [term |-> currentTerm[i], value |-> v, node |-> j, adds |-> FALSE, learns |-> TRUE])

\* A client asks leader i to remove learner j.
RemoveLearner(i, v, j) ==
  /\ MayChange(i)
  /\ j \in LearnersAt(log[i], Len(log[i]))
  /\ Extend(i, [term |-> currentTerm[i], value |-> v, node |-> j, adds |-> FALSE])

\* Like EnterJoint, but the members that leave become learners.
EnterJointAndDemote(i, v, joins, leaves, auto) ==
  /\ MayEnterJoint(i, joins, leaves)
  /\ Extend(i, With(JointEntry(currentTerm[i], v, joins, leaves, auto), [learns |-> TRUE]))

\* Server i has applied the change in entry k, and now has these learners.
HasLearners(i, k, learners) ==
  /\ learners = LearnersAt(log[i], k)
  /\ UNCHANGED vars

LearnersCatchUp == \A i \in Server : []<>(i \in LearnersAt(committed, Len(committed)) => HasCaughtUp(i))

=============================================================================
