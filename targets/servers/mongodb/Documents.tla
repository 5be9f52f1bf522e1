------------------------------- MODULE Documents -------------------------------
\* MongoDB documents with one number each. A write that changes nothing has failed.
EXTENDS Integers
CONSTANT Nil
VARIABLES store, result

Independent == "key"

Init == store = [key \in {"key1", "key2"} |-> Nil] /\ result = Nil

Get(key) == result' = store[key] /\ UNCHANGED store

\* Reads on any member. All calls belong to one causal order, so the read sees all earlier calls.
Read(key) == Get(key)

Put(key, value) == store' = [store EXCEPT ![key] = value]

Insert(key, value) == store[key] = Nil /\ Put(key, value)

Delete(key) == store[key] # Nil /\ Put(key, Nil)

Swap(key, value) == result' = store[key] /\ Put(key, value)

Modify(key, value) == store[key] # Nil /\ Put(key, value)

\* Adds more than any fresh value, so a read shows the last write and the number of increases.
Increase(key) == Put(key, 1000 + IF store[key] = Nil THEN 0 ELSE store[key])
================================================================================
