---- MODULE Malachite ----
EXTENDS TendermintAcc_004_draft
CONSTANTS n1, n2, n3, n4
RoundRobin == [r \in Rounds |-> <<n1, n2, n3, n4>>[((r + 2) % 4) + 1]]

\* Scenarios for `--goal`. In each, validator p is locked on another value than that of proposal m.
Against(p, m) == m.src = Proposer[m.round] /\ lockedValue[p] \notin {NilValue, m.proposal}
HasQuorum(votes, m) == Cardinality({vote \in votes : vote.id = m.proposal}) >= THRESHOLD2

\* The proposal's polka is older than the lock.
StalePolka == \E p \in Corr : \E m \in msgsPropose[round[p]] :
  /\ Against(p, m) /\ step[p] = "PROPOSE"
  /\ m.validRound \in 0..(lockedRound[p] - 1) /\ HasQuorum(msgsPrevote[m.validRound], m)

\* The proposal gets a polka, but p has precommitted nil.
LatePolka == \E p \in Corr : \E m \in msgsPropose[round[p]] :
  Against(p, m) /\ step[p] = "PRECOMMIT" /\ HasQuorum(msgsPrevote[m.round], m)

\* The proposal gets a quorum of precommits.
OverruledLock == \E p \in Corr, r \in Rounds : \E m \in msgsPropose[r] :
  Against(p, m) /\ decision[p] = NilValue /\ HasQuorum(msgsPrecommit[r], m)
====
