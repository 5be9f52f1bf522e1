------------------------ MODULE BallotLeaderElection ------------------------
(***************************************************************************)
(* Ballot Leader Election: servers send heartbeats in rounds and select a  *)
(* leader that a quorum can follow.                                        *)
(***************************************************************************)
EXTENDS OmniPaxosLinks

HeartbeatRequest(i, j, round) == [mtype |-> "HeartbeatRequest", mround |-> round, msource |-> i, mdest |-> j]

HeartbeatReply(m, b) ==
  [mtype   |-> "HeartbeatReply",
   mround  |-> m.mround,
   msource |-> m.mdest,
   mdest   |-> m.msource,
   mballot |-> b.ballot,
   mleader |-> b.leader,
   mhappy  |-> b.happy]

Heartbeats(i, round) == <<ToOthers(i, LAMBDA j : HeartbeatRequest(i, j, round))>>

HandleHeartbeatRequest(m, sent) ==
  /\ Arrives(m, "HeartbeatRequest")
  /\ sent = <<{HeartbeatReply(m, ble[m.mdest])}>>
  /\ net' = AfterSending(WithoutFirst(m), m.mdest, sent)
  /\ UNCHANGED <<up, disk, paxos, ble, chosen>>

HandleHeartbeatReply(m) ==
  /\ Arrives(m, "HeartbeatReply")
  /\ ble' = IF m.mround = ble[m.mdest].round THEN [ble EXCEPT ![m.mdest].replies = Append(@, m)] ELSE ble
  /\ net' = WithoutFirst(m)
  /\ UNCHANGED <<up, disk, paxos, chosen>>

-----------------------------------------------------------------------------
Replies(b) == {b.replies[k] : k \in 1..Len(b.replies)}

\* The latest ballot whose server leads or wants to lead.
Leader(b) ==
  LET ballots == {b.leader} \cup {r.mballot : r \in Replies(b)} IN
  CHOOSE n \in ballots : \A o \in ballots : o <= n

\* Whether a server accepts its leader. It accepts itself if a quorum can follow it or if another server has a later
\* leader. Otherwise, it must receive heartbeats from the leader, which must accept itself.
IsHappy(b, leader) ==
  IF leader = b.ballot
  THEN \/ IsQuorum(1 + Len(SelectSeq(b.replies, LAMBDA r : r.mleader <= b.ballot)))
       \/ \E r \in Replies(b) : r.mleader > b.ballot /\ r.mhappy
  ELSE \E r \in Replies(b) : r.mballot = leader /\ r.mhappy

\* A heartbeat round ends, and the next one starts. A server starts a new ballot if it and a quorum
\* of others accept no leader. A promise to a later leader prevents this.
NextRound(i) ==
  LET b == ble[i]
      leader == Leader(b)
      happy == IsHappy(b, leader)
      takes == ~happy /\ IsQuorum(Len(b.replies) + 1) /\ \A r \in Replies(b) : ~r.mhappy
      mine == IF takes THEN NextBallot(leader, Pid(b.ballot)) ELSE b.ballot
      new == [ballot |-> mine,
              leader |-> IF takes THEN mine ELSE leader,
              happy |-> happy \/ takes,
              round |-> b.round + 1,
              replies |-> <<>>]
      promise == disk[i].promise
  IN IF promise > new.leader
     THEN [new EXCEPT
             !.leader = promise,
             !.happy = TRUE,
             !.ballot = IF Pid(promise) = Pid(@) THEN promise ELSE @]
     ELSE new

=============================================================================
