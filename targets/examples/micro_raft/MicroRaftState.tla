--------------------------- MODULE MicroRaftState ---------------------------
(***************************************************************************)
(* What a node can report about its log, which it has partly compacted.    *)
(***************************************************************************)
EXTENDS MicroRaft

logTail == [i \in Server |-> SubSeq(log[i], base[i] + 1, Len(log[i]))]
baseTerm == [i \in Server |-> TermAt(log[i], base[i])]
membership == [i \in Server |-> Members(i)]
writes == [i \in Server |->
  LET requests == {IF log[i][k].members = {} THEN log[i][k].request ELSE 0 : k \in 1..applied[i]} \ {0}
  IN <<requests, Cardinality(requests)>>]

\* Replicate tries every slice of the log. For `Nat`, modelfuzz tries only the numbers that a node reports.
SendBatch(i, j) ==
  \E prev \in Nat, n \in 0..2 :
    state[i] = "Leader" /\ prev >= base[i] /\ prev + n <= Len(log[i]) /\ Send(i, {AppendRequest(i, j, prev, prev + n)})
SendSnapshot(i, j) == state[i] = "Leader" /\ base[i] > 0 /\ Send(i, {SnapshotRequest(i, j)})
ReplicateBatch(i, j) == SendBatch(i, j) \/ SendSnapshot(i, j)

=============================================================================
