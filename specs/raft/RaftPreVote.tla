---------------------------- MODULE RaftPreVote -----------------------------
(***************************************************************************)
(* Pre-votes (Ongaro's thesis, 9.6). After a timeout, a server first asks  *)
(* whether it could win an election in the next term. It starts the        *)
(* election only if a quorum agrees. Pre-votes change no term and no vote. *)
(* A server now also answers leaders of earlier terms, because it may      *)
(* never start an election that would inform them.                         *)
(***************************************************************************)
EXTENDS RaftEvents

\* Replaces StandsFrom: a timeout does not start an election immediately.
StandsFromNowhere == {}

PreVoteRequests(i) == {[m EXCEPT !.mtype = "PreVoteRequest"] : m \in VoteRequests(i, currentTerm[i] + 1)}

\* A grant carries the request's term. A refusal carries the server's term.
PreVoteResponse(m, granted) ==
  [VoteResponse(m, granted) EXCEPT !.mtype = "PreVoteResponse",
                                   !.mterm = IF granted THEN m.mterm ELSE currentTerm[m.mdest]]

\* The answer to a request from an earlier term.
EarlierPreVoteResponse(m) ==
  [VoteResponse(m, TRUE) EXCEPT !.mtype = "PreVoteResponse", !.mterm = currentTerm[m.mdest], !.mgranted = FALSE]

\* An election timeout: server i asks whether it could win an election.
PreTimeout(i, requests) ==
  /\ state[i] \in {"Follower", "PreCandidate", "Candidate"}
  /\ requests = PreVoteRequests(i)
  /\ state' = Set(state, i, "PreCandidate")
  /\ leader' = Set(leader, i, Nil)
  /\ votesGranted' = Set(votesGranted, i, {i})
  /\ votesRefused' = Set(votesRefused, i, {})
  /\ messages' = messages \cup requests
  /\ UNCHANGED <<termVars, leaderVars, logVars, outbox, durable>>

HandlePreVoteRequest(m, reply, held) ==
  /\ Arrives(m, "PreVoteRequest")
  /\ LET i == m.mdest
         earlier == m.mterm < currentTerm[i]
         free == votedFor[i] = m.msource \/ (votedFor[i] = Nil /\ leader[i] = Nil)
         granted == /\ m.mterm > currentTerm[i] \/ (m.mterm = currentTerm[i] /\ free)
                    /\ IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[i])
     IN /\ reply = IF earlier THEN EarlierPreVoteResponse(m) ELSE PreVoteResponse(m, granted)
        /\ commitIndex' = IF granted \/ earlier \/ state[i] = "Leader" THEN commitIndex ELSE CommitByVote(i, m)
        /\ Answer(i, reply, held, currentTerm[i], votedFor[i], log[i])
        /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, log, committed, durable>>

\* A server's first answer counts. A grant also counts after a refusal.
HandlePreVoteResponse(m) ==
  /\ Arrives(m, "PreVoteResponse")
  /\ LET i == m.mdest
         j == m.msource
         counts == state[i] = "PreCandidate" /\ j \notin votesGranted[i] /\ j \notin votesRefused[i]
     IN IF m.mterm > currentTerm[i] /\ ~m.mgranted
        THEN LearnTerm(i, m)
        ELSE /\ m.mterm >= currentTerm[i]
             /\ votesGranted' = IF counts /\ m.mgranted THEN [votesGranted EXCEPT ![i] = @ \cup {j}] ELSE votesGranted
             /\ votesRefused' = IF counts /\ ~m.mgranted THEN [votesRefused EXCEPT ![i] = @ \cup {j}] ELSE votesRefused
             /\ commitIndex' = IF state[i] = "PreCandidate" /\ ~m.mgranted THEN CommitByVote(i, m) ELSE commitIndex
             /\ UNCHANGED <<termVars, roleVars, leaderVars, log, committed, networkVars, durable>>

\* A quorum would vote for server i, so it starts an election.
WinPreVote(i, requests) ==
  /\ state[i] = "PreCandidate"
  /\ QuorumOf(i, votesGranted[i])
  /\ Stand(i, requests)

\* Server i cannot win because too many servers would not vote for it. It becomes a follower.
LosePreVote(i) ==
  /\ state[i] = "PreCandidate"
  /\ ~CanStillWin(i, Server \ votesRefused[i])
  /\ Follow(i, currentTerm[i], Nil)
  /\ UNCHANGED <<votedFor, logVars, networkVars, durable>>

\* Server m.mdest's reply to a leader from an earlier term. It contains the server's own term.
LaterTerm(m) == [AppendResponse(m, TRUE, 0, 0, 0, 0) EXCEPT !.mterm = currentTerm[m.mdest]]

\* A request from a leader of an earlier term arrives.
HandleEarlierRequest(m, reply, held) ==
  /\ m.mtype \in {"AppendRequest", "HeartbeatRequest"}
  /\ Arrives(m, m.mtype)
  /\ LET i == m.mdest IN
     /\ m.mterm < currentTerm[i]
     /\ reply = LaterTerm(m)
     /\ Answer(i, reply, held, currentTerm[i], votedFor[i], log[i])
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, durable>>

-----------------------------------------------------------------------------
\* For model checking.

PreVoteAct(i) ==
  \/ PreTimeout(i, PreVoteRequests(i))
  \/ WinPreVote(i, VoteRequests(i, currentTerm[i] + 1))
  \/ LosePreVote(i)

PreVoteReceive(m) ==
  \/ HandlePreVoteResponse(m)
  \/ \E held \in BOOLEAN :
       \/ m.mtype = "PreVoteRequest"
          /\ \E reply \in {PreVoteResponse(m, TRUE), PreVoteResponse(m, FALSE), EarlierPreVoteResponse(m)} :
               HandlePreVoteRequest(m, reply, held)
       \/ m.mtype \in {"AppendRequest", "HeartbeatRequest"} /\ HandleEarlierRequest(m, LaterTerm(m), held)

PreVoteNext ==
  \/ Next
  \/ \E i \in Server : PreVoteAct(i)
  \/ \E m \in messages : PreVoteReceive(m)

=============================================================================
