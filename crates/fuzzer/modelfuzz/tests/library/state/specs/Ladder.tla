---- MODULE Ladder ----
\* A node climbs one rung for each request of the right size, and falls for any other. A restart also takes it down.
EXTENDS Naturals
CONSTANT Server
VARIABLES rung, falls
Init == rung = [i \in Server |-> 0] /\ falls = [i \in Server |-> 0]
Fall(i) == rung' = [rung EXCEPT ![i] = 0] /\ falls' = [falls EXCEPT ![i] = IF @ < 9 THEN @ + 1 ELSE @]
Climb(i) == /\ rung[i] < 12
            /\ rung' = [rung EXCEPT ![i] = @ + 1] /\ UNCHANGED falls
\* The code never does this.
Leap(i) == rung[i] = 13 /\ rung' = [rung EXCEPT ![i] = 20] /\ UNCHANGED falls
Restart(i) == rung' = [rung EXCEPT ![i] = 0] /\ falls' = [falls EXCEPT ![i] = 0]
Stretch(i) == rung[i] = 12 /\ rung' = [rung EXCEPT ![i] = 13] /\ UNCHANGED falls
Next == \E i \in Server : Climb(i) \/ Fall(i) \/ Leap(i) \/ Restart(i) \/ Stretch(i)

AtTop == \E i \in Server : rung[i] = 12
Beyond == \E i \in Server : rung[i] = 13
Below == \E i \in Server : rung[i] < 0
====
