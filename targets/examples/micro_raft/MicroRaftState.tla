--------------------------- MODULE MicroRaftState ---------------------------
(***************************************************************************)
(* What a node can report about its log, which it has partly compacted.    *)
(***************************************************************************)
EXTENDS MicroRaft

logTail == [i \in Server |-> SubSeq(log[i], base[i] + 1, Len(log[i]))]
baseTerm == [i \in Server |-> TermAt(log[i], base[i])]
membership == [i \in Server |-> Members(i)]
machine == [i \in Server |-> Machine(log[i], applied[i])]

=============================================================================
