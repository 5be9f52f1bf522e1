---- MODULE Cutover ----
\* A shard moves around a ring. Its owner copies it in passes until one pass sees no write.
\* After Depth passes, the owner hands the shard over anyway. A timeout abandons a migration.
EXTENDS Naturals
CONSTANTS Node, First, Depth
VARIABLES owns, version, pass, dirty, latest

Init == /\ owns = [i \in Node |-> i = First] /\ version = [i \in Node |-> 0]
        /\ pass = [i \in Node |-> 0] /\ dirty = [i \in Node |-> FALSE]
        /\ latest = 0

SetPass(i, p) == /\ pass' = [pass EXCEPT ![i] = p]
                 /\ dirty' = [dirty EXCEPT ![i] = FALSE]

Write(i) == /\ owns[i]
            /\ version' = [version EXCEPT ![i] = @ + 1] /\ latest' = latest + 1
            /\ dirty' = [dirty EXCEPT ![i] = pass[i] > 0]
            /\ UNCHANGED <<owns, pass>>

Begin(i) == owns[i] /\ pass[i] = 0 /\ SetPass(i, 1) /\ UNCHANGED <<owns, version, latest>>
Abandon(i) == pass[i] > 0 /\ SetPass(i, 0) /\ UNCHANGED <<owns, version, latest>>
Again(i) == dirty[i] /\ pass[i] < Depth /\ SetPass(i, pass[i] + 1) /\ UNCHANGED <<owns, version, latest>>

Give(i) == /\ pass[i] > 0 /\ (dirty[i] => pass[i] >= Depth)
           /\ owns' = [owns EXCEPT ![i] = FALSE] /\ SetPass(i, 0)
           /\ UNCHANGED <<version, latest>>

Take(i) == /\ \A j \in Node : ~owns[j]
           /\ owns' = [owns EXCEPT ![i] = TRUE] /\ version' = [version EXCEPT ![i] = latest]
           /\ UNCHANGED <<pass, dirty, latest>>

Next == \E i \in Node : Write(i) \/ Begin(i) \/ Abandon(i) \/ Again(i) \/ Give(i) \/ Take(i)

Coarse == <<owns, pass, dirty>>
====
