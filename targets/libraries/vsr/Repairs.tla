------------------------------ MODULE Repairs ------------------------------
(* Replacements for the actions of VSR.tla that a correct implementation   *)
(* cannot follow. Each comment says what is wrong with the original.       *)
EXTENDS VSR

Put(f, r, v) == [f EXCEPT ![r] = v]
IsNormal(r) == rep_status[r] = Normal
Commit(r, n) == rep_commit_number' = Put(rep_commit_number, r, Max({rep_commit_number[r], n}))
SetLog(r, log) == rep_log' = Put(rep_log, r, log) /\ rep_op_number' = Put(rep_op_number, r, Len(log))
Enter(r, v) ==
  /\ rep_status' = Put(rep_status, r, Normal)
  /\ rep_view_number' = Put(rep_view_number, r, v)
  /\ rep_last_normal_view' = Put(rep_last_normal_view, r, v)

SameView == UNCHANGED <<rep_status, rep_view_number, rep_last_normal_view, rep_vc_vars, rep_rec_vars>>
SameLog == UNCHANGED <<rep_log, rep_op_number>>
SameRest == UNCHANGED <<rep_peer_op_number, rep_client_table, aux_svc, aux_restart, replicas, clients>>
Quiet == SameRest /\ UNCHANGED aux_client_acked
OnlySends == SameView /\ SameLog /\ Quiet /\ UNCHANGED rep_commit_number

From(r, kind) == [type |-> kind, view_number |-> View(r), source |-> r, dest |-> Nil]
Prepare(r, log, n) ==
  [message |-> log[n], op_number |-> n, commit_number |-> rep_commit_number[r]] @@ From(r, PrepareMsg)
PrepareOk(r, n) == [op_number |-> n, dest |-> Primary(View(r))] @@ From(r, PrepareOkMsg)

\* The original lets each client have one request at a time, but its client table does not survive a view change.
Request == \E r \in replicas, v \in Values :
  LET log == Append(rep_log[r], [operation |-> v, client_id |-> 1]) IN
  /\ IsPrimary(r)
  /\ rep_status[r] = Normal
  /\ v \notin DOMAIN aux_client_acked
  /\ aux_client_acked' = aux_client_acked @@ (v :> FALSE)
  /\ SetLog(r, log)
  /\ Broadcast(Prepare(r, log, Len(log)), r)
  /\ SameView /\ SameRest /\ UNCHANGED rep_commit_number

\* The original lowers the commit number if a message is late, and misspells a field.
TakePrepare == \E r \in replicas, m \in DOMAIN messages :
  /\ ReceivableMsg(m, PrepareMsg, r) /\ IsNormal(r)
  /\ m.view_number = View(r)
  /\ m.op_number = rep_op_number[r] + 1
  /\ SetLog(r, Append(rep_log[r], m.message))
  /\ Commit(r, m.commit_number)
  /\ DiscardAndSend(m, PrepareOk(r, m.op_number))
  /\ SameView /\ Quiet

\* The original lowers the commit number too, replaces a log that has grown since the view began, and ends a recovery.
TakeStartView == \E r \in replicas, m \in DOMAIN messages :
  /\ ReceivableMsg(m, StartViewMsg, r)
  /\ rep_status[r] # Recovering
  /\ m.view_number > View(r) \/ (m.view_number = View(r) /\ ~IsNormal(r))
  /\ Enter(r, m.view_number) /\ SetLog(r, m.log) /\ Commit(r, m.commit_number)
  /\ ResetRecvMsgs(r) /\ ResetSentVars(r)
  /\ Discard(m)
  /\ Quiet /\ UNCHANGED rep_rec_vars

\* The original follows the paper and truncates the log here. Its author has shown that this loses writes.
AskForState == \E r, peer \in replicas, m \in DOMAIN messages :
  /\ m.dest = r /\ messages[m] > 0 /\ IsNormal(r) /\ peer # r
  /\ m.type \in {PrepareMsg, PrepareOkMsg, CommitMsg, GetStateMsg}
  /\ m.view_number >= View(r)
  /\ DiscardAndSend(m, [op_number |-> rep_op_number[r], dest |-> peer] @@ From(r, GetStateMsg))
  /\ OnlySends

\* The original ignores a replica that has every entry, and only lacks the commit number.
AnswerGetState == \E r \in replicas, m \in DOMAIN messages :
  /\ ReceivableMsg(m, GetStateMsg, r) /\ IsNormal(r)
  /\ m.view_number = View(r)
  /\ m.op_number <= rep_op_number[r]
  /\ DiscardAndSend(m, [log |-> SubSeq(rep_log[r], m.op_number + 1, rep_op_number[r]), first_op |-> m.op_number + 1,
                        op_number |-> rep_op_number[r], commit_number |-> rep_commit_number[r], dest |-> m.source]
                       @@ From(r, NewStateMsg))
  /\ OnlySends

\* The original ignores the commit number.
TakeNewState == \E r \in replicas, m \in DOMAIN messages :
  /\ ReceivableMsg(m, NewStateMsg, r) /\ IsNormal(r)
  /\ m.view_number = View(r)
  /\ m.first_op = rep_op_number[r] + 1
  /\ SetLog(r, rep_log[r] \o m.log) /\ Commit(r, m.commit_number)
  /\ Discard(m)
  /\ SameView /\ Quiet

\* The original takes the log of any view's primary, whereas the paper requires that of the latest view.
Recover == \E r \in replicas : \E m \in rep_rec_recv[r] :
  /\ rep_status[r] = Recovering
  /\ m.log # Nil
  /\ Cardinality({k.source : k \in {k \in rep_rec_recv[r] : k.view_number <= m.view_number}}) > ReplicaCount \div 2
  /\ Enter(r, m.view_number) /\ SetLog(r, m.log) /\ Commit(r, m.commit_number)
  /\ rep_rec_recv' = Put(rep_rec_recv, r, {})
  /\ Quiet /\ UNCHANGED <<rep_rec_number, rep_vc_vars, messages>>
=============================================================================
