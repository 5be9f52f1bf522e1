--------------------------- MODULE SnapshotIsolation ---------------------------
\* Snapshot isolation: a transaction reads from a snapshot taken at its start, and its
\* writes take effect at commit. Transactions that write the same key must not
\* overlap. This is Adya's PL-SI (1999), without predicates.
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

\* The commit follows the Transaction step, possibly with other steps in between.
TransactionReturns(steps) == store' = Committed(steps) /\ locked' = locked \ Written(steps)

TransactionUnknown(steps) == HasNoConflict(steps) /\ store' = Committed(steps) /\ UNCHANGED locked

ReadOnly(steps) == AllSeeStore(steps) /\ UNCHANGED vars

\* These conditions hold before a transaction starts. They only prune the search.
TransactionLater(steps) == AllCanSeeLater(steps) /\ UNCHANGED vars
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
