-------------------------- MODULE MCHashicorpRaft ---------------------------
(***************************************************************************)
(* A small model for checking HashicorpRaft.tla with TLC or                *)
(* `modelfuzz check`. The other modules are in specs/raft.                 *)
(*                                                                         *)
(* HashicorpRaft.tla leaves many decisions to the library. This module     *)
(* contains the decisions that the library can make, except refusals:      *)
(* these have no effect on their receivers.                                *)
(***************************************************************************)
EXTENDS HashicorpRaft, RaftBounds, TLC

CONSTANTS
  Old,  \* A server that was the leader and has an entry that nobody else has.
  New   \* The server that starts elections. The others start one only if a leader asks them.

\* The first step: the old leader's election and its entry.
Start ==
  /\ \A i \in Server : currentTerm[i] = 1
  /\ currentTerm' = [i \in Server |-> 2]
  /\ votedFor' = [i \in Server |-> Old]
  /\ log' = [log EXCEPT ![Old] = Append(@, NoOp(2))]
  /\ UNCHANGED <<roleVars, candidateVars, leaderVars, commitIndex, committed, networkVars, durable>>

Message(type, term, i, j) == [mtype |-> type, mterm |-> term, msource |-> i, mdest |-> j]

-----------------------------------------------------------------------------
Elect(i) ==
  \/ state[i] = "Candidate" /\ StoreTerm(i, currentTerm[i] + 1)
  \/ BecomeFollower(i)
  \/ currentTerm[i] > 1 /\ (i = New \/ votesGranted[i] = Server) /\ Campaign(i)
  \/ VoteForItself(i)
  \/ BecomeLeader(i)
  \/ \E j \in Server \ {i} :
       \/ votesGranted[i] # {} /\ votedFor[i] = i /\ SendVoteRequest(i, PaperVoteRequest(i, j, currentTerm[i]))
       \/ HandlePreVoteResponse(Message("PreVoteResponse", currentTerm[i] + 1, j, i) @@ [mgranted |-> TRUE])

-----------------------------------------------------------------------------
\* Whether server i is or was the leader of a term.
Led(i, term) ==
  \/ state[i] = "Leader" /\ currentTerm[i] = term
  \/ \E m \in messages : m.mtype = "AppendRequest" /\ m.msource = i /\ m.mterm = term

Entries(i, j, term, prev, last) ==
  Message("AppendRequest", term, i, j) @@
    [mprevLogIndex |-> prev,
     mprevLogTerm  |-> TermAt(log[i], prev),
     mentries      |-> SubSeq(log[i], prev + 1, last),
     mcommitIndex  |-> commitIndex[i]]

Snapshot(i, j, term, last) ==
  Message("SnapshotRequest", term, i, j) @@ [mlastIndex |-> last, mlastTerm |-> TermAt(log[i], last)]

Lead(i) ==
  \/ AppendNoOp(i)
  \/ \E c \in 1..Len(log[i]) : AdvanceCommit(i, c)
  \/ \E j \in Server \ {i} : \E term \in {t \in 1..currentTerm[i] : Led(i, t)} :
       \/ SendTimeoutNow(i, Message("TimeoutNow", 0, i, j))
       \/ \E prev, last \in 1..Len(log[i]) : prev <= last /\ Send(i, {Entries(i, j, term, prev, last)})
       \/ \E last \in 2..commitIndex[i] : SendSnapshot(i, Snapshot(i, j, term, last))

-----------------------------------------------------------------------------
\* Message m arrives at server i.
Receives(i, m) ==
  \/ StoreTerm(i, m.mterm)
  \/ StoreVote(i, m)
  \/ HandleVoteRequest(m, HashicorpVoteResponse(m, TRUE), FALSE)
  \/ HandleVoteResponse(m)
  \/ \E from \in 1..Len(log[i]) : DeleteEntries(i, from, m)
  \/ StoreEntries(i, Len(log[i]) + 1, m.mprevLogIndex + Len(m.mentries), m)
  \/ LearnCommit(i, Min(m.mcommitIndex, Len(log[i])), m)
  \/ HandleAppendRequest(m, HashicorpAppendResponse(m, TRUE), FALSE)
  \/ HandleAppendResponse(m, 0)
  \/ StoreSnapshot(i, m)
  \/ HandleSnapshotRequest(m, SnapshotResponse(m, TRUE), Len(log[i]))
  \/ HandleTimeoutNow(m)

MCNext ==
  \/ Start
  \/ \E i \in Server : Elect(i) \/ Lead(i) \/ (currentTerm[i] > 1 /\ Crash(i, TRUE)) \/ Restart(i, commitIndex[i])
  \/ \E m \in messages : Receives(m.mdest, m)

\* No action depends on the other variables.
MCView == <<messages, currentTerm, votedFor, log, state, commitIndex, votesGranted, matchIndex, committed>>

=============================================================================
