---------------------------- MODULE RedisCluster ----------------------------
(* The roles in a Redis Cluster, as each server reports them in CLUSTER NODES. *)
EXTENDS Naturals, Sequences

CONSTANTS Node, None

VARIABLES
  master, \* master[i][j] is the master of j as far as i knows, or None if j is a master.
  epoch   \* epoch[i][j] is the configuration epoch of j as far as i knows.

Init ==
  /\ master = [i \in Node |-> [j \in Node |-> None]]
  /\ epoch = [i \in Node |-> [j \in Node |-> 0]]

(* Server i reports its view. The result has one record for each server. *)
Nodes(i, result) ==
  LET Line(j) == result[CHOOSE k \in 1..Len(result) : result[k].node = j]
  IN  /\ {result[k].node : k \in 1..Len(result)} = Node
      /\ master' = [master EXCEPT ![i] = [j \in Node |-> IF Line(j).role = "master" THEN None ELSE Line(j).master]]
      /\ epoch' = [epoch EXCEPT ![i] = [j \in Node |-> Line(j).epoch]]

Next == \E i \in Node : Nodes(i, <<>>)

NobodyReplicatesItself == \A i \in Node : master[i][i] # i

AfterHealing == \A i, j \in Node : master[i][j] = master[j][j]
=============================================================================
