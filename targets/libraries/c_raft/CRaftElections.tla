--------------------------- MODULE CRaftElections ---------------------------
(***************************************************************************)
(* Elections in C-Raft, with pre-votes (Ongaro's thesis, 9.6) and          *)
(* leadership transfers (3.10). A new leader appends no entry. A server    *)
(* that knows a leader refuses all votes, whatever their term is, unless   *)
(* that leader has asked for the election. A server considers the later    *)
(* term in a response only if it waits for this response.                  *)
(***************************************************************************)
EXTENDS CRaftMembers

CRaftFirstEntries(term) == <<>>

CRaftHeeds(i, m) ==
  CASE m.mtype = "VoteResponse"    -> state[i] = "Candidate"
    [] m.mtype = "PreVoteResponse" -> state[i] = "Candidate" \/ (state[i] = "PreCandidate" /\ m.mterm > currentTerm[i] + 1)
    [] OTHER                       -> state[i] = "Leader"

Disrupts(m) == "mdisrupts" \in DOMAIN m

\* Whether server i may send these requests. They may leave out the entries that it is still writing, but they must go to
\* the voters of the log that they describe.
AsksVoters(i, type, term, requests) ==
  /\ requests # {}
  /\ \A m \in requests :
       /\ m.mtype = type /\ m.mterm = term /\ m.msource = i /\ m.mdest # i
       /\ m.mlastLogIndex \in Stored(i)..Len(log[i])
       /\ m.mlastLogTerm = TermAt(log[i], m.mlastLogIndex)
  /\ \A m \in requests : {i} \cup {n.mdest : n \in requests} = RolesAt(log[i], m.mlastLogIndex).voters

\* Server i starts an election in a term.
StandIn(i, term, requests) ==
  /\ AsksVoters(i, "VoteRequest", term, requests)
  /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
  /\ votedFor' = Set(votedFor, i, i)
  /\ state' = Set(state, i, "Candidate")
  /\ leader' = Set(leader, i, Nil)
  /\ votesGranted' = Set(votesGranted, i, {i})
  /\ messages' = messages \cup requests
  /\ WriteVote(i, term, i)
  /\ UNCHANGED <<votesRefused, leaderVars, logVars, outbox>>

\* The candidate of a transfer keeps its right to disrupt until it wins or follows.
CRaftStand(i, requests) ==
  /\ \A m \in requests : Disrupts(m) => state[i] = "Candidate"
  /\ StandIn(i, currentTerm[i] + 1, requests)

\* Server i moves to a later term. A follower keeps its leader until it times out or hears from the next one.
EnterTerm(i, term) == Follow(i, term, IF state[i] = "Follower" THEN leader[i] ELSE Nil)

-----------------------------------------------------------------------------
\* A server need not vote if it is no voter in its own configuration, which a pending write may be about to change.
MayAbstain(i) == IsWriting(i) \/ i \notin LatestRoles(log[i]).voters

\* Whether server m.mdest refuses a request without looking at its log. A server that is no voter starts no election, so
\* only its reply can show that it has given up on its leader.
IsUnwelcome(m, reply) ==
  LET i == m.mdest
      hasGivenUp == leader[i] # i /\ MayAbstain(i) /\ (reply.mgranted \/ reply.mterm > currentTerm[i])
  IN m.mterm < currentTerm[i] \/ (leader[i] # Nil /\ ~Disrupts(m) /\ ~hasGivenUp)

IsWorthy(m) == IsUpToDate(m.mlastLogTerm, m.mlastLogIndex, log[m.mdest])

\* A pre-vote changes nothing. Its answer has the request's term, or the server's if that is later.
AnswerPreVote(m, reply) ==
  LET i == m.mdest
      grants == ~IsUnwelcome(m, reply) /\ IsWorthy(m)
  IN /\ reply.mgranted => grants
     /\ grants => reply.mgranted \/ MayAbstain(i)
     /\ reply.mterm \in {m.mterm, Max(m.mterm, currentTerm[i])}
     /\ reply = [VoteResponse(m, reply.mgranted) EXCEPT !.mtype = "PreVoteResponse", !.mterm = reply.mterm]
     /\ Refuse(m, reply)

AnswerVote(m, reply) ==
  LET i == m.mdest
      vote == VoteIn(i, m.mterm)
      isFree == vote \in {Nil, m.msource}
      cast == IF reply.mgranted THEN m.msource ELSE vote
  IN /\ Arrives(m, "VoteRequest")
     /\ reply.mgranted => isFree
     /\ reply.mgranted => IsWorthy(m)
     /\ isFree /\ IsWorthy(m) => reply.mgranted \/ MayAbstain(i)
     /\ reply = VoteResponse(m, reply.mgranted)
     /\ IF m.mterm > currentTerm[i]
        THEN EnterTerm(i, m.mterm)
        ELSE UNCHANGED <<currentTerm, roleVars, candidateVars, leaderVars>>
     /\ votedFor' = Set(votedFor, i, cast)
     /\ WriteVote(i, m.mterm, cast)
     /\ messages' = messages \cup {reply}
     /\ UNCHANGED <<logVars, outbox>>

ReceiveVoteRequest(m, reply) ==
  IF m.mtype = "PreVoteRequest"
  THEN AnswerPreVote(m, reply)
  ELSE IF IsUnwelcome(m, reply)
  THEN /\ reply = InOwnTerm(VoteResponse(m, FALSE))
       /\ Refuse(m, reply)
  ELSE AnswerVote(m, reply)

-----------------------------------------------------------------------------
\* An election timeout: server i asks whether it could win an election. `vote` is its vote afterwards.
PreTimeout(i, vote, requests) ==
  /\ state[i] \in {"Follower", "PreCandidate"}
  /\ vote = votedFor[i]
  /\ AsksVoters(i, "PreVoteRequest", currentTerm[i] + 1, requests)
  /\ state' = Set(state, i, "PreCandidate")
  /\ leader' = Set(leader, i, Nil)
  /\ votesGranted' = Set(votesGranted, i, {i})
  /\ messages' = messages \cup requests
  /\ UNCHANGED <<termVars, votesRefused, leaderVars, logVars, outbox, durable>>

HandlePreVoteResponse(m) ==
  /\ Arrives(m, "PreVoteResponse")
  /\ LET i == m.mdest IN
     IF m.mterm > currentTerm[i] /\ Heeds(i, m)
     THEN LearnTerm(i, m)
     ELSE /\ m.mterm >= currentTerm[i]
          /\ votesGranted' = IF state[i] = "PreCandidate" /\ m.mgranted
                             THEN [votesGranted EXCEPT ![i] = @ \cup {m.msource}] ELSE votesGranted
          /\ UNCHANGED <<termVars, roleVars, votesRefused, leaderVars, logVars, networkVars, durable>>

\* A quorum would vote for server i, so it starts an election.
WinPreVote(i, requests) ==
  /\ state[i] = "PreCandidate"
  /\ QuorumOf(i, votesGranted[i])
  /\ Stand(i, requests)

-----------------------------------------------------------------------------
TimeoutNow(i, j) == [VoteRequest(i, j, currentTerm[i]) EXCEPT !.mtype = "TimeoutNow"]

\* A leader asks another server to start an election. The receiver checks that it has the leader's whole log.
SendTimeoutNow(m) ==
  /\ state[m.msource] = "Leader"
  /\ Call(m.msource, "transfer") \in messages
  /\ m = TimeoutNow(m.msource, m.mdest)
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* A follower starts an election without pre-votes, or only learns the term.
HandleTimeoutNow(m, requests) ==
  LET i == m.mdest IN
  /\ Arrives(m, "TimeoutNow")
  /\ m.mterm >= currentTerm[i]
  /\ state[i] = "Follower"
  /\ IF requests = {}
     THEN /\ EnterTerm(i, m.mterm)
          /\ votedFor' = Set(votedFor, i, VoteIn(i, m.mterm))
          /\ WriteVote(i, m.mterm, VoteIn(i, m.mterm))
          /\ UNCHANGED <<logVars, networkVars>>
     ELSE /\ Len(log[i]) = m.mlastLogIndex /\ LastTerm(log[i]) = m.mlastLogTerm
          /\ \A request \in requests : Disrupts(request)
          /\ StandIn(i, m.mterm + 1, requests)

=============================================================================
