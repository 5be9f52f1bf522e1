------------------------------- MODULE KeyValue --------------------------------
\* An initially empty map from keys to values.
EXTENDS Sequences, TLC
CONSTANT Nil
VARIABLES store, result

Independent == "key"

\* The value of a key that does not exist.
Missing == Nil

ValueOf(key) == IF key \in DOMAIN store THEN store[key] ELSE Missing

Init == store = <<>> /\ result = Nil

Get(key) == result' = ValueOf(key) /\ UNCHANGED store

Put(key, value) ==
    store' = IF key \in DOMAIN store
             THEN [store EXCEPT ![key] = value]
             ELSE (key :> value) @@ store

Delete(key) == store' = [other \in DOMAIN store \ {key} |-> store[other]]

Cas(key, expected, value) ==
    /\ result' = (ValueOf(key) = expected)
    /\ IF ValueOf(key) = expected THEN Put(key, value) ELSE UNCHANGED store

\* Concatenates strings or sequences. Lower case, because Sequences defines Append.
append(key, value) ==
    Put(key, IF key \in DOMAIN store THEN store[key] \o value ELSE value)

\* Aliases.
Read(key) == Get(key)
Set(key, value) == Put(key, value)
Write(key, value) == Put(key, value)
CompareAndSet(key, expected, value) == Cas(key, expected, value)
================================================================================
