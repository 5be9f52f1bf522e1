----------------------------- MODULE RevisionStore -----------------------------
\* An etcd-like key-value store in which every change increments the revision. Clients
\* can read old revisions until they are compacted, and can watch a key.
EXTENDS Integers, Sequences, TLC
CONSTANT Nil
VARIABLES
    first,      \* the revision of the empty store
    changes,    \* changes[i] has the revision first + i; a deletion has the value Nil
    compacted,  \* the oldest revision that clients can read
    watches,    \* the last revision seen by each watch
    result

state == <<first, changes, compacted, watches>>

ResultFields == {"revision", "value", "modified", "deleted", "succeeded"}

\* The revisions that the empty store may have.
FirstRevisions == 0..200

Current == first + Len(changes)
Change(revision) == changes[revision - first]

\* The revisions from low to high that changed a key.
Revisions(key, low, high) ==
    {first + i : i \in {i \in DOMAIN changes : changes[i].key = key /\ first + i \in low..high}}

\* The value of a key at a revision, and the revision that wrote the value.
Entry(key, revision) ==
    LET all == Revisions(key, first, revision)
        last == CHOOSE one \in all : \A other \in all : other <= one
    IN  IF all = {} \/ Change(last).value = Nil
        THEN [value |-> Nil, modified |-> 0]
        ELSE [value |-> Change(last).value, modified |-> last]

Store(key, value) ==
    /\ changes' = Append(changes, [key |-> key, value |-> value])
    /\ UNCHANGED <<first, compacted, watches>>

StoreIf(condition, key, value) ==
    IF condition
    THEN result' = [revision |-> Current + 1, succeeded |-> TRUE] /\ Store(key, value)
    ELSE result' = [revision |-> Current, succeeded |-> FALSE] /\ UNCHANGED state

Init ==
    /\ first \in FirstRevisions
    /\ changes = <<>> /\ compacted = -1 /\ watches = <<>> /\ result = Nil

--------------------------------------------------------------------------------
GetAt(key, revision) ==
    /\ revision \in compacted..Current
    /\ result' = [revision |-> Current,
                  value |-> Entry(key, revision).value,
                  modified |-> Entry(key, revision).modified]
    /\ UNCHANGED state

Get(key) == GetAt(key, Current)

Put(key, value) == result' = [revision |-> Current + 1] /\ Store(key, value)

Delete(key) ==
    IF Entry(key, Current).value = Nil
    THEN result' = [revision |-> Current, deleted |-> 0] /\ UNCHANGED state
    ELSE result' = [revision |-> Current + 1, deleted |-> 1] /\ Store(key, Nil)

CompareAndSet(key, expected, value) ==
    StoreIf(Entry(key, Current).value = expected, key, value)

PutIfRevision(key, revision, value) ==
    StoreIf(Entry(key, Current).modified = revision, key, value)

Compact(revision) ==
    /\ revision \in (compacted + 1)..Current
    /\ compacted' = revision
    /\ UNCHANGED <<first, changes, watches>>

--------------------------------------------------------------------------------
\* Reports the first change to a key after a revision.
Report(call, key, seen) ==
    /\ result'.revision \in Revisions(key, seen + 1, Current)
    /\ Revisions(key, seen + 1, result'.revision - 1) = {}
    /\ result'.value = Change(result'.revision).value
    /\ watches' = (call :> result'.revision) @@ watches
    /\ UNCHANGED <<first, changes, compacted>>

\* A stream is complete if its key has not changed since revision `seen`.
HasReported(key, seen) == Revisions(key, seen + 1, Current) = {} /\ UNCHANGED state

Seen(call, otherwise) == IF call \in DOMAIN watches THEN watches[call] ELSE otherwise

\* Watches for changes after the returned revision. The node may be lagging.
Watch(call) ==
    /\ result'.revision <= Current
    /\ watches' = (call :> result'.revision) @@ watches
    /\ UNCHANGED <<first, changes, compacted>>

\* Without a result, the watch may start with any change.
WatchUnknown == UNCHANGED state
WatchItem(call, key) == Report(call, key, Seen(call, result'.revision - 1))
WatchDone(call, key) == HasReported(key, Seen(call, Current))

\* Watches for changes starting at a given revision.
WatchFrom == UNCHANGED state
WatchFromItem(call, key, revision) == Report(call, key, Seen(call, revision - 1))

\* A watch from a compacted revision may end without an item.
WatchFromDone(call, key, revision) ==
    IF revision <= compacted THEN UNCHANGED state ELSE HasReported(key, Seen(call, revision - 1))

--------------------------------------------------------------------------------
\* These conditions hold before a call takes effect. They only prune the search.
GetLater == Current <= result'.revision /\ UNCHANGED state
PutLater == Current < result'.revision /\ UNCHANGED state
GetAtLater == GetLater
DeleteLater == GetLater
CompareAndSetLater == GetLater
PutIfRevisionLater == GetLater
================================================================================
