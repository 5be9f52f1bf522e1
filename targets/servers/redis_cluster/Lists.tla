------------------------------- MODULE Lists -------------------------------
(* Redis Cluster's data guarantee, from "Write safety" in the cluster specification.

   Each key has a list. Replication is asynchronous, so a new master may lack the last writes of the old master. For a
   while, both masters may even accept writes. But a master never loses a write while it keeps its configuration
   epoch, not even in a restart, because the servers sync each write. And a master never has a list that no master
   had before: no write in the middle is lost, repeated or moved. *)
EXTENDS Sequences

VARIABLES
  versions, \* All lists that the key has had, on any master.
  latest,   \* latest[<<i, e>>] is the list of master i in its epoch e, if a client has seen the list.
  result

Independent == "key"

Init == versions = {<<>>} /\ latest = <<>> /\ result = <<>>

(* The lists that a master may have. *)
Possible(master) == IF master \in DOMAIN latest THEN {latest[master]} ELSE versions

Store(master, list) ==
  /\ versions' = versions \cup {list}
  /\ latest' = [m \in DOMAIN latest \cup {master} |-> IF m = master THEN list ELSE latest[m]]

Master == <<result'.master, result'.epoch>>

Read(key) == result'.list \in Possible(Master) /\ Store(Master, result'.list)

append(key, value) ==
  /\ result'.list \in {Append(list, value) : list \in Possible(Master)}
  /\ Store(Master, result'.list)

(* A write without a reply has reached a master that clients have seen, or another master. *)
AppendUnknown(key, value) ==
  \/ \E master \in DOMAIN latest : Store(master, Append(latest[master], value))
  \/ \E list \in versions : versions' = versions \cup {Append(list, value)} /\ UNCHANGED latest

(* A migration gives a master the list of another master, which may be an old master. *)
Migrate(key) == latest' = <<>> /\ UNCHANGED versions
=============================================================================
