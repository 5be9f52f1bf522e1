----------------------------- MODULE ReadCommitted -----------------------------
\* Read committed: writes take effect at commit, and every read sees its own
\* transaction or any earlier commit. This is Adya's PL-2 (1999).
EXTENDS TransactionSteps
VARIABLE older \* the earlier values of each key

vars == <<store, older>>

\* Real time would order only the commits, and still allow stale reads.
RealTime == FALSE \* For real time, use StrongReadCommitted.

Init == store = <<>> /\ older = <<>> /\ result = Nil

Older(key) == IF key \in DOMAIN older THEN older[key] ELSE {}

SeesOlder(steps, index) ==
    /\ steps[index].value \in Older(steps[index].key)
    /\ \A write \in Writes(steps) : write < index => steps[write].key # steps[index].key

AllSeeCommits(steps) ==
    \A index \in Reads(steps) : SeesStore(steps, index) \/ SeesOlder(steps, index)

Transaction(steps) ==
    /\ AllSeeCommits(steps)
    /\ store' = Committed(steps)
    /\ older' = [key \in Written(steps) |-> Older(key) \cup {Stored(key)}] @@ older

ReadOnly(steps) == AllSeeCommits(steps) /\ UNCHANGED vars

\* These conditions hold before a transaction takes effect. They only prune the search.
TransactionLater(steps) ==
    /\ \A index \in Reads(steps) : CanSeeLater(steps[index]) \/ SeesOlder(steps, index)
    /\ UNCHANGED vars
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
