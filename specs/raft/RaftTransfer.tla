---------------------------- MODULE RaftTransfer ----------------------------
(***************************************************************************)
(* Leadership transfers (Ongaro's thesis, 3.10). A client can ask a leader *)
(* to transfer its leadership. When the other server has the leader's      *)
(* complete log, the leader asks it to start an election immediately.      *)
(***************************************************************************)
EXTENDS RaftEvents

TransferMessage(type, i, j) == [mtype |-> type, mterm |-> currentTerm[i], msource |-> i, mdest |-> j]

\* A client asks leader i to transfer leadership to server j. The request is stored as a message.
TransferLeader(i, j) ==
  /\ state[i] = "Leader"
  /\ j # i
  /\ messages' = messages \cup {TransferMessage("TransferRequest", i, j)}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Leader i asks server j to start an election. A client asked for the transfer in this term, and j has all entries of
\* i.
SendTimeoutNow(i, j) ==
  /\ state[i] = "Leader"
  /\ TransferMessage("TransferRequest", i, j) \in messages
  /\ matchIndex[i][j] = Len(log[i])
  /\ messages' = messages \cup {TransferMessage("TimeoutNow", i, j)}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Whether server i may refuse. Configurations with membership changes replace this operator.
MayDecline(i) == FALSE

\* A follower starts an election immediately, without pre-votes. A candidate continues its election. The follower knows
\* the term, because it acknowledged the leader's log.
HandleTimeoutNow(m, requests) ==
  /\ Arrives(m, "TimeoutNow")
  /\ m.mterm = currentTerm[m.mdest]
  /\ \/ state[m.mdest] = "Follower" /\ Stand(m.mdest, requests)
     \/ state[m.mdest] # "Follower" /\ requests = {} /\ UNCHANGED vars
     \/ MayDecline(m.mdest) /\ requests = {} /\ UNCHANGED vars

-----------------------------------------------------------------------------
\* For model checking.

TransferNext ==
  \/ Next
  \/ \E i, j \in Server : TransferLeader(i, j) \/ SendTimeoutNow(i, j)
  \/ \E m \in messages :
       \E requests \in {{}, VoteRequests(m.mdest, currentTerm[m.mdest] + 1)} : HandleTimeoutNow(m, requests)

=============================================================================
