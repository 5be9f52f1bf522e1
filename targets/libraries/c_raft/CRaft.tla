-------------------------------- MODULE CRaft -------------------------------
(***************************************************************************)
(* C-Raft (libraft). The modules that this one extends describe how it     *)
(* differs from Raft.tla, and the configuration puts their operators in    *)
(* place.                                                                  *)
(*                                                                         *)
(* The spec ignores a known bug if KnownBugs contains its name. README.md  *)
(* describes the bugs.                                                     *)
(***************************************************************************)
EXTENDS CRaftElections, CRaftReplication

-----------------------------------------------------------------------------
\* For model checking: elections and replication with slow disks.

VoteRequestsFor(i, last) ==
  {[m EXCEPT !.mlastLogIndex = last, !.mlastLogTerm = TermAt(log[i], last)] : m \in VoteRequests(i, currentTerm[i] + 1)}

\* A server begins to write in the same step in which it changes its log.
MustWrite(i) == log[i] # IF IsWriting(i) THEN durable[i].pending[Len(durable[i].pending)].log ELSE durable[i].log

CRaftAct(i) ==
  \/ \E last \in Stored(i)..Len(log[i]) : Timeout(i, VoteRequestsFor(i, last))
  \/ ~IsWriting(i) /\ BecomeLeader(i)
  \/ Resign(i)
  \/ \E v \in Value : ClientRequest(i, v)
  \/ \E j \in Server \ {i} : \E prev \in (nextIndex[i][j] - 1)..Len(log[i]) :
       state[i] = "Leader" /\ Send(i, {AppendRequest(i, j, prev, Len(log[i]))})
  \/ \E c \in 1..Len(log[i]) : AdvanceCommit(i, c)
  \/ CompleteWrites(i, 1)
  \/ \E kept \in BOOLEAN : Crash(i, kept)
  \/ Restart(i, 1)

CRaftReceive(m) ==
  LET i == m.mdest IN
  \/ /\ m.mtype = "VoteRequest"
     /\ \E reply \in {VoteResponse(m, TRUE), VoteResponse(m, FALSE), InOwnTerm(VoteResponse(m, FALSE))} :
          ReceiveVoteRequest(m, reply)
  \/ /\ m.mtype = "AppendRequest"
     /\ \/ ReceiveAppendRequest(m, Nil, Vouched(m), commitIndex[i])
        \/ ReceiveAppendRequest(m, Success(m, Min(Vouched(m), Stored(i))), Len(log[i]), CommitAfter(m))
        \/ ReceiveAppendRequest(m, Failure(m, m.mprevLogIndex, Len(log[i])), Len(log[i]), commitIndex[i])
        \/ ReceiveAppendRequest(m, Refusal(m), Len(log[i]), commitIndex[i])
  \/ /\ m.mtype = "AppendRequest" /\ m.mterm = currentTerm[i] /\ leader[i] = m.msource
     /\ AcknowledgeEntries(m, Success(m, Vouched(m)), CommitAfter(m))
  \/ m.mtype \in {"VoteResponse", "AppendResponse"} /\ Receive(m)

CRaftNext ==
  IF \E i \in Server : MustWrite(i)
  THEN \E i \in Server : MustWrite(i) /\ QueueWrite(i)
  ELSE \/ \E i \in Server : CRaftAct(i)
       \/ \E m \in messages : CRaftReceive(m)

=============================================================================
