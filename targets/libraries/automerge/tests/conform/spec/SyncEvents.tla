---------------------------- MODULE SyncEvents ----------------------------
\* modelfuzz checks each system event against the operator with the same name.
\* By default, this is the action in Sync.tla.
\* Define an operator here if an event does not match an action.
\* modelfuzz does not evaluate the next-state relation, so each operator must repeat its conditions.
EXTENDS Sync

\* The steps of Edit that the next-state relation of Sync allows.
\* If your code does not know doc, let the spec find the value:
\* EditEvent(i, change) == change \in Nat /\ \E doc \in SUBSET Nat : Edit(i, change, doc)
EditEvent(i, change, doc) == change \in Nat /\ doc \in SUBSET Nat /\ Edit(i, change, doc)

\* The steps of Receive that the next-state relation of Sync allows.
\* If your code does not know doc, let the spec find the value:
\* ReceiveEvent(i, j) == \E doc \in SUBSET Nat : Receive(i, j, doc)
ReceiveEvent(i, j, doc) == doc \in SUBSET Nat /\ Receive(i, j, doc)

\* The steps of Start that the next-state relation of Sync allows.
\* If your code does not know doc, let the spec find the value:
\* StartEvent(i) == \E doc \in SUBSET Nat : Start(i, doc)
StartEvent(i, doc) == doc \in SUBSET Nat /\ Start(i, doc)

=============================================================================

\* `modelfuzz new` replaces this file unless you edit it. Checksum: 92bb481ee3d9a177
