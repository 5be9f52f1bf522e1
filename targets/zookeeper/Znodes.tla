-------------------------------- MODULE Znodes ---------------------------------
\* The API of ZooKeeper for two znodes. Each write of a znode raises its version.
EXTENDS Integers
CONSTANT Nil
VARIABLES znodes, result

\* The cluster file creates both znodes. A deleted znode is Nil.
Init ==
    /\ znodes = [key \in {"key1", "key2"} |-> [value |-> 0, version |-> 0]]
    /\ result = Nil

Refuse(code) == result' = [code |-> code] /\ UNCHANGED znodes
Store(key, znode) == znodes' = [znodes EXCEPT ![key] = znode]

Create(key, value) ==
    IF znodes[key] # Nil THEN Refuse("NODEEXISTS")
    ELSE result' = [code |-> "OK"] /\ Store(key, [value |-> value, version |-> 0])

Delete(key) ==
    IF znodes[key] = Nil THEN Refuse("NONODE")
    ELSE result' = [code |-> "OK"] /\ Store(key, Nil)

Set(key, value) ==
    IF znodes[key] = Nil THEN Refuse("NONODE")
    ELSE /\ result' = [code |-> "OK", version |-> znodes[key].version + 1]
         /\ Store(key, [value |-> value, version |-> znodes[key].version + 1])

SetIfVersion(key, version, value) ==
    IF znodes[key] # Nil /\ znodes[key].version # version THEN Refuse("BADVERSION")
    ELSE Set(key, value)

Get(key) ==
    IF znodes[key] = Nil THEN Refuse("NONODE")
    ELSE /\ result' = [code |-> "OK", value |-> znodes[key].value, version |-> znodes[key].version]
         /\ UNCHANGED znodes
================================================================================
