----------------------- MODULE TwoPhaseCommitMistakes -----------------------
(***************************************************************************)
(* Definitions that allow the injected bugs. With --symptoms-only they replace *)
(* the correct ones, so only a bug's symptoms are failures.                *)
(* src/mistakes.rs lists the replacements.                                 *)
(***************************************************************************)
EXTENDS TwoPhaseCommit

\* Replaces Remembered. A forgotten commit matters only when a resource manager aborts the transaction.
Unchecked == Len(decided) >= 0

-----------------------------------------------------------------------------
\* ack_for_oldest: the manager may forget a commit that a resource manager has not acknowledged.
ForgetEarly(t) ==
  /\ TM \in up
  /\ t \in remembered
  /\ remembered' = remembered \ {t}
  /\ acks' = {ack \in acks : ack[1] # t}
  /\ UNCHANGED <<messages, up, last, preparing, yes, logged, rmVars, decided>>

-----------------------------------------------------------------------------
\* end_clears_log: the manager may restart without some of its commits.
ManagerRestartedWithFewer(commits, count) ==
  /\ TM \notin up
  /\ commits \subseteq remembered
  /\ count = Len(decided)
  /\ up' = up \cup {TM}
  /\ remembered' = commits
  /\ logged' = commits
  /\ UNCHANGED <<messages, last, preparing, yes, acks, rmVars, decided>>

=============================================================================
