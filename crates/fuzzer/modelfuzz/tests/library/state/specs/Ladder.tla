---- MODULE Ladder ----
\* A node climbs one rung for each right step, and falls for any other. A restart also takes it down.
EXTENDS Naturals
CONSTANT Server
VARIABLES rung, falls
Init == rung = [i \in Server |-> 0] /\ falls = [i \in Server |-> 0]
Fall(i) == rung' = [rung EXCEPT ![i] = 0] /\ falls' = [falls EXCEPT ![i] = IF @ < 9 THEN @ + 1 ELSE @]
Climb(i) == /\ rung[i] < 12
            /\ rung' = [rung EXCEPT ![i] = @ + 1] /\ UNCHANGED falls
Restart(i) == rung' = [rung EXCEPT ![i] = 0] /\ falls' = [falls EXCEPT ![i] = 0]
\* The code never stretches, and not even the spec flies.
Fly(i) == rung[i] = 14 /\ rung' = [rung EXCEPT ![i] = 20] /\ UNCHANGED falls
Stretch(i) == rung[i] = 12 /\ rung' = [rung EXCEPT ![i] = 13] /\ UNCHANGED falls
Next == \E i \in Server : Climb(i) \/ Fall(i) \/ Fly(i) \/ Restart(i) \/ Stretch(i)

Low == \A i \in Server : rung[i] < 12
AtTop == \E i \in Server : rung[i] = 12
Beyond == \E i \in Server : rung[i] = 13
Below == \E i \in Server : rung[i] < 0
====
