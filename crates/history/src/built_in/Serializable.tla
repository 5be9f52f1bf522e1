----------------------------- MODULE Serializable ------------------------------
\* Serializability: the transactions run one after the other, in some order.
\* This is the level PL-3 of Adya (1999), without predicates.
EXTENDS TransactionSteps

Init == store = <<>> /\ result = Nil

Transaction(steps) == AllSeeStore(steps) /\ store' = Committed(steps)

ReadOnly(steps) == AllSeeStore(steps) /\ UNCHANGED store

\* These conditions hold before a transaction takes effect. They only shorten the search.
TransactionLater(steps) == AllCanSeeLater(steps) /\ UNCHANGED store
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
