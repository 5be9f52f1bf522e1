---- MODULE Batches ----
\* raft.tla sends one entry per round trip, so batches are not among its behaviours. This leader may
\* send any of the next four entries, which makes a batch a series of single entries.
EXTENDS raft
SendAhead(i, j) ==
  /\ i # j /\ state[i] = Leader /\ UNCHANGED <<serverVars, candidateVars, leaderVars, logVars>>
  /\ \E k \in nextIndex[i][j]..Min({nextIndex[i][j] + 3, Len(log[i]) + 1}) :
       LET last == Min({k, Len(log[i])}) IN
       Send([mtype |-> AppendEntriesRequest, mterm |-> currentTerm[i], msource |-> i, mdest |-> j,
             mprevLogIndex |-> k - 1, mprevLogTerm |-> IF k = 1 THEN 0 ELSE log[i][k - 1].term,
             mentries |-> SubSeq(log[i], k, last), mcommitIndex |-> Min({commitIndex[i], last})])
====
