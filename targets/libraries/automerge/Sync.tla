-------------------------------- MODULE Sync --------------------------------
(* Peers edit a document and send changes to each other. A change is named *)
(* by the number of its edit.                                               *)
EXTENDS Naturals
CONSTANT Peer
VARIABLES known, \* the changes in the memory of each peer
          saved, \* the changes on the disk of each peer
          past   \* for each change, the changes that its author knew

Init ==
  /\ known = [i \in Peer |-> {}]
  /\ saved = [i \in Peer |-> {}]
  /\ past = <<>>

\* An edit adds one change to the document, and removes none.
Edit(i, change, doc) ==
  /\ doc = known[i] \cup {change}
  /\ known' = [known EXCEPT ![i] = doc]
  /\ past' = [c \in DOMAIN past \cup {change} |-> IF c = change THEN known[i] ELSE past[c]]
  /\ UNCHANGED saved

\* A message from j only adds changes that j has saved, and each change comes with its past.
Receive(i, j, doc) ==
  /\ known[i] \subseteq doc
  /\ doc \ known[i] \subseteq saved[j]
  /\ \A c \in doc : past[c] \subseteq doc
  /\ known' = [known EXCEPT ![i] = doc]
  /\ UNCHANGED <<saved, past>>

Save(i) == saved' = [saved EXCEPT ![i] = known[i]] /\ UNCHANGED <<known, past>>

\* A save that is in progress may reach the disk (kept) or not.
Crash(i, kept) ==
  /\ saved' = [saved EXCEPT ![i] = IF kept THEN known[i] ELSE @]
  /\ known' = [known EXCEPT ![i] = saved'[i]]
  /\ UNCHANGED past

\* A peer loads exactly the changes that it has saved.
Start(i, doc) == doc = saved[i] /\ UNCHANGED <<known, saved, past>>

Next ==
  \/ \E i \in Peer, change \in Nat, doc \in SUBSET Nat : Edit(i, change, doc)
  \/ \E i, j \in Peer, doc \in SUBSET Nat : Receive(i, j, doc)
  \/ \E i \in Peer : Save(i)
  \/ \E i \in Peer, kept \in BOOLEAN : Crash(i, kept)
  \/ \E i \in Peer, doc \in SUBSET Nat : Start(i, doc)
=============================================================================
