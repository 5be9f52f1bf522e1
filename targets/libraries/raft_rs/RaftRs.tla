------------------------------- MODULE RaftRs -------------------------------
(***************************************************************************)
(* The steps of the raft crate that the shared spec does not have: leaders *)
(* that check their quorum, transport errors, batched messages, and        *)
(* follower reads.                                                         *)
(***************************************************************************)
EXTENDS RaftParts

\* Replaces IsSafe. Once its term is durable, a leader's answers promise nothing about its log.
IsSafeOrLeads(i, term, vote, l) ==
  \/ state[i] = "Leader" /\ currentTerm[i] = term /\ durable[i].term = term
  \/ durable[i].term = term /\ durable[i].vote = vote /\ durable[i].log = l

\* A leader steps down, because it has not heard from a quorum for some time (Ongaro's thesis, 6.2).
LoseQuorum(i) ==
  /\ state[i] = "Leader"
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

\* Server i could not send something to server j. A leader may then continue after the match index.
TransportError(i, j) ==
  /\ nextIndex' = IF state[i] = "Leader"
                  THEN [nextIndex EXCEPT ![i][j] = Min(@, matchIndex[i][j] + 1)]
                  ELSE nextIndex
  /\ UNCHANGED <<termVars, roleVars, candidateVars, matchIndex, reads, logVars, networkVars, durable>>

\* Leader i adds entries or a new commit index to an AppendRequest that it has not sent yet.
MergeAppend(i, m) ==
  /\ state[i] = "Leader"
  /\ m.mtype = "AppendRequest"
  /\ m.mterm = currentTerm[i]
  /\ m.mcommitIndex = commitIndex[i]
  /\ HasPartOfLog(i, m)
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

-----------------------------------------------------------------------------
\* Reads of followers (Ongaro's thesis, 6.4). A follower passes a read to its leader, where it is a ClientRead.

\* The oldest read is complete, and leader i sends its index to the follower.
AnswerRead(i, m) ==
  /\ reads[i] # <<>>
  /\ m.mterm = currentTerm[i]
  /\ Head(reads[i]).id = m.mcontext
  /\ Head(reads[i]).index = m.mindex
  /\ Confirmed(i, 1)
  /\ reads' = [reads EXCEPT ![i] = Tail(@)]
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, matchIndex, logVars, outbox, durable>>

\* The index of a read is committed. If a follower has the leader's entry there, all earlier entries are equal.
HandleReadResponse(m, commit) ==
  /\ Arrives(m, "ReadResponse")
  /\ LET i == m.mdest
         learns == state[i] = "Follower" /\ TermAt(log[i], m.mindex) = m.mterm
     IN IF m.mterm > currentTerm[i]
        THEN LearnTerm(i, m)
        ELSE /\ commit = IF learns THEN Max(commitIndex[i], m.mindex) ELSE commitIndex[i]
             /\ commitIndex' = Set(commitIndex, i, commit)
             /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, committed, networkVars, durable>>

=============================================================================
