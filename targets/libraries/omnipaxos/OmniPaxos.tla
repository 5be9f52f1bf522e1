----------------------------- MODULE OmniPaxos ------------------------------
(***************************************************************************)
(* Omni-Paxos (Ng, Haridi and Carbone, "Omni-Paxos: Breaking the Barriers  *)
(* of Partial Connectivity", EuroSys 2023). Sequence Paxos replicates a    *)
(* log, and Ballot Leader Election selects its leader with heartbeats.     *)
(* There is no reconfiguration, and there are no snapshots.                *)
(*                                                                         *)
(* This module contains the complete system and its invariants.            *)
(* OmniPaxosSteps.tla contains the actions.                                *)
(***************************************************************************)
EXTENDS OmniPaxosSteps

CONSTANT Value  \* Client values in model checking.

Init ==
  /\ net = [i \in Server |-> [j \in Server |-> <<>>]]
  /\ up = {}
  /\ disk = [i \in Server |-> [promise |-> 0, accepted |-> 0, log |-> <<>>, decided |-> 0]]
  /\ paxos = [i \in Server |-> Fresh("none")]
  /\ ble = [i \in Server |-> [ballot |-> 0, leader |-> 0, happy |-> FALSE, round |-> 0, replies |-> <<>>]]
  /\ chosen = <<>>

\* For model checking: a server correctly handles the next message on a link.
On(m) ==
  CASE m.mtype = "PrepareReq" -> OnPrepareReq(m)
    [] m.mtype = "Prepare" -> OnPrepare(m)
    [] m.mtype = "Promise" -> OnPromise(m)
    [] m.mtype = "AcceptSync" -> OnAcceptSync(m)
    [] m.mtype = "AcceptDecide" -> OnAcceptDecide(m)
    [] m.mtype = "Decide" -> OnDecide(m)
    [] m.mtype = "Accepted" -> OnAccepted(m)
    [] m.mtype = "NotAccepted" -> OnNotAccepted(m)
    [] m.mtype = "ProposalForward" -> OnProposalForward(m)
    [] m.mtype = "Hello" -> OnHello(m)

Receive(m) ==
  \/ HandleHeartbeatRequest(m, <<{HeartbeatReply(m, ble[m.mdest])}>>)
  \/ HandleHeartbeatReply(m)
  \/ /\ m.mtype \notin {"HeartbeatRequest", "HeartbeatReply"}
     /\ Arrives(m, m.mtype)
     /\ React(m, On(m))

\* All servers start before anything else happens.
Begin == \E i \in Server :
  LET ballot == Width + Cardinality(up) + 1 IN
  (\A j \in Server : ble[j].ballot < ballot) /\ Started(i, ballot, Heartbeats(i, 1))

Act(i) ==
  \/ LET b == NextRound(i)
         leads == b.leader = b.ballot /\ b.ballot > disk[i].promise
         does == IF leads THEN Elected(i, disk[i], paxos[i], b.ballot) ELSE Does(disk[i], paxos[i], <<>>)
         d == does.disk
         again == IF Again(i, does) = {} THEN <<>> ELSE <<Again(i, does)>>
     IN \E sent \in {does.sent, does.sent \o again} :
          Tick(i, sent \o Heartbeats(i, b.round), d.promise, d.accepted, d.decided, Len(d.log))
  \/ \E v \in Value :
       LET does == Proposed(i, disk[i], paxos[i], <<v>>)
           d == does.disk
       IN ClientAppend(i, v, does.sent, d.promise, d.accepted, d.decided, Len(d.log))
  \/ Crash(i)
  \/ LET d == disk[i] IN Restarted(i, Recovery(i), d.promise, d.accepted, d.decided, Len(d.log))

Next ==
  \/ Begin
  \/ (\A i \in Server : ble[i].ballot # 0) /\ \E i \in Server : Act(i)
  \/ (\A i \in Server : ble[i].ballot # 0) /\ \E i, j \in Server :
       net[i][j] # <<>> /\ (Receive(Head(net[i][j])) \/ DropMessage(i, j, Head(net[i][j])))

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Invariants.

\* Servers never decide different entries.
Agreement ==
  \A i \in Server : LET n == disk[i].decided IN
    n = 0 \/ (n <= Len(chosen) /\ n <= Len(disk[i].log) /\ SubSeq(disk[i].log, 1, n) = SubSeq(chosen, 1, n))

\* A quorum stores all chosen entries.
Chosen ==
  chosen = <<>> \/ IsQuorum(Cardinality({i \in Server :
    Len(disk[i].log) >= Len(chosen) /\ SubSeq(disk[i].log, 1, Len(chosen)) = chosen}))

\* The latest leader has all chosen entries.
LeaderCompleteness ==
  \A i \in Server :
    paxos[i].phase = "lead" /\ (\A j \in Server : disk[j].promise <= disk[i].promise)
    => Len(disk[i].log) >= Len(chosen) /\ SubSeq(disk[i].log, 1, Len(chosen)) = chosen

\* No server accepts entries in a ballot that is later than its promise.
PromiseKept == \A i \in Server : disk[i].accepted <= disk[i].promise

-----------------------------------------------------------------------------
\* What must happen once faults stop. A server reacts to a message in one step, so no step needs fairness.

\* A follower notices a lost message of its session only when the next one arrives: see FINDINGS.md.
HasLostMessage(i) ==
  /\ paxos[i].phase = "follow"
  /\ \E j \in Server : paxos[j].phase = "lead" /\ disk[j].promise = disk[i].promise /\ paxos[j].seqs[i] # paxos[i].seq

\* A server that has promised a later ballot does not follow a leader that works: see FINDINGS.md.
IsLeftOut(i) ==
  \E j \in Server :
    /\ paxos[j].phase = "lead"
    /\ disk[j].promise < disk[i].promise
    /\ IsQuorum(Cardinality({k \in Server : disk[k].promise = disk[j].promise}))

\* A follower ignores the Prepare of its own leader, which has forgotten the promise: see FINDINGS.md.
IgnoresPrepare(i) ==
  /\ paxos[i].phase = "follow"
  /\ \E j \in Server : paxos[j].phase = "lead" /\ disk[j].promise = disk[i].promise /\ paxos[j].promises[i].state = "no"

ServingNodes == {i \in Server : ~IsLeftOut(i) /\ ~IgnoresPrepare(i)}

CatchUp == \A i \in Server : []<>(disk[i].decided = Len(chosen) \/ HasLostMessage(i) \/ i \notin ServingNodes)

-----------------------------------------------------------------------------
\* The coverage view: each server's state. Ballots are relative to the latest ballot, and indices
\* have an upper limit.

View ==
  LET newest == CHOOSE i \in Server : \A j \in Server : disk[j].promise <= disk[i].promise
      top == disk[newest].promise
  IN [i \in Server |->
       LET d == disk[i] IN
       <<IF i \in up THEN paxos[i].phase ELSE "down",
         d.promise = top,
         IF d.accepted = top THEN 0 ELSE IF d.accepted = d.promise THEN 1 ELSE 2,
         Min(Len(d.log), 2),
         Min(Len(d.log) - d.decided, 1)>>]

=============================================================================
