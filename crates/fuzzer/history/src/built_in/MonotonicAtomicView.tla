-------------------------- MODULE MonotonicAtomicView --------------------------
\* Read committed, except that no read sees an older store than the previous read did.
\* A transaction that observes one write therefore sees the rest of the same commit.
\* This implies monotonic atomic view (Bailis et al., 2013).
EXTENDS TransactionSteps
LOCAL INSTANCE FiniteSetsExt
VARIABLE stores \* all stores so far, oldest first

vars == <<store, stores>>

\* Real time would order only the commits, and still allow stale reads.
RealTime == FALSE \* For real time, use StrongReadCommitted.

Init == store = <<>> /\ stores = <<store>> /\ result = Nil

ValueAt(time, key) == IF key \in DOMAIN stores[time] THEN stores[time][key] ELSE Nil

FollowsOwnWrite(steps, index) ==
    \E write \in Writes(steps) : write < index /\ steps[write].key = steps[index].key

\* Whether a read matches the store at `time`. A read that follows its own
\* transaction's append also sees the list's earlier elements.
SeesTime(steps, index, time) ==
    LET step == steps[index]
    IN  IF FollowsOwnWrite(steps, index)
        THEN /\ SeesStore(steps, index)
             /\ step.kind = "list" => ValueAt(time, step.key) = Stored(step.key)
        ELSE step.value = ValueAt(time, step.key)

\* Whether the steps from `index` on see the stores from `time` on.
RECURSIVE SeeInOrder(_, _, _)
SeeInOrder(steps, index, time) ==
    IF index > Len(steps) THEN TRUE
    ELSE IF ~IsRead(steps[index]) THEN SeeInOrder(steps, index + 1, time)
    ELSE LET times == {later \in time..Len(stores) : SeesTime(steps, index, later)}
         IN  times # {} /\ SeeInOrder(steps, index + 1, Min(times))

Transaction(steps) ==
    /\ SeeInOrder(steps, 1, 1)
    /\ store' = Committed(steps)
    /\ stores' = Append(stores, store')

ReadOnly(steps) == SeeInOrder(steps, 1, 1) /\ UNCHANGED vars

\* These conditions hold before a transaction takes effect. They only prune the search.
TransactionLater(steps) ==
    /\ \A index \in Reads(steps) :
          \/ CanSeeLater(steps[index])
          \/ \E time \in DOMAIN stores : steps[index].value = ValueAt(time, steps[index].key)
    /\ UNCHANGED vars
ReadOnlyLater(steps) == TransactionLater(steps)
================================================================================
