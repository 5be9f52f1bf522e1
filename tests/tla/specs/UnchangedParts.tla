---- MODULE UnchangedParts ----
\* UNCHANGED assigns the variables of a tuple, even if other parts are not variables.
EXTENDS Naturals, TLC
VARIABLES x, y, z
kept == <<y>>
more == <<y, z>>
Init == x = 0 /\ y = 0 /\ z = 0
Next == \/ x = 0 /\ x' = 1 /\ UNCHANGED <<1, <<y, y + 1>>, z>>
        \/ x = 1 /\ x' \in 2..3 /\ UNCHANGED <<y, x % 2, z>>
        \/ x = 3 /\ x' = 4 /\ UNCHANGED kept
====
