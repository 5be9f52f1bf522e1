----------------------------- MODULE Serializable ------------------------------
\* Serializability: transactions appear to run one at a time, in some order.
\* This is Adya's PL-3 (1999), without predicates.
EXTENDS TransactionSteps

Init == store = <<>> /\ result = Nil

Transaction(steps) == AllSeeStore(steps) /\ store' = Committed(steps)

ReadOnly(steps) == AllSeeStore(steps) /\ UNCHANGED store

\* These conditions hold before a transaction takes effect. They only prune the search.
TransactionLater(steps) == AllCanSeeLater(steps) /\ UNCHANGED store
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
