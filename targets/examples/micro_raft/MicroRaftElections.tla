------------------------- MODULE MicroRaftElections -------------------------
(***************************************************************************)
(* Terms and elections. A server refuses requests of earlier terms. The    *)
(* refusal contains the server's own term.                                 *)
(***************************************************************************)
EXTENDS MicroRaftMembers

VoteRequests(i, term) == {PaperVoteRequest(i, j, term) : j \in Members(i) \ {i}}

VoteResponse(m, term, granted) == [PaperVoteResponse(m, granted) EXCEPT !.mterm = term]

-----------------------------------------------------------------------------
\* Server i becomes or remains a follower. It clears the state that only candidates and leaders have.
BecomeFollower(i) ==
  IF state[i] = "Follower"
  THEN UNCHANGED roleVars
  ELSE /\ state' = [state EXCEPT ![i] = "Follower"]
       /\ LeaveOffice(i)

\* Server i becomes a follower in a term that is not before its own.
Follow(i, term) ==
  /\ BecomeFollower(i)
  /\ currentTerm' = Set(currentTerm, i, term)
  /\ votedFor' = Set(votedFor, i, VoteIn(i, term))

\* A response with a later term makes the receiver a follower.
LearnTerm(m) ==
  /\ m.mterm > currentTerm[m.mdest]
  /\ Follow(m.mdest, m.mterm)
  /\ UNCHANGED <<messages, log, base, commitVars>>

-----------------------------------------------------------------------------
\* An election timeout: server i starts an election in the next term, unless it knows that it was removed. As long as
\* its removal is not committed, it may be the only server with a log that is long enough (4.2.2).
Timeout(i, requests) ==
  LET term == currentTerm[i] + 1 IN
  /\ state[i] \in {"Follower", "Candidate"}
  /\ i \in UNION {MembersAt(log[i], c) : c \in commitIndex[i]..Len(log[i])}
  /\ requests = VoteRequests(i, term)
  /\ BecomeCandidate(i)
  /\ messages' = messages \cup requests
  /\ UNCHANGED <<log, base, leaderVars, commitVars>>

HandleVoteRequest(m, reply) ==
  /\ Arrives(m, "VoteRequest")
  /\ LET i == m.mdest
         term == Max(m.mterm, currentTerm[i])
         vote == VoteIn(i, term)
         granted == /\ m.mterm = term
                    /\ vote \in {Nil, m.msource}
                    /\ IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[i])
     IN /\ reply = VoteResponse(m, term, granted)
        /\ currentTerm' = Set(currentTerm, i, term)
        /\ votedFor' = Set(votedFor, i, IF granted THEN m.msource ELSE vote)
        /\ IF term > currentTerm[i] THEN BecomeFollower(i) ELSE UNCHANGED roleVars
  /\ messages' = messages \cup {reply}
  /\ UNCHANGED <<log, base, commitVars>>

CountVote(m) ==
  LET i == m.mdest IN
  /\ m.mterm = currentTerm[i]
  /\ state[i] = "Candidate"
  /\ votesGranted' = IF m.mgranted THEN Set(votesGranted, i, votesGranted[i] \cup {m.msource}) ELSE votesGranted
  /\ UNCHANGED <<messages, diskVars, state, leaderVars, commitVars>>

HandleVoteResponse(m) ==
  /\ Arrives(m, "VoteResponse")
  /\ IF m.mterm > currentTerm[m.mdest] THEN LearnTerm(m) ELSE CountVote(m)

\* The entry that a new leader appends.
NoOp(term) == [term |-> term, request |-> 0, members |-> {}]

\* A quorum voted for candidate i. The new leader appends an entry from its own term, because it can
\* commit no others directly.
BecomeLeader(i) ==
  /\ state[i] = "Candidate"
  /\ IsQuorum(votesGranted[i], Members(i))
  /\ TakeOffice(i, <<NoOp(currentTerm[i])>>)
  /\ matchIndex' = Set(matchIndex, i, Nobody)
  /\ UNCHANGED <<messages, currentTerm, votedFor, base, reads, commitVars>>

\* A leader steps down after its removal is committed.
StepDown(i) ==
  /\ state[i] = "Leader"
  /\ i \notin MembersAt(log[i], commitIndex[i])
  /\ BecomeFollower(i)
  /\ UNCHANGED <<messages, diskVars, commitVars>>

=============================================================================
