--------------------------- MODULE RaftHeartbeats ---------------------------
(***************************************************************************)
(* Heartbeats and reads (Ongaro's thesis, 6.4). A leader answers a read    *)
(* with everything that was committed when the read arrived. A quorum must *)
(* first confirm that it was still the leader at that time.                *)
(***************************************************************************)
EXTENDS RaftElections

HeartbeatRequest(i, j) ==
  [mtype        |-> "HeartbeatRequest",
   mterm        |-> currentTerm[i],
   msource      |-> i,
   mdest        |-> j,
   mcommitIndex |-> Min(matchIndex[i][j], commitIndex[i]),
   mcontext     |-> NewestRead(i)]

HeartbeatResponse(m, commit) ==
  [mtype        |-> "HeartbeatResponse",
   mterm        |-> m.mterm,
   msource      |-> m.mdest,
   mdest        |-> m.msource,
   mcommitIndex |-> commit,
   mcontext     |-> m.mcontext]

\* Whether leader i may send this heartbeat. It must not contain a commit index above the match index. It contains the
\* latest waiting read, or 0.
IsHeartbeat(i, m) ==
  /\ m.mtype = "HeartbeatRequest"
  /\ m.mterm = currentTerm[i]
  /\ m.msource = i
  /\ m.mcommitIndex = Min(matchIndex[i][m.mdest], commitIndex[i])
  /\ m.mcontext = NewestRead(i)

HandleHeartbeatRequest(m, reply, held) ==
  /\ Arrives(m, "HeartbeatRequest")
  /\ LET i == m.mdest
         vote == VoteIn(i, m.mterm)
         commit == Max(commitIndex[i], m.mcommitIndex)
     IN /\ m.mterm >= currentTerm[i]
        /\ ~(leader[i] = i /\ m.mterm = currentTerm[i])
        /\ commit <= Len(log[i])
        /\ reply = HeartbeatResponse(m, commit)
        /\ FollowLeader(i, m.mterm, m.msource)
        /\ commitIndex' = Set(commitIndex, i, commit)
        /\ Answer(i, reply, held, m.mterm, vote, log[i])
        /\ WriteVote(i, m.mterm, vote)
        /\ UNCHANGED <<log, committed>>

-----------------------------------------------------------------------------
\* A client sends a read to leader i.
ClientRead(i, r) ==
  /\ state[i] = "Leader"
  /\ HasCommitted(i)
  /\ reads' = [reads EXCEPT ![i] =
                 Append(@, [id |-> r, index |-> commitIndex[i], floor |-> Len(committed), acks |-> {i}])]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, matchIndex, logVars, networkVars, durable>>

HandleHeartbeatResponse(m) ==
  /\ Arrives(m, "HeartbeatResponse")
  /\ LET i == m.mdest
         waiting == m.mcontext # 0 /\ \E k \in 1..Len(reads[i]) : reads[i][k].id = m.mcontext
     IN IF m.mterm > currentTerm[i]
        THEN LearnTerm(i, m)
        ELSE /\ m.mterm = currentTerm[i]
             /\ reads' = IF waiting
                         THEN [reads EXCEPT ![i] = [k \in 1..Len(@) |->
                                 IF @[k].id = m.mcontext THEN [@[k] EXCEPT !.acks = @ \cup {m.msource}] ELSE @[k]]]
                         ELSE reads
             /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, matchIndex, logVars, networkVars, durable>>

\* A quorum confirmed leader i after its read k arrived. Answers for later reads also count.
Confirmed(i, k) == QuorumOf(i, UNION {reads[i][n].acks : n \in k..Len(reads[i])})

\* The oldest read is complete.
ReadDone(i, r, index) ==
  /\ reads[i] # <<>>
  /\ Head(reads[i]).id = r
  /\ Head(reads[i]).index = index
  /\ Confirmed(i, 1)
  /\ reads' = [reads EXCEPT ![i] = Tail(@)]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, matchIndex, logVars, networkVars, durable>>

=============================================================================
