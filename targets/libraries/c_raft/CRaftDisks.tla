----------------------------- MODULE CRaftDisks -----------------------------
(***************************************************************************)
(* The disks of C-Raft. The term and the vote are durable immediately.     *)
(* Entries and snapshots are written in order, while the server goes on.   *)
(* No message waits in the outbox, because a server creates its answer     *)
(* when the write completes.                                               *)
(***************************************************************************)
EXTENDS RaftPaper

CRaftInitialLog == <<[term |-> 1, value |-> 0]>>

CRaftAfterWrites(i, count) ==
  LET pending == durable[i].pending IN
  [durable[i] EXCEPT !.log = pending[count].log, !.pending = SubSeq(pending, count + 1, Len(pending))]

IsWriting(i) == durable[i].pending # <<>>

\* The number of entries in server i's log that no crash can remove. A pending write may still replace later ones.
Stored(i) ==
  LET Equal(l) == IF l = log[i] THEN Len(l) ELSE Common(l, log[i], Min(Len(l), Len(log[i])))
      counts == {Equal(durable[i].log)} \cup {Equal(durable[i].pending[k].log) : k \in DOMAIN durable[i].pending}
  IN CHOOSE least \in counts : \A count \in counts : least <= count

\* The oldest write of server i completes.
WriteDone(i, term, vote, last, lastTerm, commit) ==
  /\ Has(i, term, vote, last, lastTerm, commit)
  /\ CompleteWrites(i, 1)

-----------------------------------------------------------------------------
\* A membership change or a leadership transfer is a call that takes many steps. It is stored as a message.

Call(i, kind) == [mtype |-> "Call", msource |-> i, mkind |-> kind]

Calls(i) == {Call(i, "change"), Call(i, "transfer")}

BeginCall(i, kind) ==
  /\ state[i] = "Leader"
  /\ Call(i, kind) \notin messages
  /\ messages' = messages \cup {Call(i, kind)}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

EndCall(i, kind) ==
  /\ Call(i, kind) \in messages
  /\ messages' = messages \ {Call(i, kind)}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* Every call ends, with a success or an error.
CallsEnd == \A i \in Server : []<>(\A call \in Calls(i) : call \notin messages)

\* Server i restarts with the commit index of its snapshot, which it may not have finished installing before the crash.
CRaftRestart(i, commit) ==
  /\ state[i] = "Down"
  /\ commit <= Common(log[i], committed, Min(Len(log[i]), Len(committed)))
  /\ state' = [state EXCEPT ![i] = "Follower"]
  /\ commitIndex' = Set(commitIndex, i, commit)
  /\ messages' = messages \ Calls(i)
  /\ UNCHANGED <<termVars, leader, candidateVars, leaderVars, log, committed, outbox, durable>>

=============================================================================
