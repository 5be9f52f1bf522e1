----------------------------- MODULE MCOpenRaft -----------------------------
(***************************************************************************)
(* A small model for checking OpenRaft.tla with TLC or `modelfuzz check`.  *)
(* The other modules are in specs/raft.                                    *)
(***************************************************************************)
EXTENDS OpenRaft, RaftBounds

\* A message that a former leader of a term may still send.
LateAppend(i, j, term, prev, last, commit) ==
  [mtype         |-> "AppendRequest",
   mterm         |-> term,
   msource       |-> i,
   mdest         |-> j,
   mprevLogIndex |-> prev,
   mprevLogTerm  |-> TermAt(log[i], prev),
   mentries      |-> SubSeq(log[i], prev + 1, last),
   mcommitIndex  |-> commit]

\* The servers that have sent messages as the leader of a term.
Led(i, term) == \E m \in messages : m.mtype = "AppendRequest" /\ m.msource = i /\ m.mterm = term

MCNext ==
  \/ Next
  \/ \E i \in Server : \E j \in Server \ {i} : \E term \in 1..currentTerm[i] :
       /\ Led(i, term)
       /\ \E prev, last \in 0..Len(log[i]) : \E commit \in 0..Len(committed) :
            prev <= last /\ commit <= last /\ SendLate(i, {LateAppend(i, j, term, prev, last, commit)})

=============================================================================
