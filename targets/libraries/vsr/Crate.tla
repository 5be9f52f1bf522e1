------------------------------- MODULE Crate -------------------------------
(* What the crate does beyond VSR.tla.                                     *)
EXTENDS Repairs
n1 == 1
n2 == 2
n3 == 3

Pending(r) == (rep_commit_number[r] + 1)..rep_op_number[r]

SendCommit == \E r \in replicas :
  /\ IsPrimary(r) /\ IsNormal(r) /\ OnlySends
  /\ Broadcast([commit_number |-> rep_commit_number[r]] @@ From(r, CommitMsg), r)

TakeCommit == \E r \in replicas, m \in DOMAIN messages :
  /\ ReceivableMsg(m, CommitMsg, r) /\ IsNormal(r) /\ m.view_number = View(r) /\ m.commit_number <= rep_op_number[r]
  /\ Commit(r, m.commit_number) /\ Discard(m) /\ SameView /\ SameLog /\ Quiet

\* These are no resends: the view or the commit number may be new.
PreparePending == \E r \in replicas : \E n \in Pending(r) :
  /\ IsNormal(r) /\ OnlySends
  /\ IF IsPrimary(r) THEN Broadcast(Prepare(r, rep_log[r], n), r) ELSE Send(PrepareOk(r, n))

DuplicateMessage == \E m \in DOMAIN messages : Send(m) /\ OnlySends

CrateNext == Next \/ SendCommit \/ TakeCommit \/ PreparePending \/ DuplicateMessage
=============================================================================
