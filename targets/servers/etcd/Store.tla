--------------------------------- MODULE Store ---------------------------------
\* etcd's API, as its page "KV API guarantees" describes it. All operations except watches are
\* linearizable, and each change gets the next revision.
EXTENDS Integers, Sequences, FiniteSets, TLC
CONSTANT Nil
VARIABLES
    history,    \* history[r] is the store at the revision r
    compacted,  \* the oldest revision that clients can read
    hasLease,   \* whether the lease exists
    leased,     \* the keys that belong to the lease
    watches,    \* for each watch, the revision up to which it has reported all changes
    result

state == <<history, compacted, hasLease, leased, watches>>

Keys == {"key1", "key2"}
Missing == [value |-> Nil, modified |-> 0, version |-> 0]

Current == Len(history)
Exists(key) == history[Current][key].version > 0

Init ==
    /\ history = <<[key \in Keys |-> Missing]>>
    /\ compacted = 0
    /\ hasLease = FALSE
    /\ leased = {}
    /\ watches = <<>>
    /\ result = Nil

\* Gives some keys a value in one new revision. The value Nil deletes the keys.
Change(keys, value) ==
    LET old == history[Current]
        New(key) ==
            IF value = Nil THEN Missing
            ELSE [value |-> value, modified |-> Current + 1, version |-> old[key].version + 1]
    IN  history' = Append(history, [key \in Keys |-> IF key \in keys THEN New(key) ELSE old[key]])

\* Changes some keys, which then have no lease.
Write(keys, value) ==
    /\ Change(keys, value)
    /\ leased' = leased \ keys
    /\ UNCHANGED <<compacted, hasLease, watches>>

--------------------------------------------------------------------------------
\* Keys and transactions

Entries(store) ==
    LET Entry(key) ==
            [key |-> key, value |-> store[key].value,
             modified |-> store[key].modified, version |-> store[key].version]
    IN  SelectSeq(<<Entry("key1"), Entry("key2")>>, LAMBDA entry : entry.version > 0)

GetAt(revision) ==
    /\ revision \in compacted..Current
    /\ result' = [revision |-> Current, entries |-> Entries(history[revision])]
    /\ UNCHANGED state

Get == GetAt(Current)

Put(key, value) == result' = [revision |-> Current + 1] /\ Write({key}, value)

PutBoth(value) == result' = [revision |-> Current + 1] /\ Write(Keys, value)

Delete(key) ==
    IF Exists(key)
    THEN result' = [revision |-> Current + 1, deleted |-> 1] /\ Write({key}, Nil)
    ELSE result' = [revision |-> Current, deleted |-> 0] /\ UNCHANGED state

PutIfRevision(key, revision, value) ==
    IF history[Current][key].modified = revision
    THEN result' = [revision |-> Current + 1, succeeded |-> TRUE] /\ Write({key}, value)
    ELSE result' = [revision |-> Current, succeeded |-> FALSE] /\ UNCHANGED state

Compact(revision) ==
    /\ revision \in (compacted + 1)..Current
    /\ compacted' = revision
    /\ UNCHANGED <<history, hasLease, leased, watches>>

--------------------------------------------------------------------------------
\* Leases. The revision 0 stands for the error "lease not found".

Grant ==
    /\ result' = ~hasLease
    /\ hasLease' = TRUE
    /\ UNCHANGED <<history, compacted, leased, watches>>

PutWithLease(key, value) ==
    IF hasLease
    THEN /\ result' = [revision |-> Current + 1]
         /\ Change({key}, value)
         /\ leased' = leased \cup {key}
         /\ UNCHANGED <<compacted, hasLease, watches>>
    ELSE result' = [revision |-> 0] /\ UNCHANGED state

Revoke ==
    /\ IF leased = {} THEN UNCHANGED history ELSE Change(leased, Nil)
    /\ result' = [revision |-> IF hasLease THEN Len(history') ELSE 0]
    /\ hasLease' = FALSE
    /\ leased' = {}
    /\ UNCHANGED <<compacted, watches>>

--------------------------------------------------------------------------------
\* Watches. A member may be behind, so a watch may be late.

\* The changes of some keys after the revision low, up to the revision high.
Changes(keys, low, high) ==
    LET all == {[revision |-> r, key |-> key, value |-> history[r][key].value] :
                    r \in {r \in 2..high : r > low}, key \in keys}
    IN  {e \in all : history[e.revision][e.key] # history[e.revision - 1][e.key]}

Advance(call, revision) ==
    /\ watches' = (call :> revision) @@ watches
    /\ UNCHANGED <<history, compacted, hasLease, leased>>

\* The events are ordered, unique, reliable, atomic and resumable. The first conditions follow from
\* the later ones, and only give different bugs different signatures.
ReportEvents(call, keys, seen, events) ==
    LET last == events[Len(events)].revision
        reported == {events[k] : k \in DOMAIN events}
        missed == Changes(keys, seen, IF last < Current THEN last ELSE Current) \ reported
    IN  /\ \A event \in reported : event.revision > seen
        /\ \A event \in missed : event.revision <= compacted => seen + 1 >= compacted
        /\ \A event \in missed : event.revision > compacted
        /\ missed = {}
        /\ last <= Current
        /\ reported = Changes(keys, seen, last)
        /\ Len(events) = Cardinality(reported)
        /\ \A k \in 2..Len(events) : events[k - 1].revision <= events[k].revision
        /\ Advance(call, last)

\* A progress notification says that all events up to its revision were delivered.
ReportProgress(call, keys, seen, revision) ==
    /\ revision <= Current
    /\ Changes(keys, seen, revision) = {}
    /\ Advance(call, IF revision > seen THEN revision ELSE seen)

\* A compaction can cancel a watch. No later change belongs to such a watch.
Cancel(call) == Advance(call, 1000000)

Report(call, keys, seen) ==
    IF result'.events # <<>> THEN ReportEvents(call, keys, seen, result'.events)
    ELSE IF result'.compacted > 0 THEN result'.compacted <= compacted /\ Cancel(call)
    ELSE IF result'.created THEN result'.revision <= Current /\ Advance(call, seen)
    ELSE ReportProgress(call, keys, seen, result'.revision)

Seen(call, otherwise) == IF call \in DOMAIN watches THEN watches[call] ELSE otherwise

\* Once faults stop, each open watch gets all its events.
HasReported(keys, seen) == Changes(keys, seen, Current) = {} /\ UNCHANGED state

\* Watches a key. The first reply has the revision after which the watch starts.
Watch == UNCHANGED state
WatchItem(call, key) == Report(call, {key}, Seen(call, result'.revision))
WatchDone(call, key) == HasReported({key}, Seen(call, Current))

\* Watches all keys from a revision on, which may be in the future.
WatchFrom == UNCHANGED state
WatchFromItem(call, start) ==
    /\ \A k \in DOMAIN result'.events : result'.events[k].revision >= start
    /\ Report(call, Keys, Seen(call, start - 1))
WatchFromDone(call, start) == HasReported(Keys, Seen(call, start - 1))

--------------------------------------------------------------------------------
\* These conditions hold before a call takes effect. They only shorten the search.
GetLater == Current <= result'.revision /\ UNCHANGED state
PutLater == Current < result'.revision /\ UNCHANGED state
GetAtLater == GetLater
PutBothLater == PutLater
DeleteLater == GetLater
PutIfRevisionLater == GetLater
================================================================================
