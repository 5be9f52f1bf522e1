---------------------------------- MODULE Zab ----------------------------------
\* ZooKeeper's protocol, as far as the logs of its servers show it. The guarantees are those of
\* "Zab: High-performance broadcast for primary-backup systems" (Junqueira, Reed and Serafini, 2011)
\* and of "ZooKeeper Internals".
\*
\* A zxid has an epoch in its upper 32 bits, and a counter in the others. The
\* spec represents a history of transactions by its last zxid.
EXTENDS Integers, FiniteSets, TLC
CONSTANTS n1, n2, n3, Nil

VARIABLES
    role,       \* "down", "looking", "following" or "leading"
    phase,      \* "election", "discovery", "synchronization" or "broadcast"
    epoch,      \* the current epoch of a server, as its last election has shown it
    history,    \* the history of a server at that time
    vote,       \* the candidate for which a server votes, with its epoch and history
    crashed,    \* whether a server has crashed since its last election
    lostPower,  \* whether one of these crashes was a power failure
    cached,     \* the history that a killed server has read, perhaps only from the cache
    method,     \* how a follower synchronises: "diff", "snapshot" or "Truncating"
    offered,    \* the history that the leader has announced for this synchronisation
    received,   \* the history in the last snapshot that a follower has received
    led,        \* the history with which a server last began to lead, and took a snapshot
    accepted,   \* the last initial history for which a leader has counted the server
    proposed,   \* the last zxid of a leader in the phase "broadcast"
    delivered,  \* the last zxid that a server has committed since its election
    initial,    \* for each established epoch, the history with which it began
    committed   \* for each established epoch, its last committed zxid

election == <<epoch, history, vote, crashed, lostPower, cached>>
synchronization == <<method, offered, received, led, accepted>>
broadcast == <<proposed, delivered>>
epochs == <<initial, committed>>
vars == <<role, phase, election, synchronization, broadcast, epochs>>

Server == {n1, n2, n3}
Id == <<n1, n2, n3>>

EpochOf(zxid) == zxid \div 4294967296
CounterOf(zxid) == zxid % 4294967296
Established == DOMAIN initial

\* The last transaction of a history. A zxid with counter 0 is not a transaction.
Last(zxid) ==
    IF CounterOf(zxid) = 0 /\ EpochOf(zxid) \in Established THEN initial[EpochOf(zxid)] ELSE zxid

\* Whether the history `long` begins with the history `short`.
RECURSIVE Contains(_, _)
Contains(long, short) ==
    IF EpochOf(long) > EpochOf(Last(short))
    THEN Contains(initial[EpochOf(long)], short)
    ELSE EpochOf(long) = EpochOf(Last(short)) /\ long >= Last(short)

All(value) == [i \in Server |-> value]

Init ==
    /\ role = All("down") /\ phase = All("election")
    /\ epoch = All(0) /\ history = All(0) /\ vote = All(Nil) /\ crashed = All(FALSE)
    /\ lostPower = All(FALSE) /\ cached = All(0)
    /\ method = All(Nil) /\ offered = All(0) /\ accepted = All(0)
    /\ received = All(0) /\ led = All(0)
    /\ proposed = All(0) /\ delivered = All(0)
    /\ initial = (0 :> 0) /\ committed = (0 :> 0)

--------------------------------------------------------------------------------
\* Election

Look(i) ==
    /\ role' = [role EXCEPT ![i] = "looking"]
    /\ phase' = [phase EXCEPT ![i] = "election"]
    /\ vote' = [vote EXCEPT ![i] = Nil]
    /\ proposed' = [proposed EXCEPT ![i] = 0]
    /\ delivered' = [delivered EXCEPT ![i] = 0]
    /\ UNCHANGED <<epoch, history, crashed, lostPower, cached, synchronization, epochs>>

\* A follower adopts its leader's history before it acknowledges NEWLEADER.
HasAccepted(i, zxid) == Contains(zxid, accepted[i])

\* A follower adopts this history and the new epoch in one step.
FitsEpoch(i, e, zxid) == e > epoch[i] => Contains(zxid, offered[i])

\* A power failure can remove the transactions that a server has read after a kill.
MayHaveLostCache(i) == lostPower[i] /\ cached[i] # 0
LostCache(i, zxid) == MayHaveLostCache(i) /\ ~Contains(zxid, cached[i])

\* A crash can destroy a snapshot while the server writes the same file again.
MayHaveLostSnapshot(i) == crashed[i] /\ received[i] # 0
LostSnapshot(i, zxid) == MayHaveLostSnapshot(i) /\ ~Contains(zxid, received[i])

\* A server's first vote is for itself. It shows the disk of the server after a crash, and otherwise
\* its memory. The same promises hold in all cases, but each case has its own line, so that
\* different bugs have different signatures.
Stand(i, e, zxid) ==
    /\ e >= epoch[i]
    /\ EpochOf(zxid) \in Established
    /\ LostCache(i, zxid) => HasAccepted(i, zxid) /\ FitsEpoch(i, e, zxid)
    /\ LostSnapshot(i, zxid) => HasAccepted(i, zxid) /\ FitsEpoch(i, e, zxid)
    /\ crashed[i] => HasAccepted(i, zxid)
    /\ crashed[i] => FitsEpoch(i, e, zxid)
    /\ ~crashed[i] => HasAccepted(i, zxid) /\ FitsEpoch(i, e, zxid)
    /\ crashed' = [crashed EXCEPT ![i] = FALSE]
    /\ lostPower' = [lostPower EXCEPT ![i] = FALSE]
    /\ cached' = [cached EXCEPT ![i] = IF lostPower[i] THEN 0 ELSE IF crashed[i] THEN zxid ELSE @]
    /\ epoch' = [epoch EXCEPT ![i] = e]
    /\ history' = [history EXCEPT ![i] = zxid]
    /\ method' = [method EXCEPT ![i] = Nil]
    /\ offered' = [offered EXCEPT ![i] = 0]
    /\ UNCHANGED <<received, led, accepted>>

Vote(i, candidate, e, zxid) ==
    /\ role[i] = "looking"
    /\ IF vote[i] = Nil
       THEN Id[candidate] = i /\ Stand(i, e, zxid)
       ELSE /\ e > epoch[i] \/ (e = epoch[i] /\ zxid >= history[i])
            /\ UNCHANGED <<epoch, history, crashed, lostPower, cached, synchronization>>
    /\ vote' = [vote EXCEPT ![i] = [for |-> Id[candidate], epoch |-> e, history |-> zxid]]
    /\ UNCHANGED <<role, phase, broadcast, epochs>>

--------------------------------------------------------------------------------
\* Discovery and synchronisation

Before == [discovery |-> {"election"},
           synchronization |-> {"discovery", "synchronization"},
           broadcast |-> {"synchronization"}]

Enter(i, as, next) ==
    /\ role[i] \in {"looking", as}
    /\ phase[i] \in Before[next]
    /\ as = "leading" /\ next = "broadcast" => proposed[i] # 0
    /\ role' = [role EXCEPT ![i] = as]
    /\ phase' = [phase EXCEPT ![i] = next]
    /\ led' = [led EXCEPT ![i] = IF as = "leading" THEN history[i] ELSE @]
    /\ UNCHANGED <<election, method, offered, received, accepted, broadcast, epochs>>

\* A follower receives DIFF, SNAP or TRUNC. TRUNC may remove a transaction that was
\* committed while the message was on its way, and that the leader sends again.
Synchronize(i, how, zxid) ==
    /\ role[i] = "following" /\ phase[i] = "synchronization"
    /\ method' = [method EXCEPT ![i] = how]
    /\ offered' = [offered EXCEPT ![i] = zxid]
    /\ received' = [received EXCEPT ![i] = IF how = "snapshot" THEN Last(zxid) ELSE @]
    /\ UNCHANGED <<role, phase, election, led, accepted, broadcast, epochs>>

\* A majority has acknowledged NEWLEADER. This commits the leader's history.
Establish(i, supporters, zxid) ==
    LET e == EpochOf(zxid)
        start == Last(history[i])
        majority == {Id[number] : number \in supporters}
    IN  /\ role[i] = "leading" /\ phase[i] = "synchronization"
        /\ 2 * Cardinality(majority) > Cardinality(Server)
        /\ e \notin Established /\ e > epoch[i]
        /\ initial' = (e :> start) @@ initial
        /\ committed' = (e :> start) @@ committed
        /\ accepted' = [j \in Server |->
            IF j \in majority /\ start > accepted[j] THEN start ELSE accepted[j]]
        /\ proposed' = [proposed EXCEPT ![i] = zxid]
        /\ UNCHANGED <<role, phase, election, method, offered, received, led, delivered>>

--------------------------------------------------------------------------------
\* Broadcast

Propose(i, zxid) ==
    /\ role[i] = "leading" /\ zxid = proposed[i] + 1
    /\ proposed' = [proposed EXCEPT ![i] = zxid]
    /\ UNCHANGED <<role, phase, election, synchronization, delivered, epochs>>

\* A server commits transactions in order, without gaps.
Commit(i, zxid) ==
    /\ EpochOf(zxid) \in Established
    /\ role[i] = "leading" => zxid <= proposed[i]
    /\ delivered[i] \in {0, Last(zxid - 1)}
    /\ delivered' = [delivered EXCEPT ![i] = zxid]
    /\ committed' = [committed EXCEPT ![EpochOf(zxid)] = IF zxid > @ THEN zxid ELSE @]
    /\ UNCHANGED <<role, phase, election, synchronization, proposed, initial>>

--------------------------------------------------------------------------------
\* Faults

Crash(i, kept) ==
    /\ role' = [role EXCEPT ![i] = "down"]
    /\ phase' = [phase EXCEPT ![i] = "election"]
    /\ crashed' = [crashed EXCEPT ![i] = TRUE]
    /\ lostPower' = [lostPower EXCEPT ![i] = @ \/ ~kept]
    /\ UNCHANGED <<epoch, history, vote, cached, synchronization, broadcast, epochs>>

\* The snapshot of a former leader has a transaction that TRUNC has removed from its log.
HasNewerSnapshot(i) == method[i] = "Truncating" /\ led[i] > offered[i]

\* A correct server never logs these errors. Each transaction has a digest of the leader's data,
\* which a follower compares with its own data. The conditions before FALSE only give known bugs
\* their own signatures.
DigestMismatch(i) ==
    /\ ~MayHaveLostCache(i) /\ ~MayHaveLostSnapshot(i) /\ ~HasNewerSnapshot(i)
    /\ FALSE /\ UNCHANGED vars
LogHasGap(i) == ~MayHaveLostCache(i) /\ ~MayHaveLostSnapshot(i) /\ FALSE /\ UNCHANGED vars
CriticalThreadDies(i) == FALSE /\ UNCHANGED vars
NullPointer(i) == FALSE /\ UNCHANGED vars

\* Replaces CriticalThreadDies in Disk.cfg. A thread exits deliberately if its disk fails.
ThreadMayDie(i) == UNCHANGED vars

Next ==
    \E i \in Server :
        \/ Look(i)
        \/ \E kept \in BOOLEAN : Crash(i, kept)
        \/ \E as \in {"following", "leading"}, next \in DOMAIN Before : Enter(i, as, next)
        \/ \E zxid \in Nat :
            \/ \E candidate \in DOMAIN Id, e \in Nat : Vote(i, candidate, e, zxid)
            \/ \E how \in {"diff", "snapshot", "Truncating"} : Synchronize(i, how, zxid)
            \/ \E supporters \in SUBSET DOMAIN Id : Establish(i, supporters, zxid)
            \/ Propose(i, zxid) \/ Commit(i, zxid)

--------------------------------------------------------------------------------
\* Each epoch begins with all transactions that earlier epochs have committed.
LeadersHaveCommittedTransactions ==
    \A early, late \in Established : early < late => Contains(initial[late], committed[early])

\* A server with the current epoch e has the history with which e began.
EpochsMatchHistories ==
    \A i \in Server : epoch[i] \in Established => Contains(history[i], initial[epoch[i]])

AfterHealing ==
    /\ \A i \in Server : phase[i] = "broadcast"
    /\ Cardinality({i \in Server : role[i] = "leading"}) = 1

\* A server waits for up to a minute before it repeats its vote.
StableRounds == 15
================================================================================
