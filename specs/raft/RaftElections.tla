--------------------------- MODULE RaftElections ----------------------------
(***************************************************************************)
(* Terms and elections. Votes contain the commit index, as in etcd.        *)
(*                                                                         *)
(* A message from a term earlier than the receiver's has no effect, so     *)
(* there is no action for it.                                              *)
(***************************************************************************)
EXTENDS RaftDisks

\* Operators for decisions that Raft leaves to the implementation, and for quorums if the members change. Configurations
\* of other implementations may replace these operators and those that create messages.

\* Whether server i considers these servers a quorum.
QuorumOf(i, servers) == IsQuorum(servers, Server)

\* Whether candidate i can still win if only these servers may vote for it.
CanStillWin(i, servers) == QuorumOf(i, servers)

\* A new leader's no-op entry.
NoOp(term) == [term |-> term, value |-> 0]

\* The entries that a new leader appends immediately.
FirstEntries(term) == <<NoOp(term)>>

\* Whether server i considers the later term in a response.
Heeds(i, m) == TRUE

\* Whether a candidate remembers the servers that refused to vote for it.
CountsRefusals == TRUE

\* Whether a server that has not voted in its term votes although it knows a leader.
VotesBesideLeader == FALSE

\* The states in which a server starts an election after a timeout.
StandsFrom == {"Follower", "Candidate"}

-----------------------------------------------------------------------------
\* Messages.

VoteRequest(i, j, term) ==
  [mtype         |-> "VoteRequest",
   mterm         |-> term,
   msource       |-> i,
   mdest         |-> j,
   mlastLogIndex |-> Len(log[i]),
   mlastLogTerm  |-> LastTerm(log[i]),
   mcommitIndex  |-> commitIndex[i],
   mcommitTerm   |-> TermAt(log[i], commitIndex[i])]

VoteRequests(i, term) == {VoteRequest(i, j, term) : j \in Server \ {i}}

\* A refusal contains the commit index, so that the candidate can update its own.
VoteResponse(m, granted) ==
  LET i == m.mdest IN
  [mtype        |-> "VoteResponse",
   mterm        |-> m.mterm,
   msource      |-> i,
   mdest        |-> m.msource,
   mgranted     |-> granted,
   mcommitIndex |-> IF granted THEN 0 ELSE commitIndex[i],
   mcommitTerm  |-> IF granted THEN 0 ELSE TermAt(log[i], commitIndex[i])]

-----------------------------------------------------------------------------
\* Terms.

\* Server i becomes or remains a follower in a term. It clears the state that only candidates and leaders have.
Follow(i, term, l) ==
  /\ currentTerm' = Set(currentTerm, i, term)
  /\ leader' = Set(leader, i, l)
  /\ IF state[i] = "Follower"
     THEN UNCHANGED <<state, candidateVars, leaderVars>>
     ELSE state' = [state EXCEPT ![i] = "Follower"] /\ ForgetRole(i)

\* A message from leader l arrived. Server i follows this leader.
FollowLeader(i, term, l) ==
  IF leader[i] = l /\ currentTerm[i] = term
  THEN UNCHANGED <<termVars, roleVars, candidateVars, leaderVars>>
  ELSE /\ Follow(i, term, l)
       /\ votedFor' = Set(votedFor, i, VoteIn(i, term))

\* A response with a later term makes the receiver a follower.
LearnTerm(i, m) ==
  IF Heeds(i, m)
  THEN /\ Follow(i, m.mterm, Nil)
       /\ votedFor' = Set(votedFor, i, Nil)
       /\ WriteVote(i, m.mterm, Nil)
       /\ UNCHANGED <<logVars, networkVars>>
  ELSE UNCHANGED vars

-----------------------------------------------------------------------------
\* Elections.

\* Server i starts an election in the next term.
Stand(i, requests) ==
  LET term == currentTerm[i] + 1 IN
  /\ requests = VoteRequests(i, term)
  /\ BecomeCandidate(i)
  /\ leader' = Set(leader, i, Nil)
  /\ votesRefused' = Set(votesRefused, i, {})
  /\ IF IsSafe(i, term, i, log[i])
     THEN /\ messages' = messages \cup requests
          /\ UNCHANGED outbox
     ELSE /\ outbox' = [outbox EXCEPT ![i] = @ \cup requests]
          /\ UNCHANGED messages
  /\ WriteVote(i, term, i)
  /\ UNCHANGED <<leaderVars, logVars>>

\* An election timeout.
Timeout(i, requests) ==
  /\ state[i] \in StandsFrom
  /\ Stand(i, requests)

\* The commit index of server i after a vote message with the index and term of a committed entry. If the server has
\* this entry, all earlier entries are equal.
CommitByVote(i, m) ==
  IF m.mcommitIndex > commitIndex[i] /\ TermAt(log[i], m.mcommitIndex) = m.mcommitTerm
  THEN [commitIndex EXCEPT ![i] = m.mcommitIndex]
  ELSE commitIndex

HandleVoteRequest(m, reply, held) ==
  /\ Arrives(m, "VoteRequest")
  /\ LET i == m.mdest
         j == m.msource
         newer == m.mterm > currentTerm[i]
         vote == VoteIn(i, m.mterm)
         free == vote = Nil /\ (newer \/ leader[i] = Nil \/ VotesBesideLeader)
         granted == /\ vote = j \/ free
                    /\ IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[i])
         cast == IF granted THEN j ELSE vote
     IN /\ m.mterm >= currentTerm[i]
        /\ reply = VoteResponse(m, granted)
        /\ IF newer
           THEN Follow(i, m.mterm, Nil)
           ELSE UNCHANGED <<currentTerm, roleVars, candidateVars, leaderVars>>
        /\ votedFor' = Set(votedFor, i, cast)
        /\ commitIndex' = IF granted \/ (state[i] = "Leader" /\ ~newer) THEN commitIndex ELSE CommitByVote(i, m)
        /\ Answer(i, reply, held, m.mterm, cast, log[i])
        /\ WriteVote(i, m.mterm, cast)
        /\ UNCHANGED <<log, committed>>

\* A server's first answer counts. A vote also counts after a refusal.
HandleVoteResponse(m) ==
  /\ Arrives(m, "VoteResponse")
  /\ LET i == m.mdest
         j == m.msource
         counts == state[i] = "Candidate" /\ j \notin votesGranted[i] /\ j \notin votesRefused[i]
     IN IF m.mterm > currentTerm[i]
        THEN LearnTerm(i, m)
        ELSE /\ m.mterm = currentTerm[i]
             /\ votesGranted' = IF counts /\ m.mgranted THEN [votesGranted EXCEPT ![i] = @ \cup {j}] ELSE votesGranted
             /\ votesRefused' = IF counts /\ ~m.mgranted /\ CountsRefusals THEN [votesRefused EXCEPT ![i] = @ \cup {j}] ELSE votesRefused
             /\ commitIndex' = IF state[i] = "Candidate" THEN CommitByVote(i, m) ELSE commitIndex
             /\ UNCHANGED <<termVars, roleVars, leaderVars, log, committed, networkVars, durable>>

\* A quorum voted for candidate i. The new leader appends an entry from its own term, because it can
\* commit no others directly. An implementation that appends none must wait for a client's entry.
BecomeLeader(i) ==
  /\ state[i] = "Candidate"
  /\ QuorumOf(i, votesGranted[i])
  /\ TakeOffice(i, FirstEntries(currentTerm[i]))
  /\ leader' = [leader EXCEPT ![i] = i]
  /\ votesRefused' = Set(votesRefused, i, {})
  /\ nextIndex' = [nextIndex EXCEPT ![i] = [j \in Server |-> Len(log[i]) + 1]]
  /\ matchIndex' = [matchIndex EXCEPT ![i] = [j \in Server |-> IF j = i THEN Len(log[i]) ELSE 0]]
  /\ UNCHANGED <<termVars, commitIndex, committed, reads, networkVars, durable>>

\* Candidate i can no longer win because too many servers refused to vote for it.
StepDown(i) ==
  /\ state[i] = "Candidate"
  /\ ~CanStillWin(i, Server \ votesRefused[i])
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

=============================================================================
