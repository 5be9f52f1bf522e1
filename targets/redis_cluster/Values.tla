------------------------------- MODULE Values -------------------------------
(* The promise of Redis Cluster about reads and writes. Replication is asynchronous, so a failover can lose
   confirmed writes, and a server without persistence loses all keys in a restart. But a read never returns a value
   that nobody wrote to its key. *)
CONSTANT Nil

VARIABLES written, result

Independent == "key"

Init == written = {} /\ result = Nil

Set(key, value) == written' = written \cup {<<key, value>>} /\ result' = "OK"

Get(key) ==
  /\ result' \in {Nil} \cup {pair[2] : pair \in {pair \in written : pair[1] = key}}
  /\ UNCHANGED written
=============================================================================
