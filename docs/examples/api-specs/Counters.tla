---- MODULE Counters ----
EXTENDS Naturals
VARIABLES count, result

Keys == {"key1", "key2"}
Independent == "key"

Init == count = [key \in Keys |-> 0] /\ result = 0

Increment(key) ==
    /\ count' = [count EXCEPT ![key] = @ + 1]
    /\ result' = count'[key]

Reset(key) == count' = [count EXCEPT ![key] = 0]
====
