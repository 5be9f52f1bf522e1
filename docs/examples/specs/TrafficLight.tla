---------------------------- MODULE TrafficLight ----------------------------
EXTENDS Naturals
VARIABLES light, waiting
vars == <<light, waiting>>

Init == light = "red" /\ waiting = 0
Switch == light' = (IF light = "red" THEN "green" ELSE "red") /\ UNCHANGED waiting
Arrive == waiting < 2 /\ waiting' = waiting + 1 /\ UNCHANGED light
Leave == light = "green" /\ waiting > 0 /\ waiting' = waiting - 1 /\ UNCHANGED light
Next == Switch \/ Arrive \/ Leave

Spec == Init /\ [][Next]_vars /\ WF_vars(Switch) /\ WF_vars(Leave)
Served == waiting > 0 ~> waiting = 0
=============================================================================

---- CONFIG TrafficLight ----
SPECIFICATION Spec
PROPERTY Served
====
