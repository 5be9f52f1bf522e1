------------------------------ MODULE Lossless ------------------------------
(* Without faults, Redis Cluster loses no write. The documentation promises this for CLUSTER FAILOVER without options,
   and for migrations. *)
EXTENDS Sequences

VARIABLES list, result

Independent == "key"

Init == list = <<>> /\ result = <<>>

Read(key) == result'.list = list /\ UNCHANGED list

append(key, value) == list' = Append(list, value) /\ result'.list = list'

Migrate(key) == UNCHANGED list
=============================================================================
