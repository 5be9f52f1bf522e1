----------------------------- MODULE RaftEvents -----------------------------
(***************************************************************************)
(* Maps the events of Raft targets to Raft.tla. Every other event          *)
(* corresponds to the action of the same name.                             *)
(***************************************************************************)
EXTENDS RaftLiveness

\* The reported state of server i: its term, its vote, the end of its log and its commit index.
Has(i, term, vote, last, lastTerm, commit) ==
  /\ currentTerm[i] = term
  /\ votedFor[i] = vote
  /\ Len(log[i]) = last
  /\ LastTerm(log[i]) = lastTerm
  /\ commitIndex[i] = commit

\* The disk was synced.
Synced(i, term, vote, last, lastTerm, commit) ==
  /\ Has(i, term, vote, last, lastTerm, commit)
  /\ Sync(i)

\* A server restarted from its disk. The commit index may be lower than before the crash.
Restarted(i, term, vote, last, lastTerm, commit) ==
  /\ currentTerm[i] = term
  /\ votedFor[i] = vote
  /\ Len(log[i]) = last
  /\ LastTerm(log[i]) = lastTerm
  /\ Restart(i, commit)

\* The system applied entries. They are committed and on the disk of this server.
Apply(i, first, entries) ==
  LET last == first + Len(entries) - 1 IN
  /\ last <= commitIndex[i]
  /\ last <= Len(durable[i].log)
  /\ TermAt(durable[i].log, last) = TermAt(log[i], last)
  /\ entries = SubSeq(log[i], first, last)
  /\ UNCHANGED vars

-----------------------------------------------------------------------------
\* The coverage view: each server's state. Terms are relative to the latest term, and indices have
\* an upper limit, so that the number of views is finite.

View ==
  LET term == LatestTerm IN
  [i \in Server |->
     <<state[i],
       Min(term - currentTerm[i], 2),
       Min(term - LastTerm(log[i]), 2),
       Min(Len(log[i]) - Len(InitialLog), 3),
       Min(commitIndex[i] - Len(InitialLog), 3)>>]

-----------------------------------------------------------------------------
\* Other views, for comparisons (--view=RawView, --view=FoldedView). They contain the variables of ModelFuzz's published
\* Raft spec, without and with its abstraction. In the abstraction, all servers that are not leaders are followers
\* without a term.

RawView == <<currentTerm, state, votedFor, log, commitIndex, votesGranted, votesRefused, nextIndex, matchIndex>>

FoldedView ==
  LET leads(i) == state[i] = "Leader" IN
  <<[i \in Server |-> IF leads(i) THEN <<currentTerm[i], "Leader">> ELSE <<0, "Follower">>],
    votedFor, log, commitIndex, votesGranted, votesRefused, nextIndex, matchIndex>>

=============================================================================
