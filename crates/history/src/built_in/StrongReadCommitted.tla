-------------------------- MODULE StrongReadCommitted --------------------------
\* MonotonicAtomicView, in which each read sees all commits before the start of its
\* transaction. So this level notices a lost commit.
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

\* The commit follows the step Transaction. Other steps can come between them.
TransactionReturns(call, steps) ==
    /\ Monotonic!SeeInOrder(steps, 1, started[call])
    /\ Commit(steps, DOMAIN started \ {call})

TransactionUnknown(steps) == Commit(steps, DOMAIN started)

ReadOnly(call, steps) == Transaction(call, steps)
ReadOnlyReturns(call, steps) == TransactionReturns(call, steps)

\* These conditions hold before a transaction starts. They only shorten the search.
TransactionLater(steps) == AllCanSeeLater(steps) /\ UNCHANGED vars
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
