----------------------------- MODULE ExtendedStore -----------------------------
\* The extra operations in extended.toml.
EXTENDS Store

Latest == history[Current]
Existing == {key \in Keys : Exists(key)}
Max(numbers) == CHOOSE one \in numbers : \A other \in numbers : other <= one

DeleteKeys(keys) == IF keys = {} THEN UNCHANGED state ELSE Write(keys, Nil)

--------------------------------------------------------------------------------
\* The short lease. Its entries have the `expires` field, which the next write removes.

Expiring == {key \in Keys : "expires" \in DOMAIN Latest[key]}

PutWithShortLease(key, value) ==
    LET entry == [value |-> value, modified |-> Current + 1,
                  version |-> Latest[key].version + 1, expires |-> TRUE]
    IN  /\ result' = [revision |-> Current + 1]
        /\ history' = Append(history, [Latest EXCEPT ![key] = entry])
        /\ leased' = leased \ {key}
        /\ UNCHANGED <<compacted, hasLease, watches>>

Expire == DeleteKeys(Expiring)

--------------------------------------------------------------------------------
\* Reads

GetNewest ==
    /\ result' = [revision |-> Current, count |-> Cardinality(Existing), more |-> Existing = Keys,
                  modified |-> Max({Latest[key].modified : key \in Keys})]
    /\ UNCHANGED state

Created(key) ==
    IF Exists(key) THEN 1 + Max({r \in 1..Current : history[r][key].version = 0}) ELSE 0

Lease(key) == IF key \in leased THEN 1 ELSE IF key \in Expiring THEN 2 ELSE 0

GetMetadata(key) ==
    /\ result' = [revision |-> Current, created |-> Created(key), lease |-> Lease(key)]
    /\ UNCHANGED state

\* Reads on a member that may be behind, and may not know about a compaction.
GetLocalAt(revision) ==
    /\ result'.revision \in revision..Current
    /\ result'.entries = Entries(history[revision])
    /\ UNCHANGED state

--------------------------------------------------------------------------------
\* Writes and transactions

Swap(key, value) ==
    /\ result' = [revision |-> Current + 1, previous |-> Latest[key].value]
    /\ Write({key}, value)

DeleteAll ==
    /\ DeleteKeys(Existing)
    /\ result' = [revision |-> Len(history'), entries |-> Entries(Latest)]

Toggle(key, value) ==
    /\ Write({key}, IF Exists(key) THEN Nil ELSE value)
    /\ result' = [revision |-> Current + 1, entries |-> Entries(history'[Current + 1])]

PutAndGetAt(key, value, revision) ==
    /\ revision \in compacted..Current
    /\ result' = [revision |-> Current + 1, entries |-> Entries(history[revision])]
    /\ Write({key}, value)

--------------------------------------------------------------------------------
\* An event has the previous value of its key, unless that revision is compacted.

WatchWithPrevious == UNCHANGED state

WatchWithPreviousItem ==
    LET before == result'.revision - 1
        isCompacted == before < compacted /\ result'.previous = Nil
    IN  /\ result'.revision \in 2..Current
        /\ ~isCompacted => result'.previous = history[before][result'.key].value
        /\ UNCHANGED state

--------------------------------------------------------------------------------
\* These conditions hold before a call takes effect. They only shorten the search.
GetNewestLater == GetLater
GetMetadataLater == GetLater
DeleteAllLater == GetLater
SwapLater == PutLater
ToggleLater == PutLater
PutAndGetAtLater == PutLater
PutWithShortLeaseLater == PutLater
================================================================================
