---------------------------- MODULE VectorClocks ----------------------------
\* Logs with vector clocks. A clock is a function from nodes to numbers; a missing node counts as 0.
EXTENDS Naturals, Sequences, Functions, TLC

LOCAL At(clock, node) == IF node \in DOMAIN clock THEN clock[node] ELSE 0

\* Check whether the event with clock `first` happened before the event with clock `second`.
LOCAL Before(first, second) ==
    LET nodes == DOMAIN first \cup DOMAIN second
    IN /\ \A n \in nodes : At(first, n) <= At(second, n)
       /\ \E n \in nodes : At(first, n) < At(second, n)

\* Check whether neither event happened before the other and the clocks differ.
LOCAL Concurrent(first, second) ==
    LET nodes == DOMAIN first \cup DOMAIN second
    IN /\ \E n \in nodes : At(first, n) < At(second, n)
       /\ \E n \in nodes : At(first, n) > At(second, n)

\* Check whether every entry comes after all entries that happened before it.
IsCausalOrder(log, clock(_)) ==
    \A later \in 1..Len(log) : \A earlier \in 1..(later - 1) :
        \/ Before(clock(log[earlier]), clock(log[later]))
        \/ Concurrent(clock(log[earlier]), clock(log[later]))

\* Sort a log into such an order: the sum of a clock grows with every event that can know of it. If there are several
\* orders, TLC may return a different one.
CausalOrder(log, clock(_), node(_), domain(_)) ==
    LET Sum(c) == FoldFunction(LAMBDA x, y : x + y, 0, c)
        sums == [i \in DOMAIN log |-> Sum(clock(log[i]))]
        order == SortSeq([i \in DOMAIN log |-> i], LAMBDA i, j : sums[i] < sums[j])
    IN [i \in DOMAIN log |-> log[order[i]]]
==============================================================================
