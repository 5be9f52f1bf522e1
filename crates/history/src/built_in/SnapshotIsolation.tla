--------------------------- MODULE SnapshotIsolation ---------------------------
\* Snapshot isolation: a transaction reads the store of its start, and writes at its
\* commit. Two transactions that write the same key do not overlap. This is the
\* level PL-SI of Adya (1999), without predicates.
EXTENDS TransactionSteps
VARIABLE locked \* the keys that running transactions will write

vars == <<store, locked>>

Init == store = <<>> /\ locked = {} /\ result = Nil

HasNoConflict(steps) == Written(steps) \cap locked = {}

Transaction(steps) ==
    /\ AllSeeStore(steps)
    /\ HasNoConflict(steps)
    /\ locked' = locked \cup Written(steps)
    /\ UNCHANGED store

\* The commit follows the step Transaction. Other steps can come between them.
TransactionReturns(steps) == store' = Committed(steps) /\ locked' = locked \ Written(steps)

TransactionUnknown(steps) == HasNoConflict(steps) /\ store' = Committed(steps) /\ UNCHANGED locked

ReadOnly(steps) == AllSeeStore(steps) /\ UNCHANGED vars

\* These conditions hold before a transaction starts. They only shorten the search.
TransactionLater(steps) == AllCanSeeLater(steps) /\ UNCHANGED vars
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
