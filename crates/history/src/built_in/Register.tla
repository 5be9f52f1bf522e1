------------------------------- MODULE Register --------------------------------
\* One value, which is Nil at first.
CONSTANT Nil
VARIABLES register, result

Init == register = Nil /\ result = Nil

Read == result' = register /\ UNCHANGED register

Write(value) == register' = value

Cas(expected, value) ==
    /\ result' = (register = expected)
    /\ register' = IF register = expected THEN value ELSE register

\* Other names for the same operations.
Get == Read
Set(value) == Write(value)
CompareAndSet(expected, value) == Cas(expected, value)
================================================================================
