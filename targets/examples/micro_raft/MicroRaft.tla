----------------------------- MODULE MicroRaft ------------------------------
(***************************************************************************)
(* Raft (Ongaro and Ousterhout, "In Search of an Understandable Consensus  *)
(* Algorithm", 2014) with disks that are synced after each write. It has   *)
(* reads that a quorum confirms (Ongaro's thesis, 6.4), compacted logs (5) *)
(* and single-server changes (4.1, with the correction that a leader first *)
(* commits an entry of its term). Modules in specs/raft contain the parts  *)
(* that all Raft targets share.                                            *)
(*                                                                         *)
(* Each event of the implementation is a step of the action with the same  *)
(* name. The parameters of an action are decisions that the server does    *)
(* not make itself, and the reported state after the step.                 *)
(***************************************************************************)
EXTENDS MicroRaftReplication, RaftSafety

CONSTANT Request  \* Client requests in model checking: integers above 0.

-----------------------------------------------------------------------------
\* The state machine and the clients.

\* Server i applies committed entries. `effects` are the requests that changed the state machine.
Apply(i, first, entries, effects) ==
  LET last == first + Len(entries) - 1 IN
  /\ state[i] # "Down"
  /\ first = applied[i] + 1
  /\ last <= commitIndex[i]
  /\ entries = SubSeq(log[i], first, last)
  /\ effects = Effects(log[i], applied[i], last)
  /\ applied' = [applied EXCEPT ![i] = last]
  /\ UNCHANGED <<messages, diskVars, roleVars, commitIndex, committed>>

\* A client's write is acknowledged after it has been applied.
Acknowledge(i, v) ==
  /\ \E k \in 1..applied[i] : log[i][k].request = v
  /\ UNCHANGED vars

\* Server i replaces its applied entries with a snapshot.
Compact(i, last, lastTerm) ==
  /\ last > base[i]
  /\ last <= applied[i]
  /\ lastTerm = TermAt(log[i], last)
  /\ base' = [base EXCEPT ![i] = last]
  /\ UNCHANGED <<messages, currentTerm, votedFor, log, roleVars, commitVars>>

\* A client sends a read to leader i.
ClientRead(i, r) ==
  /\ state[i] = "Leader"
  /\ HasCommitted(i)
  /\ reads' = [reads EXCEPT ![i] = Append(@, [id |-> r, floor |-> Len(committed), acks |-> {i}])]
  /\ UNCHANGED <<messages, diskVars, state, votesGranted, matchIndex, commitVars>>

\* Leader i answers its oldest read with the state machine. The answer must contain everything that was committed when
\* the read arrived.
ReadDone(i, r, result) ==
  /\ reads[i] # <<>>
  /\ LET read == Head(reads[i]) IN
     /\ read.id = r
     /\ IsQuorum(read.acks, Members(i))
     /\ applied[i] >= read.floor
  /\ result = Machine(log[i], applied[i])
  /\ reads' = [reads EXCEPT ![i] = Tail(@)]
  /\ UNCHANGED <<messages, diskVars, state, votesGranted, matchIndex, commitVars>>

-----------------------------------------------------------------------------
\* Crashes. The data on the disk survive. A snapshot is committed and applied.

Crash(i) ==
  /\ state[i] # "Down"
  /\ state' = [state EXCEPT ![i] = "Down"]
  /\ LeaveOffice(i)
  /\ commitIndex' = Set(commitIndex, i, base[i])
  /\ applied' = Set(applied, i, base[i])
  /\ UNCHANGED <<messages, diskVars, committed>>

Restarted(i, term, vote, base_, last, lastTerm) ==
  /\ state[i] = "Down"
  /\ currentTerm[i] = term
  /\ votedFor[i] = vote
  /\ base[i] = base_
  /\ Has(log[i], last, lastTerm)
  /\ state' = [state EXCEPT ![i] = "Follower"]
  /\ UNCHANGED <<messages, diskVars, votesGranted, leaderVars, commitVars>>

-----------------------------------------------------------------------------
\* The complete system.

Init ==
  /\ StartWith(<<>>)
  /\ base = [i \in Server |-> 0]
  /\ applied = [i \in Server |-> 0]

\* For model checking: a server handles a message correctly.
Receive(m) ==
  \/ m.mtype = "VoteRequest" /\ \E granted \in BOOLEAN :
       HandleVoteRequest(m, VoteResponse(m, Max(m.mterm, currentTerm[m.mdest]), granted))
  \/ HandleVoteResponse(m)
  \/ HandleAppendResponse(m)
  \/ m.mtype = "AppendRequest" /\
       \E l \in {log[m.mdest], IF Attaches(m) THEN Merge(log[m.mdest], m.mprevLogIndex, m.mentries) ELSE log[m.mdest]},
          commit \in {commitIndex[m.mdest], CommitAfter(m)} :
         HandleAppendRequest(m, AppendReply(m), Len(l), LastTerm(l), commit)
  \/ m.mtype = "SnapshotRequest" /\
       LET i == m.mdest
           current == m.mterm >= currentTerm[i]
           reply == AppendResponse(m, Max(m.mterm, currentTerm[i]), current, m.mlastIndex, 0, IF current THEN m.mread ELSE 0)
       IN \E l \in {log[i], LogWithSnapshot(m)}, commit \in {commitIndex[i], m.mlastIndex} :
            HandleSnapshotRequest(m, reply, Len(l), LastTerm(l), commit, MembersAt(l, Len(l)))

Replicate(i, j) ==
  \/ \E prev, last \in base[i]..Len(log[i]) : prev <= last /\ Send(i, {AppendRequest(i, j, prev, last)})
  \/ Send(i, {SnapshotRequest(i, j)})

ReadsSeen == UNION {{reads[i][k].id : k \in 1..Len(reads[i])} : i \in Server}

Act(i) ==
  \/ Timeout(i, VoteRequests(i, currentTerm[i] + 1))
  \/ BecomeLeader(i)
  \/ \E v \in Request : ClientRequest(i, v)
  \/ \E v \in Request, members \in SUBSET Server : ChangeMembers(i, v, members)
  \/ \E j \in Server \ {i} : Replicate(i, j)
  \/ \E c \in 1..Len(log[i]) : AdvanceCommit(i, c)
  \/ StepDown(i)
  \/ \E last \in (applied[i] + 1)..commitIndex[i] :
       Apply(i, applied[i] + 1, SubSeq(log[i], applied[i] + 1, last), Effects(log[i], applied[i], last))
  \/ Compact(i, applied[i], TermAt(log[i], applied[i]))
  \/ \E r \in Request : r \notin ReadsSeen /\ ClientRead(i, r)
  \/ \E r \in Request : ReadDone(i, r, Machine(log[i], applied[i]))
  \/ Crash(i)
  \/ Restarted(i, currentTerm[i], votedFor[i], base[i], Len(log[i]), LastTerm(log[i]))

Next ==
  \/ \E i \in Server : Act(i)
  \/ \E m \in messages : Receive(m)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* What must happen once faults stop. A message may be lost, so only steps without a message are fair.

Fairness ==
  \A i \in Server :
    /\ WF_vars(BecomeLeader(i))
    /\ WF_vars(\E c \in (commitIndex[i] + 1)..Len(log[i]) : AdvanceCommit(i, c))

\* The nodes that must serve clients. A removed leader may never learn about its successor.
ServingNodes == MembersAt(committed, Len(committed))

MembersCatchUp == \A i \in Server : []<>(i \in ServingNodes => applied[i] = Len(committed))

-----------------------------------------------------------------------------
\* The coverage view: each server's state. Terms are relative to the latest term, and indices have
\* an upper limit, so that the number of views is finite.

View ==
  LET term == LatestTerm IN
  [i \in Server |->
     <<state[i],
       Min(term - currentTerm[i], 2),
       Min(term - LastTerm(log[i]), 2),
       Min(Len(log[i]), 4),
       Min(Len(log[i]) - commitIndex[i], 2),
       base[i] > 0,
       Cardinality(Members(i))>>]

\* The views of the ModelFuzz paper, for `bench.py experiment`. Its abstraction treats every server
\* that is not a leader as a follower without a term.

RawView == <<currentTerm, state, votedFor, log, commitIndex, votesGranted, matchIndex>>

\* Steers the search towards logs to which many leaders have contributed.
CommittedTerms == Cardinality({committed[k].term : k \in DOMAIN committed})

FoldedView ==
  <<[i \in Server |-> IF state[i] = "Leader" THEN <<currentTerm[i], "Leader">> ELSE <<0, "Follower">>],
    votedFor, log, commitIndex, votesGranted, matchIndex>>

=============================================================================
