--------------------------- MODULE OmniPaxosSteps ---------------------------
(***************************************************************************)
(* The actions of Omni-Paxos. Each event of the implementation is a step   *)
(* of the action with the same name. The parameters of an action are the   *)
(* received message, the sent messages (a sequence of sets) and the        *)
(* reported contents of the disk after the step.                           *)
(***************************************************************************)
EXTENDS SequencePaxos, BallotLeaderElection

\* The server did exactly what the event reports.
Seen(does, sent, promise, accepted, decided, length) ==
  /\ does.sent = sent
  /\ does.disk.promise = promise
  /\ does.disk.accepted = accepted
  /\ does.disk.decided = decided
  /\ Len(does.disk.log) = length

\* A server handles a message. If it decides more entries than were ever decided, these entries are chosen.
React(m, does) ==
  LET i == m.mdest
      d == does.disk
  IN /\ disk' = Set(disk, i, d)
     /\ paxos' = Set(paxos, i, does.paxos)
     /\ net' = AfterSending(WithoutFirst(m), i, does.sent)
     /\ chosen' = IF d.decided > Len(chosen) THEN SubSeq(d.log, 1, d.decided) ELSE chosen
     /\ UNCHANGED <<up, ble>>

-----------------------------------------------------------------------------
\* Messages of Sequence Paxos, and the reported effects on the receiver.

Handles(m, does, sent, promise, accepted, decided, length) ==
  Seen(does, sent, promise, accepted, decided, length) /\ React(m, does)

HandlePrepareReq(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "PrepareReq")
  /\ LET does == OnPrepareReq(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandlePrepare(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "Prepare")
  /\ LET does == OnPrepare(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandlePromise(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "Promise")
  /\ LET does == OnPromise(m) IN Handles(m, does, sent, promise, accepted, decided, length)

\* A server receives messages only from leaders to which it has promised its ballot.
HandleAcceptSync(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "AcceptSync")
  /\ m.mballot <= disk[m.mdest].promise
  /\ LET does == OnAcceptSync(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandleAcceptDecide(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "AcceptDecide")
  /\ m.mballot <= disk[m.mdest].promise
  /\ LET does == OnAcceptDecide(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandleDecide(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "Decide")
  /\ m.mballot <= disk[m.mdest].promise
  /\ LET does == OnDecide(m) IN Handles(m, does, sent, promise, accepted, decided, length)

\* A majority of all servers decides.
HandleAccepted(m, sent, promise, accepted, decided, length, voters) ==
  /\ Arrives(m, "Accepted")
  /\ voters = Server
  /\ LET does == OnAccepted(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandleNotAccepted(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "NotAccepted")
  /\ LET does == OnNotAccepted(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandleProposalForward(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "ProposalForward")
  /\ LET does == OnProposalForward(m) IN Handles(m, does, sent, promise, accepted, decided, length)

HandleHello(m, sent, promise, accepted, decided, length) ==
  /\ Arrives(m, "Hello")
  /\ LET does == OnHello(m) IN Handles(m, does, sent, promise, accepted, decided, length)

-----------------------------------------------------------------------------
\* Clients and clocks.

\* A client appends a value to server i's log.
ClientAppend(i, v, sent, promise, accepted, decided, length) ==
  LET does == Proposed(i, disk[i], paxos[i], <<v>>) IN
  /\ i \in up
  /\ Seen(does, sent, promise, accepted, decided, length)
  /\ disk' = Set(disk, i, does.disk)
  /\ paxos' = Set(paxos, i, does.paxos)
  /\ net' = AfterSending(net, i, sent)
  /\ UNCHANGED <<up, ble, chosen>>

\* Server i applies decided entries.
Apply(i, first, entries) ==
  /\ i \in up
  /\ first + Len(entries) - 1 = disk[i].decided
  /\ entries = After(SubSeq(disk[i].log, 1, disk[i].decided), first - 1)
  /\ UNCHANGED vars

\* Server i's clock ticks, and a heartbeat round ends. The server becomes the leader if its own
\* ballot is the latest one that it has promised. It may resend messages that may have been lost.
Tick(i, sent, promise, accepted, decided, length) ==
  LET b == NextRound(i)
      leads == b.leader = b.ballot /\ b.ballot > disk[i].promise
      does == IF leads THEN Elected(i, disk[i], paxos[i], b.ballot) ELSE Does(disk[i], paxos[i], <<>>)
      again == Again(i, does)
      heartbeats == Heartbeats(i, b.round)
  IN /\ i \in up
     /\ \/ sent = does.sent \o heartbeats
        \/ again # {} /\ sent = does.sent \o <<again>> \o heartbeats
     /\ Seen(does, does.sent, promise, accepted, decided, length)
     /\ ble' = [ble EXCEPT ![i] = b]
     /\ disk' = Set(disk, i, does.disk)
     /\ paxos' = Set(paxos, i, does.paxos)
     /\ net' = AfterSending(net, i, sent)
     /\ UNCHANGED <<up, chosen>>

\* The application asks server i to lead a ballot after its promise. The election learns about it in the next Tick.
TakeOver(i, sent, promise, accepted, decided, length) ==
  LET does == Elected(i, disk[i], paxos[i], NextBallot(disk[i].promise, Pid(ble[i].ballot))) IN
  /\ i \in up
  /\ Seen(does, sent, promise, accepted, decided, length)
  /\ disk' = Set(disk, i, does.disk)
  /\ paxos' = Set(paxos, i, does.paxos)
  /\ net' = AfterSending(net, i, sent)
  /\ UNCHANGED <<up, ble, chosen>>

-----------------------------------------------------------------------------
\* Starting and crashing. A restarted server asks its leader for a Prepare. It never continues to lead a ballot that it
\* led before.

Started(i, ballot, sent) ==
  /\ i \notin up
  /\ ble[i].ballot = 0
  /\ ballot \div Width = 1
  /\ \A j \in Server : ble[j].ballot = 0 \/ Pid(ble[j].ballot) # Pid(ballot)
  /\ sent = Heartbeats(i, 1)
  /\ up' = up \cup {i}
  /\ ble' = [ble EXCEPT ![i] = [ballot |-> ballot, leader |-> ballot, happy |-> TRUE, round |-> 1, replies |-> <<>>]]
  /\ net' = AfterSending(net, i, sent)
  /\ UNCHANGED <<disk, paxos, chosen>>

Crash(i) ==
  /\ i \in up
  /\ up' = up \ {i}
  /\ paxos' = [paxos EXCEPT ![i] = Fresh("recover")]
  /\ ble' = [ble EXCEPT ![i] = [ballot |-> @.ballot, leader |-> 0, happy |-> FALSE, round |-> 0, replies |-> <<>>]]
  /\ UNCHANGED <<net, disk, chosen>>

Recovery(i) ==
  <<ToOthers(i, LAMBDA j : Hello(i, j)), ToOthers(i, LAMBDA j : PrepareReq(i, j, disk[i]))>> \o Heartbeats(i, 1)

Restarted(i, sent, promise, accepted, decided, length) ==
  LET pid == Pid(ble[i].ballot)
      ballot == IF disk[i].promise = 0 THEN Width + pid ELSE pid
      leader == IF disk[i].promise = 0 THEN ballot ELSE disk[i].promise
  IN /\ i \notin up
     /\ pid # 0
     /\ Seen(Does(disk[i], paxos[i], sent), sent, promise, accepted, decided, length)
     /\ sent = Recovery(i)
     /\ up' = up \cup {i}
     /\ ble' = [ble EXCEPT ![i] = [ballot |-> ballot, leader |-> leader, happy |-> TRUE, round |-> 1, replies |-> <<>>]]
     /\ net' = AfterSending(net, i, sent)
     /\ UNCHANGED <<disk, paxos, chosen>>

=============================================================================
