------------------------- MODULE OmniPaxosMistakes --------------------------
(***************************************************************************)
(* Definitions that allow the injected bugs. With --symptoms-only they replace *)
(* the correct ones, so only a bug's symptoms are failures.                *)
(* src/mistakes.rs lists the replacements.                                 *)
(***************************************************************************)
EXTENDS OmniPaxos

\* round_needs_entries: a server may restart with an earlier ballot in which it accepted its log.
RestartedInEarlierRound(i, sent, promise, accepted, decided, length) ==
  LET d == [disk[i] EXCEPT !.accepted = accepted]
      pid == Pid(ble[i].ballot)
      ballot == IF d.promise = 0 THEN Width + pid ELSE pid
      leader == IF d.promise = 0 THEN ballot ELSE d.promise
  IN /\ i \notin up
     /\ pid # 0
     /\ accepted <= disk[i].accepted
     /\ Seen(Does(d, paxos[i], sent), sent, promise, accepted, decided, length)
     /\ sent = Recovery(i)
     /\ up' = up \cup {i}
     /\ disk' = Set(disk, i, d)
     /\ ble' = [ble EXCEPT ![i] = [ballot |-> ballot, leader |-> leader, happy |-> TRUE, round |-> 1, replies |-> <<>>]]
     /\ net' = AfterSending(net, i, sent)
     /\ UNCHANGED <<paxos, chosen>>

=============================================================================
