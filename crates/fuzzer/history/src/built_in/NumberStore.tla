------------------------------ MODULE NumberStore ------------------------------
\* One number per key, initially 0. All results are numbers.
EXTENDS Integers, TLC
CONSTANT Nil
VARIABLES store, result

Independent == "key"

ValueOf(key) == IF key \in DOMAIN store THEN store[key] ELSE 0

Init == store = <<>> /\ result = Nil

Get(key) == result' = ValueOf(key) /\ UNCHANGED store

Set(key, value) == store' = (key :> value) @@ store

Add(key, value) == result' = ValueOf(key) + value /\ Set(key, ValueOf(key) + value)

CompareAndSet(key, expected, value) ==
    IF ValueOf(key) = expected
    THEN result' = 1 /\ Set(key, value)
    ELSE result' = 0 /\ UNCHANGED store
================================================================================
