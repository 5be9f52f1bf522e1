--------------------------- MODULE TwoPhaseCommit ---------------------------
(***************************************************************************)
(* Two-phase commit with presumed abort (Mohan, Lindsay and Obermarck,     *)
(* "Transaction Management in the R* Distributed Database Management       *)
(* System", 1986). There is one transaction at a time, and nodes crash and *)
(* recover. Some records are synced to the disk immediately, and others    *)
(* later.                                                                  *)
(*                                                                         *)
(* After a resource manager has voted to commit, it waits for the outcome. *)
(* Until then, it holds its locks and refuses all other transactions, so   *)
(* all resource managers commit in the same order.                         *)
(*                                                                         *)
(* Each event of the implementation is a step of the action with the same  *)
(* name. The parameters of an action are decisions that the node does not  *)
(* make itself, and the reported state after the step.                     *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences

CONSTANTS
  TM,          \* The transaction manager.
  RM,          \* The set of resource managers.
  Transaction  \* Client transactions in model checking: integers above 0, in ascending order.

VARIABLES
  messages,    \* Every message that was ever sent. It may arrive at any time, any number of times, or never.
  up,          \* The running nodes.
  last,        \* The last transaction that was started, or 0.
  preparing,   \* The transaction for which the manager collects votes, or 0.
  yes,         \* The resource managers that voted to commit it.
  remembered,  \* The committed transactions that the manager still needs.
  logged,      \* The same on the manager's disk.
  acks,        \* The acknowledgements of commits: pairs of a transaction and a resource manager.
  rm,          \* For each resource manager: the transaction in doubt (or 0), and the committed and aborted transactions.
  disk,        \* The same on its disk.
  decided      \* All transactions that the manager ever committed, in order.

tmVars == <<preparing, yes, remembered, logged, acks>>
rmVars == <<rm, disk>>
vars == <<messages, up, last, tmVars, rmVars, decided>>

Node == {TM} \cup RM

-----------------------------------------------------------------------------
\* Messages.

Message(type, t, i, j) == [mtype |-> type, mtxn |-> t, msource |-> i, mdest |-> j]

\* The vote of a server that received a Prepare.
Vote(m, commit) == [mtype |-> "Vote", mtxn |-> m.mtxn, msource |-> m.mdest, mdest |-> TM, myes |-> commit]

ToAll(type, t) == {Message(type, t, TM, r) : r \in RM}

Reply(m, type) == Message(type, m.mtxn, m.mdest, m.msource)

\* Whether a message can arrive at its receiver.
Arrives(m, type) ==
  /\ m.mtype = type
  /\ m \in messages
  /\ m.mdest \in up

Send(sent) == messages' = messages \cup sent

-----------------------------------------------------------------------------
\* The transaction manager.

\* A client starts a transaction. The manager handles one at a time.
Begin(t) ==
  /\ TM \in up
  /\ preparing = 0
  /\ t > last
  /\ last' = t
  /\ preparing' = t
  /\ yes' = {}
  /\ Send(ToAll("Prepare", t))
  /\ UNCHANGED <<up, remembered, logged, acks, rmVars, decided>>

\* The manager's answer about a transaction that is not being voted on. If the manager does not know
\* the transaction, it was aborted.
Outcome(m) == Reply(m, IF m.mtxn \in remembered THEN "Commit" ELSE "Abort")

\* If the vote on a transaction is over, a late vote counts as a question about its outcome.
HandleVote(m, sent) ==
  /\ Arrives(m, "Vote")
  /\ IF m.mtxn = preparing
     THEN /\ sent = {}
          /\ yes' = IF m.myes THEN yes \cup {m.msource} ELSE yes
     ELSE /\ sent = IF m.myes THEN {Outcome(m)} ELSE {}
          /\ UNCHANGED yes
  /\ Send(sent)
  /\ UNCHANGED <<up, last, preparing, remembered, logged, acks, rmVars, decided>>

\* All resource managers voted to commit. The record is durable before the manager sends its decision.
Commit(t, index, voters) ==
  /\ preparing = t
  /\ t # 0
  /\ yes = RM
  /\ voters = RM
  /\ index = Len(decided) + 1
  /\ preparing' = 0
  /\ yes' = {}
  /\ remembered' = remembered \cup {t}
  /\ logged' = remembered'
  /\ decided' = Append(decided, t)
  /\ Send(ToAll("Commit", t))
  /\ UNCHANGED <<up, last, acks, rmVars>>

\* Until then, the manager may abort the transaction for any reason.
Abort(t) ==
  /\ preparing = t
  /\ t # 0
  /\ preparing' = 0
  /\ yes' = {}
  /\ Send(ToAll("Abort", t))
  /\ UNCHANGED <<up, last, remembered, logged, acks, rmVars, decided>>

\* The manager does not answer questions about an undecided transaction. The resource manager will ask again.
HandleInquiry(m, sent) ==
  /\ Arrives(m, "Inquiry")
  /\ sent = IF m.mtxn = preparing THEN {} ELSE {Outcome(m)}
  /\ Send(sent)
  /\ UNCHANGED <<up, last, tmVars, rmVars, decided>>

HandleAck(m) ==
  /\ Arrives(m, "Ack")
  /\ acks' = IF m.mtxn \in remembered THEN acks \cup {<<m.mtxn, m.msource>>} ELSE acks
  /\ UNCHANGED <<messages, up, last, preparing, yes, remembered, logged, rmVars, decided>>

\* All resource managers committed the transaction, so nobody will ask about it. The record needs no sync.
Forget(t) ==
  /\ TM \in up
  /\ t \in remembered
  /\ \A r \in RM : <<t, r>> \in acks
  /\ remembered' = remembered \ {t}
  /\ acks' = {ack \in acks : ack[1] # t}
  /\ UNCHANGED <<messages, up, last, preparing, yes, logged, rmVars, decided>>

\* The manager resends messages that may have been lost.
Resend(sent) ==
  /\ TM \in up
  /\ \A m \in sent :
       \/ preparing # 0 /\ m \in ToAll("Prepare", preparing)
       \/ m.mtxn \in remembered /\ m \in ToAll("Commit", m.mtxn)
  /\ Send(sent)
  /\ UNCHANGED <<up, last, tmVars, rmVars, decided>>

-----------------------------------------------------------------------------
\* The resource managers.

\* Resource manager r changes its state to s and syncs its disk.
Force(r, s) ==
  /\ rm' = [rm EXCEPT ![r] = s]
  /\ disk' = [disk EXCEPT ![r] = s]

\* Resource manager r changes its state to s and writes it to its disk without a sync.
Write(r, s) ==
  /\ rm' = [rm EXCEPT ![r] = s]
  /\ UNCHANGED disk

HasCommitted(s, t) == \E k \in 1..Len(s.committed) : s.committed[k] = t

\* A committed or aborted transaction is no longer in doubt.
Resolved(s, t) == IF s.doubt = t THEN 0 ELSE s.doubt

AsCommitted(s, t) == [doubt |-> Resolved(s, t), committed |-> Append(s.committed, t), aborted |-> s.aborted]
AsAborted(s, t) == [doubt |-> Resolved(s, t), committed |-> s.committed, aborted |-> s.aborted \cup {t}]

\* The reported state of a resource manager.
Has(s, doubt, commits) == s.doubt = doubt /\ Len(s.committed) = commits

\* A vote is final: a resource manager always repeats its vote. The first time, it may refuse. It must refuse if another
\* transaction is in doubt.
HandlePrepare(m, sent, doubt, commits) ==
  LET r == m.mdest
      t == m.mtxn
      s == rm[r]
      known == HasCommitted(s, t) \/ s.doubt = t \/ t \in s.aborted
  IN /\ Arrives(m, "Prepare")
     /\ \/ /\ known
           /\ sent = IF HasCommitted(s, t) THEN {} ELSE {Vote(m, s.doubt = t)}
           /\ UNCHANGED rmVars
        \/ /\ ~known
           /\ s.doubt = 0
           /\ sent = {Vote(m, TRUE)}
           /\ Force(r, [s EXCEPT !.doubt = t])
        \/ /\ ~known
           /\ sent = {Vote(m, FALSE)}
           /\ Write(r, AsAborted(s, t))
     /\ Has(rm'[r], doubt, commits)
  /\ Send(sent)
  /\ UNCHANGED <<up, last, tmVars, decided>>

\* A commit arrives for the transaction in doubt or for one that is already committed. The resource manager acknowledges
\* it after it is durable.
HandleCommit(m, sent, doubt, commits, applied) ==
  LET r == m.mdest
      t == m.mtxn
      s == rm[r]
  IN /\ Arrives(m, "Commit")
     /\ IF HasCommitted(s, t)
        THEN /\ applied = <<>>
             /\ UNCHANGED rmVars
        ELSE /\ s.doubt = t
             /\ applied = <<t>>
             /\ Force(r, AsCommitted(s, t))
     /\ sent = {Reply(m, "Ack")}
     /\ Has(rm'[r], doubt, commits)
  /\ Send(sent)
  /\ UNCHANGED <<up, last, tmVars, decided>>

\* An abort of a committed transaction is the answer to a late vote and has no effect. An abort
\* record needs no sync: if it is lost, the resource manager receives the same answer again.
HandleAbort(m, doubt, commits) ==
  LET r == m.mdest
      t == m.mtxn
      s == rm[r]
  IN /\ Arrives(m, "Abort")
     /\ IF HasCommitted(s, t) \/ t \in s.aborted THEN UNCHANGED rmVars ELSE Write(r, AsAborted(s, t))
     /\ Has(rm'[r], doubt, commits)
  /\ UNCHANGED <<messages, up, last, tmVars, decided>>

\* A resource manager asks for the outcome of the transaction in doubt.
Inquire(i, sent) ==
  /\ i \in up
  /\ rm[i].doubt # 0
  /\ sent = {Message("Inquiry", rm[i].doubt, i, TM)}
  /\ Send(sent)
  /\ UNCHANGED <<up, last, tmVars, rmVars, decided>>

-----------------------------------------------------------------------------
\* Disks and crashes.

\* The disk of node i is synced.
Synced(i) ==
  /\ i \in up
  /\ IF i = TM
     THEN logged' = remembered /\ UNCHANGED rmVars
     ELSE disk' = [disk EXCEPT ![i] = rm[i]] /\ UNCHANGED <<rm, logged>>
  /\ UNCHANGED <<messages, up, last, preparing, yes, remembered, acks, decided>>

\* Unsynced writes may survive a crash.
CrashTM(kept) ==
  /\ preparing' = 0
  /\ yes' = {}
  /\ acks' = {}
  /\ logged' = IF kept THEN remembered ELSE logged
  /\ remembered' = logged'
  /\ UNCHANGED rmVars

CrashRM(i, kept) ==
  /\ disk' = IF kept THEN [disk EXCEPT ![i] = rm[i]] ELSE disk
  /\ rm' = IF kept THEN rm ELSE [rm EXCEPT ![i] = disk[i]]
  /\ UNCHANGED tmVars

Crash(i, kept) ==
  /\ i \in up
  /\ up' = up \ {i}
  /\ IF i = TM THEN CrashTM(kept) ELSE CrashRM(i, kept)
  /\ UNCHANGED <<messages, last, decided>>

Restart(i) ==
  /\ i \notin up
  /\ up' = up \cup {i}
  /\ UNCHANGED <<messages, last, tmVars, rmVars, decided>>

\* The state that the manager or a resource manager loads from its disk.
ManagerRestarted(commits, count) ==
  /\ remembered = commits
  /\ count = Len(decided)
  /\ Restart(TM)

ResourceRestarted(i, doubt, commits) ==
  /\ Has(rm[i], doubt, commits)
  /\ Restart(i)

-----------------------------------------------------------------------------
\* The complete system.

Nothing == [doubt |-> 0, committed |-> <<>>, aborted |-> {}]

Init ==
  /\ messages = {}
  /\ up = Node
  /\ last = 0
  /\ preparing = 0
  /\ yes = {}
  /\ remembered = {}
  /\ logged = {}
  /\ acks = {}
  /\ rm = [r \in RM |-> Nothing]
  /\ disk = [r \in RM |-> Nothing]
  /\ decided = <<>>

\* For model checking: a node handles a message correctly.
Receive(m) ==
  \/ \E sent \in {{}, {Outcome(m)}} : HandleVote(m, sent) \/ HandleInquiry(m, sent)
  \/ HandleAck(m)
  \/ m.mtype = "Prepare" /\ \E sent \in {{}, {Vote(m, TRUE)}, {Vote(m, FALSE)}}, doubt \in {0} \cup Transaction :
       HandlePrepare(m, sent, doubt, Len(rm[m.mdest].committed))
  \/ m.mtype = "Commit" /\ \E applied \in {<<>>, <<m.mtxn>>} :
       LET s == rm[m.mdest] IN
       HandleCommit(m, {Reply(m, "Ack")}, Resolved(s, m.mtxn), Len(s.committed) + Len(applied), applied)
  \/ m.mtype = "Abort" /\ \E doubt \in {0, rm[m.mdest].doubt} :
       HandleAbort(m, doubt, Len(rm[m.mdest].committed))

Act(i) ==
  \/ Synced(i)
  \/ \E kept \in BOOLEAN : Crash(i, kept)
  \/ IF i = TM
     THEN ManagerRestarted(remembered, Len(decided))
     ELSE \/ Inquire(i, {Message("Inquiry", rm[i].doubt, i, TM)})
          \/ ResourceRestarted(i, rm[i].doubt, Len(rm[i].committed))

Next ==
  \/ \E i \in Node : Act(i)
  \/ \E t \in Transaction : Begin(t) \/ Commit(t, Len(decided) + 1, RM) \/ Abort(t) \/ Forget(t)
  \/ \E t \in remembered, r \in RM : Resend({Message("Commit", t, TM, r)})
  \/ \E m \in messages : Receive(m)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Invariants.

\* If one node commits a transaction, no other node aborts it.
Agreement == \A k \in 1..Len(decided), r \in RM : decided[k] \notin rm[r].aborted

\* All resource managers commit the transactions that the manager has committed, in the same order.
SameOrder == \A r \in RM : LET n == Len(rm[r].committed) IN
  n <= Len(decided) /\ rm[r].committed = SubSeq(decided, 1, n)

\* Committed transactions are never lost: each disk contains them or the resource manager waits for their outcome.
Durability == \A r \in RM : LET n == Len(disk[r].committed) IN
  n = Len(decided) \/ (n + 1 = Len(decided) /\ disk[r].doubt = decided[n + 1])

\* The manager can answer every resource manager that waits for a commit.
Remembered == \A r \in RM : \A k \in 1..Len(decided) : rm[r].doubt = decided[k] => decided[k] \in logged

-----------------------------------------------------------------------------
\* What must happen once faults stop. A message may be lost, so only steps without a message are fair.

Fairness ==
  /\ WF_vars(Commit(preparing, Len(decided) + 1, RM))
  /\ WF_vars(\E t \in remembered : Forget(t))

Termination == \A r \in RM : rm[r].doubt # 0 ~> rm[r].doubt = 0

-----------------------------------------------------------------------------
\* The coverage view: each resource manager's state relative to the manager, without
\* transaction numbers.

Min(a, b) == IF a < b THEN a ELSE b

Standing(t) ==
  IF t = 0 THEN "none"
  ELSE IF t = preparing THEN "preparing"
  ELSE IF t \in remembered THEN "committed"
  ELSE "unknown"

View ==
  <<up,
    preparing = 0,
    yes,
    Min(Cardinality(remembered), 2),
    remembered = logged,
    [r \in RM |->
       <<Standing(rm[r].doubt),
         Standing(disk[r].doubt),
         Min(Len(decided) - Len(rm[r].committed), 1),
         Min(Cardinality({ack \in acks : ack[2] = r}), 2),
         preparing \in rm[r].aborted>>]>>

\* The state without any abstraction, apart from its messages, for `bench.py experiment`.
RawView == <<up, last, preparing, yes, remembered, logged, acks, rm, disk, decided>>

=============================================================================
