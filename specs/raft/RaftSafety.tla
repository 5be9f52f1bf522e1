----------------------------- MODULE RaftSafety -----------------------------
(***************************************************************************)
(* The safety properties of Raft (Figure 3 of the paper). They do not      *)
(* depend on the disks.                                                    *)
(***************************************************************************)
EXTENDS RaftServers

\* There are never two leaders in the same term.
ElectionSafety ==
  \A i \in Server :
    state[i] = "Leader" => \A j \in Server \ {i} : state[j] # "Leader" \/ currentTerm[j] # currentTerm[i]

\* If two entries have the same index and term, they and all earlier entries are equal.
LogMatching ==
  \A i, j \in Server : \A k \in 1..Min(Len(log[i]), Len(log[j])) :
    log[i][k].term = log[j][k].term => SubSeq(log[i], 1, k) = SubSeq(log[j], 1, k)

\* Servers never commit different entries at the same index. Here and below, comparing the last entries is enough
\* because of LogMatching.
StateMachineSafety ==
  \A i \in Server :
    LET n == commitIndex[i] IN
    n = 0 \/ (n <= Len(committed) /\ n <= Len(log[i]) /\ log[i][n] = committed[n])

\* The leader of the latest term has all committed entries.
LeaderCompleteness ==
  LET n == Len(committed) IN
  n = 0 \/ \A i \in Server :
    state[i] = "Leader" /\ (\A j \in Server : currentTerm[j] <= currentTerm[i])
    => n <= Len(log[i]) /\ log[i][n] = committed[n]

=============================================================================
