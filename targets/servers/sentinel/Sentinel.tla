------------------------------ MODULE Sentinel ------------------------------
(***************************************************************************)
(* The failover protocol of Redis Sentinel 7.0, as far as the log of the   *)
(* sentinels shows it. Sentinels watch a master. If enough of them         *)
(* consider it down, one of them asks the others for their votes. The      *)
(* elected leader makes a replica the new master, and the other sentinels  *)
(* adopt this configuration.                                               *)
(*                                                                         *)
(* Each mapped line of a log is a step of the action with the same name in *)
(* log.toml. A sentinel writes the line before it sends messages about it. *)
(* The spec therefore needs no network: a sentinel can only learn what     *)
(* other logs already contain.                                             *)
(*                                                                         *)
(* An address is a string such as "127.0.0.1 6379".                        *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS
  Node,       \* The sentinels.
  Quorum,     \* The number of sentinels that must consider the master down.
  KnownBugs,  \* The names of known bugs that the spec ignores. README.md describes them.
  Address     \* The addresses of the Redis servers, for model checking only.

VARIABLES
  epoch,      \* For each sentinel: the newest epoch that it knows. After a restart, it may know a newer one.
  newest,     \* The newest epoch of all sentinels.
  votes,      \* Every vote ever cast.
  failover,   \* For each sentinel: the failover that it tries or leads.
  leaders,    \* All leaders that were ever elected, with their epochs.
  sdown,      \* The sentinels that consider their master down (subjectively down).
  odown,      \* The sentinels that know that enough others agree (objectively down).
  reports,    \* Pairs of a sentinel and an address that it considered down.
  master,     \* For each sentinel: the address of the master that it watches.
  version,    \* For each sentinel: the epoch of its configuration. It may have a newer one with the same master.
  saved,      \* For each sentinel: the epoch of a configuration that is certainly on its disk.
  configs     \* All configurations: the epoch of a leader and the address of the master that it chose.

downVars == <<sdown, odown, reports>>
configVars == <<master, version, saved, configs>>
vars == <<epoch, newest, votes, failover, leaders, downVars, configVars>>

Max(a, b) == IF a > b THEN a ELSE b
Min(a, b) == IF a < b THEN a ELSE b

\* The votes that a leader needs.
Needed == Max(Quorum, Cardinality(Node) \div 2 + 1)

NoFailover == [phase |-> "None", epoch |-> 0, support |-> {}, replica |-> ""]

-----------------------------------------------------------------------------
\* Watching the master.

SubjectivelyDown(i, m) ==
  /\ m = master[i]
  /\ i \notin sdown
  /\ sdown' = sdown \cup {i}
  /\ reports' = reports \cup {<<i, m>>}
  /\ UNCHANGED <<epoch, newest, votes, failover, leaders, odown, configVars>>

SubjectivelyUp(i) ==
  /\ i \in sdown
  /\ sdown' = sdown \ {i}
  /\ UNCHANGED <<epoch, newest, votes, failover, leaders, odown, reports, configVars>>

\* Answers can be late, so the other sentinels may have changed their mind.
ObjectivelyDown(i, m, count) ==
  /\ m = master[i]
  /\ i \in sdown \ odown
  /\ count >= Quorum
  /\ "StaleReports" \in KnownBugs \/ Cardinality({r \in reports : r[2] = m}) >= count
  /\ odown' = odown \cup {i}
  /\ UNCHANGED <<epoch, newest, votes, failover, leaders, sdown, reports, configVars>>

ObjectivelyUp(i) ==
  /\ i \in odown
  /\ odown' = odown \ {i}
  /\ UNCHANGED <<epoch, newest, votes, failover, leaders, sdown, reports, configVars>>

-----------------------------------------------------------------------------
\* Elections.

\* A sentinel starts the next epoch, or learns an epoch from another sentinel.
NewEpoch(i, e) ==
  /\ e > epoch[i]
  /\ e <= newest + 1
  /\ epoch' = [epoch EXCEPT ![i] = e]
  /\ newest' = Max(newest, e)
  /\ UNCHANGED <<votes, failover, leaders, downVars, configVars>>

HasVotedSince(i, e) == \E v \in votes : v.voter = i /\ v.epoch >= e

\* Whether sentinel i has a vote in epoch e.
MayVote(i, e) == "UnsavedVotes" \in KnownBugs \/ ~HasVotedSince(i, e)

TryFailover(i) ==
  /\ i \in odown
  /\ failover[i].phase = "None"
  /\ MayVote(i, epoch[i])
  /\ failover' = [failover EXCEPT ![i] = [NoFailover EXCEPT !.phase = "Candidate", !.epoch = epoch[i]]]
  /\ UNCHANGED <<epoch, newest, votes, leaders, downVars, configVars>>

\* Sentinel i votes for sentinel j. A candidate votes for itself before it asks the others. If it learns a newer epoch
\* later, it asks for votes in this epoch.
Vote(i, j, e) ==
  /\ e >= epoch[i]
  /\ e <= newest
  /\ MayVote(i, e)
  /\ IF i = j
     THEN failover[i].phase = "Candidate" /\ failover[i].epoch = e
     ELSE \E v \in votes : v.voter = j /\ v.leader = j /\ v.epoch <= e
  /\ votes' = votes \cup {[voter |-> i, epoch |-> e, leader |-> j]}
  /\ epoch' = [epoch EXCEPT ![i] = e]
  /\ failover' = IF i = j THEN [failover EXCEPT ![i].support = {i}] ELSE failover
  /\ UNCHANGED <<newest, leaders, downVars, configVars>>

\* Sentinel i learns that sentinel j voted for sentinel k. Only votes in the epoch of the failover count.
LearnVote(i, j, k, e) ==
  LET own == failover[i].epoch
      counts == i = k /\ (e = own \/ ("MixedEpochs" \in KnownBugs /\ e > own))
  IN /\ [voter |-> j, epoch |-> e, leader |-> k] \in votes
     /\ failover' = IF counts THEN [failover EXCEPT ![i].support = @ \cup {j}] ELSE failover
     /\ UNCHANGED <<epoch, newest, votes, leaders, downVars, configVars>>

BecomeLeader(i) ==
  /\ failover[i].phase = "Candidate"
  /\ Cardinality(failover[i].support) >= Needed
  /\ failover' = [failover EXCEPT ![i].phase = "Leader"]
  /\ leaders' = leaders \cup {[epoch |-> failover[i].epoch, leader |-> i]}
  /\ UNCHANGED <<epoch, newest, votes, downVars, configVars>>

\* The candidate is not elected in time, or the leader finds no replica that it can promote.
AbortFailover(i) ==
  /\ failover[i].phase \in {"Candidate", "Leader"}
  /\ failover' = [failover EXCEPT ![i] = NoFailover]
  /\ UNCHANGED <<epoch, newest, votes, leaders, downVars, configVars>>

-----------------------------------------------------------------------------
\* Configurations.

SelectReplica(i, r) ==
  /\ failover[i].phase = "Leader"
  /\ failover[i].replica = ""
  /\ r # master[i]
  /\ failover' = [failover EXCEPT ![i].replica = r]
  /\ UNCHANGED <<epoch, newest, votes, leaders, downVars, configVars>>

Proposal(i) == [epoch |-> failover[i].epoch, master |-> failover[i].replica]

\* The replica has become a master. This is a new configuration, which is on disk before the others learn it. Reports
\* from an earlier time when the replica was the master do not count any more.
PromoteReplica(i, r) ==
  /\ failover[i].phase = "Leader"
  /\ failover[i].replica = r
  /\ failover[i].epoch > version[i]
  /\ failover' = [failover EXCEPT ![i].phase = "Promoted"]
  /\ configs' = configs \cup {Proposal(i)}
  /\ version' = [version EXCEPT ![i] = failover[i].epoch]
  /\ saved' = [saved EXCEPT ![i] = failover[i].epoch]
  /\ reports' = {p \in reports : p[2] # r \/ (p[1] \in sdown /\ master[p[1]] = r)}
  /\ UNCHANGED <<epoch, newest, votes, leaders, sdown, odown, master>>

\* The epoch of the oldest configuration in a set.
Oldest(set) == CHOOSE e \in {c.epoch : c \in set} : \A c \in set : e <= c.epoch

\* A leader ends its failover, or a sentinel adopts a configuration with a higher epoch. It forgets its failover and the
\* state of the old master. The new configuration is on disk a little later.
SwitchMaster(i, from, to) ==
  LET newer == {c \in configs : c.master = to /\ c.epoch > version[i]}
  IN /\ from = master[i]
     /\ IF failover[i].phase = "Promoted" /\ failover[i].replica = to
        THEN UNCHANGED <<version, saved>>
        ELSE /\ newer # {}
             /\ version' = [version EXCEPT ![i] = Oldest(newer)]
             /\ saved' = [saved EXCEPT ![i] = version[i]]
     /\ master' = [master EXCEPT ![i] = to]
     /\ failover' = [failover EXCEPT ![i] = NoFailover]
     /\ sdown' = sdown \ {i}
     /\ odown' = odown \ {i}
     /\ UNCHANGED <<epoch, newest, votes, leaders, reports, configs>>

-----------------------------------------------------------------------------
\* Starts and restarts.

\* The configurations that can be on the disk of sentinel i. A crash can happen after a leader writes its configuration
\* and before it logs the promotion.
OnDisk(i) ==
  {c \in configs : c.epoch >= saved[i] \/ "UnsavedVotes" \in KnownBugs}
    \cup IF failover[i].phase = "Leader" THEN {Proposal(i)} ELSE {}

\* The lowest epoch that sentinel i can have after a restart. An epoch is on disk if the sentinel has voted in it. The
\* epoch before is on disk, too.
EpochOnDisk(i) ==
  IF "UnsavedVotes" \in KnownBugs \/ epoch[i] = 0 THEN 0
  ELSE IF HasVotedSince(i, epoch[i]) THEN epoch[i]
  ELSE epoch[i] - 1

\* A sentinel starts and watches master m.
Start(i, m) ==
  LET known == IF configs = {} THEN {[epoch |-> 0, master |-> m]} ELSE OnDisk(i)
      disk == {c \in known : c.master = m}
  IN /\ disk # {}
     /\ epoch' = [epoch EXCEPT ![i] = EpochOnDisk(i)]
     /\ version' = [version EXCEPT ![i] = Oldest(disk)]
     /\ saved' = [saved EXCEPT ![i] = Oldest(disk)]
     /\ configs' = configs \cup {c \in disk : c.epoch = Oldest(disk)}
     /\ master' = [master EXCEPT ![i] = m]
     /\ failover' = [failover EXCEPT ![i] = NoFailover]
     /\ sdown' = sdown \ {i}
     /\ odown' = odown \ {i}
     /\ UNCHANGED <<newest, votes, leaders, reports>>

-----------------------------------------------------------------------------
\* The complete system.

Init ==
  /\ epoch = [i \in Node |-> 0]
  /\ newest = 0
  /\ votes = {}
  /\ failover = [i \in Node |-> NoFailover]
  /\ leaders = {}
  /\ sdown = {}
  /\ odown = {}
  /\ reports = {}
  /\ master = [i \in Node |-> ""]
  /\ version = [i \in Node |-> 0]
  /\ saved = [i \in Node |-> 0]
  /\ configs = {}

Next ==
  \E i \in Node :
    \/ SubjectivelyUp(i)
    \/ ObjectivelyUp(i)
    \/ \E e \in 1..newest + 1 : NewEpoch(i, e)
    \/ TryFailover(i)
    \/ \E j \in Node, e \in 1..newest : Vote(i, j, e)
    \/ \E v \in {v \in votes : v.leader = i} : LearnVote(i, v.voter, i, v.epoch)
    \/ BecomeLeader(i)
    \/ AbortFailover(i)
    \/ \E m \in Address :
         \/ Start(i, m)
         \/ SubjectivelyDown(i, m)
         \/ \E count \in 1..Cardinality(Node) : ObjectivelyDown(i, m, count)
         \/ SelectReplica(i, m)
         \/ PromoteReplica(i, m)
         \/ SwitchMaster(i, master[i], m)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Invariants. The known bugs violate some of them.

Unless(bugs, condition) == bugs \cap KnownBugs # {} \/ condition

\* A sentinel has one vote in an epoch, even if it restarts.
OneVotePerEpoch ==
  Unless({"UnsavedVotes"}, \A v, w \in votes : v.voter = w.voter /\ v.epoch = w.epoch => v = w)

\* A sentinel never forgets an epoch in which it voted.
EpochsCoverVotes ==
  Unless({"UnsavedVotes"}, \A v \in votes : v.epoch <= epoch[v.voter])

\* Each leader has the votes of a majority and of the quorum.
LeadersHaveVotes ==
  Unless({"MixedEpochs"},
         \A l \in leaders : Cardinality({v \in votes : v.epoch = l.epoch /\ v.leader = l.leader}) >= Needed)

OneLeaderPerEpoch ==
  Unless({"MixedEpochs", "UnsavedVotes"}, \A l, m \in leaders : l.epoch = m.epoch => l = m)

\* Configurations of the same epoch have the same master. Otherwise sentinels could disagree forever, because they only
\* adopt configurations with a higher epoch.
OneMasterPerEpoch ==
  Unless({"MixedEpochs", "UnsavedVotes"}, \A c, d \in configs : c.epoch = d.epoch => c = d)

-----------------------------------------------------------------------------
\* The coverage view: the state of each sentinel, with epochs relative to the newest one and without addresses.

View ==
  [i \in Node |->
     <<Min(newest - epoch[i], 2),
       HasVotedSince(i, newest),
       failover[i].phase,
       Min(newest - failover[i].epoch, 2),
       Cardinality(failover[i].support),
       i \in sdown,
       i \in odown,
       Min(Cardinality({c \in configs : c.epoch > version[i]}), 2)>>]

=============================================================================
