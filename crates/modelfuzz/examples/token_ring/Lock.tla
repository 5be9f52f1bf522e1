---- MODULE Lock ----
CONSTANT Node
VARIABLE holders

Init == holders = {}
Acquire(i) == holders = {} /\ holders' = {i}
Release(i) == i \in holders /\ holders' = {}
Next == \E i \in Node : Acquire(i) \/ Release(i)
====
