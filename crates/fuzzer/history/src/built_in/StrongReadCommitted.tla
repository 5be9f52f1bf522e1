-------------------------- MODULE StrongReadCommitted --------------------------
\* MonotonicAtomicView in which every read also sees everything committed before its
\* transaction began. This level therefore detects lost commits.
EXTENDS TransactionSteps
VARIABLES
    stores,  \* the stores that running transactions may see, oldest first
    started  \* for each running transaction, the position of the store at its start

vars == <<store, stores, started>>

Monotonic == INSTANCE MonotonicAtomicView

RealTime == TRUE

Init == Monotonic!Init /\ started = <<>>

Commit(steps, running) ==
    /\ store' = Committed(steps)
    /\ started' = [call \in running |-> started[call]]
    /\ stores' = IF running = {} THEN <<store'>>
                 ELSE IF Writes(steps) = {} THEN stores
                 ELSE Append(stores, store')

Transaction(call, steps) ==
    /\ AllCanSeeLater(steps)
    /\ started' = (call :> Len(stores)) @@ started
    /\ UNCHANGED <<store, stores>>

\* The commit follows the Transaction step, possibly with other steps in between.
TransactionReturns(call, steps) ==
    /\ Monotonic!SeeInOrder(steps, 1, started[call])
    /\ Commit(steps, DOMAIN started \ {call})

TransactionUnknown(steps) == Commit(steps, DOMAIN started)

ReadOnly(call, steps) == Transaction(call, steps)
ReadOnlyReturns(call, steps) == TransactionReturns(call, steps)

\* These conditions hold before a transaction starts. They only prune the search.
TransactionLater(steps) == AllCanSeeLater(steps) /\ UNCHANGED vars
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
