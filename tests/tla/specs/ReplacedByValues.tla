---- MODULE ReplacedByValues ----
\* A value can replace any operator. The arguments are then ignored.
EXTENDS Naturals
CONSTANTS Ready, Allowed(_), Flags
VARIABLE x
Jump(n) == x < 9 /\ x' = x + n
Leap(n) == x < 9 /\ x' = x + n
RECURSIVE Walk(_)
Walk(n) == n > 0 /\ (x' = n \/ Walk(n - 1))
Step == Ready /\ Allowed(x) /\ TRUE \in Flags /\ x < 2 /\ x' = x + 1
Init == x = 0
Next == Step \/ Jump(5) \/ Leap(6) \/ Walk(7)
====
