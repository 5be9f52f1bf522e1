-------------------------------- MODULE Members --------------------------------
\* etcd's members, as their logs and their replies to status requests show them.
EXTENDS Integers, FiniteSets, TLC
CONSTANT Node
VARIABLES
    role,       \* the role of each member in Raft, or "down"
    term,       \* the term of each member in Raft
    leaders,    \* the member that has won each term
    snapshot,   \* each member's last snapshot index since it started, or 0
    received,   \* whether each member has received a snapshot since its start
    revision,   \* the revision of each member since its start, or 0
    stores,     \* the entries at each revision that a member has shown
    removed     \* the members that know about their removal

election == <<role, term, leaders>>
snapshots == <<snapshot, received>>
data == <<revision, stores>>

Init ==
    /\ role = [i \in Node |-> "follower"]
    /\ term = [i \in Node |-> 0]
    /\ leaders = <<>>
    /\ snapshot = [i \in Node |-> 0]
    /\ received = [i \in Node |-> FALSE]
    /\ revision = [i \in Node |-> 0]
    /\ stores = <<>>
    /\ removed = {}

--------------------------------------------------------------------------------
\* Elections, from the log

Become(i, new, t) ==
    /\ role' = [role EXCEPT ![i] = new]
    /\ term' = [term EXCEPT ![i] = t]
    /\ UNCHANGED <<snapshots, data, removed>>

BecomeFollower(i, t) == t >= term[i] /\ Become(i, "follower", t) /\ UNCHANGED leaders

BecomeCandidate(i, t) == t > term[i] /\ Become(i, "candidate", t) /\ UNCHANGED leaders

\* A term has at most one leader. A single member can win a term again if it has not saved the term.
BecomeLeader(i, t) ==
    /\ role[i] = "candidate" /\ t = term[i]
    /\ t \in DOMAIN leaders => leaders[t] = i
    /\ leaders' = (t :> i) @@ leaders
    /\ Become(i, "leader", t)

Removed(i) == removed' = removed \cup {i} /\ UNCHANGED <<election, snapshots, data>>

\* A crash can lose a term that the member has not used in a message yet.
Crash(i) ==
    /\ role' = [role EXCEPT ![i] = "down"]
    /\ term' = [term EXCEPT ![i] = 0]
    /\ snapshot' = [snapshot EXCEPT ![i] = 0]
    /\ received' = [received EXCEPT ![i] = FALSE]
    /\ revision' = [revision EXCEPT ![i] = 0]
    /\ UNCHANGED <<leaders, stores, removed>>

--------------------------------------------------------------------------------
\* Snapshots, from the log

SaveSnapshot(i, index) ==
    /\ snapshot' = [snapshot EXCEPT ![i] = index]
    /\ UNCHANGED <<election, received, data, removed>>

\* A follower replaces its data only with newer data, which the leader of a term has written.
ReceiveSnapshot(i, index, t) ==
    /\ role[i] = "follower" /\ t <= term[i]
    /\ index > snapshot[i]
    /\ t \in DOMAIN leaders
    /\ snapshot' = [snapshot EXCEPT ![i] = index]
    /\ received' = [received EXCEPT ![i] = TRUE]
    /\ UNCHANGED <<election, data, removed>>

--------------------------------------------------------------------------------
\* Data, from status requests

FitsRevision(result) == result.revision \in DOMAIN stores => result.entries = stores[result.revision]

HasLaterEntries(result) == \E r \in DOMAIN stores : r > result.revision /\ stores[r] = result.entries

\* A revision has the same entries on all members, and forever. A member that has only lost its
\* revision, but not its entries, gets its own signature.
Data(i, result) ==
    /\ result.revision >= revision[i]
    /\ HasLaterEntries(result) => FitsRevision(result)
    /\ FitsRevision(result)
    /\ revision' = [revision EXCEPT ![i] = result.revision]
    /\ stores' = (result.revision :> result.entries) @@ stores
    /\ UNCHANGED <<election, snapshots, removed>>

Next == \E i \in Node : Crash(i)

\* The members that start later as learners. Learner.cfg replaces this set.
Learners == {}

\* The learners that have never led. A promoted learner can win an election.
Passive == Learners \ {leaders[t] : t \in DOMAIN leaders}

\* The members that must work again. etcd documents a removal from a cluster of two members as
\* unsafe: the last member may wait for the other member forever.
Working == IF Cardinality(removed \ Learners) < 2 THEN Node \ (removed \cup Passive) ELSE {}

\* The learners that have joined, and serve their data.
Learning == {i \in Learners \ removed : revision[i] > 0}

\* The members elect a leader, and reach the highest revision that any member has shown.
AfterHealing ==
    /\ Working # {} => \E i \in Working : role[i] = "leader"
    /\ \A i, j \in Working : revision[i] = revision[j]
    /\ \A i \in Working, j \in Learning : revision[i] = revision[j]
    /\ \A i \in Working : \A shown \in DOMAIN stores : revision[i] >= shown

\* A quorum works without one member, unless a member was removed.
Tolerated == IF removed = {} THEN {{}} \cup {{i} : i \in Node} ELSE IF Working = {} THEN {} ELSE {{}}
ServingNodes == Working

StableRounds == 5
================================================================================
