-------------------------------- MODULE Counter --------------------------------
\* A counter that starts at 0.
EXTENDS Integers
CONSTANT Nil
VARIABLES count, result

Init == count = 0 /\ result = Nil

Read == result' = count /\ UNCHANGED count
Get == Read

Add(value) == count' = count + value

\* These operations return the new number.
Increment == Add(1) /\ result' = count + 1
Decrement == Add(-1) /\ result' = count - 1
================================================================================
