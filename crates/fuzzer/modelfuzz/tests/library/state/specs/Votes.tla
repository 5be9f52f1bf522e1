---- MODULE Votes ----
\* One variable for each kind of message. The faulty node's votes are there from the start, or are forged.
EXTENDS Naturals, FiniteSets
CONSTANTS Corr, Faulty
VARIABLES phase, votes, dones
M(type, p, v) == [type |-> type, src |-> p, value |-> v]
Lies == {M("voted", p, v) : p \in Faulty, v \in 0..255}
Init == phase = [p \in Corr |-> "idle"] /\ votes \in SUBSET Lies /\ dones = {}
Vote(p) == /\ phase[p] = "idle" /\ phase' = [phase EXCEPT ![p] = "voted"]
           /\ votes' = votes \cup {M("voted", p, 0)} /\ UNCHANGED dones
Done(p) == /\ phase[p] = "voted"
           /\ \E quorum \in SUBSET votes : Cardinality({m.src : m \in quorum}) >= 2
           /\ phase' = [phase EXCEPT ![p] = "done"]
           /\ dones' = dones \cup {M("done", p, 0)} /\ UNCHANGED votes
Forge(m) == votes' = votes \cup {m} /\ UNCHANGED <<phase, dones>>
Next == \/ \E p \in Corr : Vote(p) \/ Done(p)
        \/ \E m \in Lies : Forge(m)
====
