---- MODULE Gossip ----
EXTENDS Naturals
CONSTANT Node
VARIABLE version

Init == version = [i \in Node |-> 0]
Write(i) == version' = [version EXCEPT ![i] = @ + 1]
Learn(i, j) == \E v \in version[i] + 1 .. version[j] : version' = [version EXCEPT ![i] = v]
Next == \E i, j \in Node : Learn(i, j) \/ Write(i)
====
