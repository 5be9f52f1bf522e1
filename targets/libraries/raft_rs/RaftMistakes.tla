---------------------------- MODULE RaftMistakes ----------------------------
(***************************************************************************)
(* Definitions that allow the injected bugs. With --symptoms-only they replace *)
(* the correct ones, so only a bug's symptoms are failures.                *)
(* src/mistakes.rs lists the replacements.                                 *)
(***************************************************************************)
EXTENDS RaftRs

\* lone_vote_not_persisted: a server may restart without its vote.
RestartedWithoutVote(i, term, vote, last, lastTerm, commit) ==
  /\ state[i] = "Down"
  /\ currentTerm[i] = term
  /\ vote \in {votedFor[i], Nil}
  /\ Len(log[i]) = last
  /\ LastTerm(log[i]) = lastTerm
  /\ commit \in 0..commitIndex[i]
  /\ state' = [state EXCEPT ![i] = "Follower"]
  /\ votedFor' = Set(votedFor, i, vote)
  /\ durable' = [durable EXCEPT ![i].vote = vote]
  /\ commitIndex' = Set(commitIndex, i, commit)
  /\ UNCHANGED <<currentTerm, leader, candidateVars, leaderVars, log, committed, networkVars>>

=============================================================================
