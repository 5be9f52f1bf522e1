-------------------------------- MODULE CRaft --------------------------------
(***************************************************************************)
(* The differences between C-Raft (libraft) and Raft.tla. A log starts     *)
(* with the configuration, in term 1. A new leader appends no entry. A     *)
(* server that knows a leader refuses all votes, whatever their term is. A *)
(* server considers the later term in a response only if it waits for this *)
(* response.                                                               *)
(*                                                                         *)
(* C-Raft violates Raft in four ways. The spec ignores such a known bug if *)
(* KnownBugs contains its name: SuccessEchoesLastIndex and                 *)
(* RefusalReadsAsSuccess (in this module), OldTermCommitted and            *)
(* NextIndexNotAboveMatch (in Raft.tla).                                   *)
(***************************************************************************)
EXTENDS RaftPaper

CRaftInitialLog == <<[term |-> 1, value |-> 0]>>

CRaftFirstEntries(term) == <<>>

CRaftHeeds(i, m) == state[i] = IF m.mtype = "VoteResponse" THEN "Candidate" ELSE "Leader"

-----------------------------------------------------------------------------
\* The number of entries in the log of server m.mdest that an accepted AppendRequest covers. Later entries may come from
\* another leader.
Vouched(m) == m.mprevLogIndex + Len(m.mentries)

\* A reply that waits for the disk covers the written entries, which end with the request's entries.
CRaftAppendReply(m) ==
  LET l == log[m.mdest] IN
  IF Attaches(m)
  THEN AppendResponse(m, TRUE,
                      IF "SuccessEchoesLastIndex" \in KnownBugs
                      THEN Len(Merge(l, m.mprevLogIndex, m.mentries)) ELSE Vouched(m), 0, 0, 0)
  ELSE AppendResponse(m, FALSE, m.mprevLogIndex, Len(l), 0, 0)

\* The answer to a request from an earlier term. C-Raft's message counts as a success unless it names an
\* index above 0 as refused, so the refusal of a request that starts at the first entry looks like a success.
Refusal(m) ==
  LET last == Len(log[m.mdest]) IN
  InOwnTerm(IF m.mprevLogIndex = 0 /\ "RefusalReadsAsSuccess" \in KnownBugs
            THEN AppendResponse(m, TRUE, last, 0, 0, 0)
            ELSE AppendResponse(m, FALSE, m.mprevLogIndex, last, 0, 0))

\* If reply is Nil, the reply waits for the disk.
ReceiveAppendRequest(m, reply) ==
  IF m.mterm < currentTerm[m.mdest]
  THEN /\ reply # Nil
       /\ ~reply.msuccess \/ "RefusalReadsAsSuccess" \in KnownBugs
       /\ reply = Refusal(m)
       /\ Refuse(m, reply)
  ELSE IF reply = Nil
  THEN HandleAppendRequest(m, AppendReply(m), TRUE)
  ELSE /\ (reply.msuccess => reply.mindex <= Vouched(m)) \/ "SuccessEchoesLastIndex" \in KnownBugs
       /\ HandleAppendRequest(m, reply, FALSE)

ReceiveVoteRequest(m, reply) ==
  LET i == m.mdest IN
  IF m.mterm < currentTerm[i] \/ leader[i] # Nil
  THEN /\ reply = InOwnTerm(VoteResponse(m, FALSE))
       /\ Refuse(m, reply)
  ELSE HandleVoteRequest(m, reply, FALSE)

-----------------------------------------------------------------------------
\* For model checking.
CRaftReceive(m) ==
  \/ /\ m.mtype = "VoteRequest"
     /\ \/ \E granted \in BOOLEAN : ReceiveVoteRequest(m, VoteResponse(m, granted))
        \/ ReceiveVoteRequest(m, InOwnTerm(VoteResponse(m, FALSE)))
  \/ /\ m.mtype = "AppendRequest"
     /\ \/ ReceiveAppendRequest(m, Nil)
        \/ ReceiveAppendRequest(m, AppendReply(m))
        \/ ReceiveAppendRequest(m, Refusal(m))
  \/ m.mtype \in {"VoteResponse", "AppendResponse"} /\ Receive(m)

CRaftNext ==
  \/ \E i \in Server : Act(i) \/ Resign(i)
  \/ \E m \in messages : CRaftReceive(m)

=============================================================================
