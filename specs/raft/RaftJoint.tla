------------------------------ MODULE RaftJoint ------------------------------
(***************************************************************************)
(* Multi-server changes by joint consensus (Raft, 6), as in raft-rs and    *)
(* etcd's raft. One entry starts the joint consensus. After it is applied, *)
(* a quorum needs a majority of the new members and a majority of the old  *)
(* members. A second entry ends the joint consensus. A client asks for it, *)
(* or the leader appends it by itself.                                     *)
(*                                                                         *)
(* The first entry contains the added and removed members, and whether the *)
(* leader ends the joint consensus by itself. The second entry contains no *)
(* members. A change of one member may work without joint consensus, as in *)
(* RaftMembership.tla. The operators of that module also hold here, for    *)
(* the members of both halves.                                             *)
(***************************************************************************)
EXTENDS RaftMembership

\* Replaces IsChange.
IsAnyChange(entry) == "node" \in DOMAIN entry \/ "joins" \in DOMAIN entry

JointEntry(term, v, joins, leaves, auto) ==
  [term |-> term, value |-> v, joins |-> joins, leaves |-> leaves, auto |-> auto]

\* The configuration after entry e, if c is the one before. Without a joint consensus, there are no outgoing members.
After(c, e) ==
  IF "node" \in DOMAIN e
  THEN [c EXCEPT !.incoming = IF e.adds THEN @ \cup {e.node} ELSE @ \ {e.node}]
  ELSE IF e.joins = {} /\ e.leaves = {}
  THEN [c EXCEPT !.outgoing = {}, !.auto = FALSE]
  ELSE [incoming |-> (c.incoming \ e.leaves) \cup e.joins, outgoing |-> c.incoming, auto |-> e.auto]

\* The configuration after the first n log entries.
RECURSIVE ConfigurationAt(_, _)
ConfigurationAt(l, n) ==
  LET k == LastChange(l, n) IN
  IF k = 0
  THEN [incoming |-> Server, outgoing |-> {}, auto |-> FALSE]
  ELSE After(ConfigurationAt(l, k - 1), l[k])

IsJoint(c) == c.outgoing # {}

\* Replaces MembersAt: the members of both halves.
MembersOfHalvesAt(l, n) == LET c == ConfigurationAt(l, n) IN c.incoming \cup c.outgoing

QuorumIn(servers, c) == IsQuorum(servers, c.incoming) /\ (IsJoint(c) => IsQuorum(servers, c.outgoing))

\* The configurations that server i may use: see MayGoBy.
Configurations(i) ==
  LET k == LastChange(log[i], commitIndex[i]) IN
  {ConfigurationAt(log[i], k), ConfigurationAt(log[i], IF k = 0 THEN 0 ELSE k - 1)}

\* Replaces QuorumOf.
QuorumOfHalves(i, servers) == \E c \in Configurations(i) : QuorumIn(servers, c)

\* Replaces CanStillWin.
CanWinWithHalves(i, servers) == \A c \in Configurations(i) : QuorumIn(servers, c)

-----------------------------------------------------------------------------

\* Replaces MayChange: during a joint consensus, the next change must end it.
MayChangeUnlessJoint(i) == ChangesAreCommitted(i) /\ ~IsJoint(ConfigurationAt(log[i], Len(log[i])))

\* Whether leader i may add and remove these members.
MayEnterJoint(i, joins, leaves) ==
  /\ MayChangeUnlessJoint(i)
  /\ LET members == ConfigurationAt(log[i], Len(log[i])).incoming IN
     /\ joins \cup leaves # {}
     /\ joins \cap members = {}
     /\ leaves \subseteq members
     /\ (members \ leaves) \cup joins # {}

\* A client asks leader i to do so.
EnterJoint(i, v, joins, leaves, auto) ==
  /\ MayEnterJoint(i, joins, leaves)
  /\ Extend(i, JointEntry(currentTerm[i], v, joins, leaves, auto))

\* A client asks leader i to end the joint consensus.
LeaveJoint(i, v) ==
  /\ ChangesAreCommitted(i)
  /\ IsJoint(ConfigurationAt(log[i], Len(log[i])))
  /\ Extend(i, JointEntry(currentTerm[i], v, {}, {}, FALSE))

\* Leader i ends the joint consensus by itself, because the change asked for this.
LeaveByItself(i) ==
  /\ ConfigurationAt(log[i], Len(log[i])).auto
  /\ LeaveJoint(i, 0)

JointConsensusEnds == \A i \in Server : WF_vars(IsMember(i) /\ LeaveByItself(i))

\* Replaces ApplyChange: the server now uses these members, and the outgoing ones. A leader forgets what it knows about
\* servers that were added or removed.
ApplyChangeOfHalves(i, k, members, outgoing) ==
  /\ MayHaveApplied(i, k)
  /\ IsChange(log[i][k])
  /\ LET before == ReplicasAt(log[i], k - 1)
         after == ReplicasAt(log[i], k)
         new == ((before \ after) \cup (after \ before)) \ {i}
         c == ConfigurationAt(log[i], k)
     IN /\ members = c.incoming
        /\ outgoing = c.outgoing
        /\ IF state[i] = "Leader" /\ new # {}
           THEN /\ matchIndex' = [matchIndex EXCEPT ![i] = [j \in Server |-> IF j \in new THEN 0 ELSE @[j]]]
                /\ nextIndex' = [nextIndex EXCEPT ![i] = [j \in Server |-> IF j \in new THEN 1 ELSE @[j]]]
           ELSE UNCHANGED <<matchIndex, nextIndex>>
  /\ UNCHANGED <<termVars, roleVars, candidateVars, reads, logVars, networkVars, durable>>

-----------------------------------------------------------------------------
\* Snapshots.

\* Replaces MembersAfter.
IncomingAt(l, n) == ConfigurationAt(l, n).incoming

\* Replaces SnapshotRequest: a snapshot that is taken during a joint consensus contains both halves.
SnapshotRequestOfHalves(i, j, last) ==
  LET m == PlainSnapshot(i, j, last)
      c == ConfigurationAt(log[i], last)
      more == [moutgoing |-> c.outgoing, mauto |-> c.auto]
  IN IF IsJoint(c)
     THEN [name \in DOMAIN m \cup DOMAIN more |-> IF name \in DOMAIN more THEN more[name] ELSE m[name]]
     ELSE m

\* Replaces KnowsReceiver.
KnowsReceiverInHalves(m) ==
  m.mdest \in m.mmembers \/ ("moutgoing" \in DOMAIN m /\ m.mdest \in m.moutgoing)

-----------------------------------------------------------------------------
\* For model checking.

ActJointly(i) ==
  \/ \E v \in Value : \E joins, leaves \in SUBSET Server : \E auto \in BOOLEAN : EnterJoint(i, v, joins, leaves, auto)
  \/ \E v \in Value : LeaveJoint(i, v)
  \/ LeaveByItself(i)
  \/ LeaderLeaves(i)
  \/ \E k \in 1..commitIndex[i] :
       LET c == ConfigurationAt(log[i], k) IN ApplyChangeOfHalves(i, k, c.incoming, c.outgoing)

JointNext ==
  \/ Next
  \/ \E i \in Server : ActJointly(i)

\* Replaces CommittedIsDurable: the entries are on the disks of a quorum, either before or after the last change.
CommittedIsDurableOnHalves ==
  LET n == Len(committed)
      k == LastChange(committed, n - 1)
      have == {i \in Server : n <= Len(durable[i].log) /\ durable[i].log[n] = committed[n]}
  IN \/ n = 0
     \/ QuorumIn(have, ConfigurationAt(committed, k))
     \/ QuorumIn(have, ConfigurationAt(committed, IF k = 0 THEN 0 ELSE k - 1))

=============================================================================
