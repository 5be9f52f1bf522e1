---- MODULE Lock ----
CONSTANT Node
VARIABLE holds

Init == holds = [i \in Node |-> FALSE]
Acquire(i) == (\A j \in Node : ~holds[j]) /\ holds' = [holds EXCEPT ![i] = TRUE]
Release(i) == holds[i] /\ holds' = [holds EXCEPT ![i] = FALSE]
Next == \E i \in Node : Acquire(i) \/ Release(i)
====
