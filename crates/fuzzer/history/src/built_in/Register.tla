------------------------------- MODULE Register --------------------------------
\* A single value, initially Nil.
CONSTANT Nil
VARIABLES register, result

Init == register = Nil /\ result = Nil

Read == result' = register /\ UNCHANGED register

Write(value) == register' = value

Cas(expected, value) ==
    /\ result' = (register = expected)
    /\ register' = IF register = expected THEN value ELSE register

\* Aliases.
Get == Read
Set(value) == Write(value)
CompareAndSet(expected, value) == Cas(expected, value)
================================================================================
