---- MODULE Watch ----
\* A store puts and deletes one key, and compacts all but the last Depth revisions.
\* A watcher sees every change in order. It may reload the key only if its next change is gone.
EXTENDS Naturals, Sequences
CONSTANTS Node, Store, Depth
VARIABLES revision, exists, compacted, history

Init == /\ revision = [i \in Node |-> 0] /\ exists = [i \in Node |-> FALSE]
        /\ compacted = 0 /\ history = <<>>

Change(e) == /\ revision' = [revision EXCEPT ![Store] = @ + 1]
             /\ exists' = [exists EXCEPT ![Store] = e]
             /\ history' = Append(history, e)
             /\ UNCHANGED compacted

Put == Change(TRUE)
Delete == exists[Store] /\ Change(FALSE)

Compact == /\ revision[Store] >= Depth
           /\ compacted' = revision[Store] - Depth + 1
           /\ UNCHANGED <<revision, exists, history>>

MoveTo(i, r) == /\ r <= revision[Store]
                /\ revision' = [revision EXCEPT ![i] = r]
                /\ exists' = [exists EXCEPT ![i] = history[r]]
                /\ UNCHANGED <<compacted, history>>

Notify(i, last, r) == last = revision[i] /\ r = last + 1 /\ MoveTo(i, r)
Reload(i, r) == revision[i] + 1 < compacted /\ r > revision[i] /\ MoveTo(i, r)

Next == \/ Put \/ Delete \/ Compact
        \/ \E i \in Node \ {Store}, r \in Nat : Reload(i, r) \/ \E last \in Nat : Notify(i, last, r)
====
