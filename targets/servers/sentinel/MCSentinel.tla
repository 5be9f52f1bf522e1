----------------------------- MODULE MCSentinel -----------------------------
(***************************************************************************)
(* A small model for checking Sentinel.tla with TLC or `modelfuzz check`.  *)
(* At first, all sentinels consider the master down.                       *)
(***************************************************************************)
EXTENDS Sentinel, TLC

CONSTANTS
  MaxEpoch,  \* The newest epoch.
  Restarts   \* Whether sentinels may restart before they adopt another master.

Suspicious ==
  /\ epoch = [i \in Node |-> 0]
  /\ newest = 0
  /\ votes = {}
  /\ failover = [i \in Node |-> NoFailover]
  /\ leaders = {}
  /\ sdown = Node
  /\ odown = Node
  /\ reports = {<<i, "a">> : i \in Node}
  /\ master = [i \in Node |-> "a"]
  /\ version = [i \in Node |-> 0]
  /\ saved = [i \in Node |-> 0]
  /\ configs = {[epoch |-> 0, master |-> "a"]}

\* The first master stays down, and the next ones stay up.
Bounds ==
  /\ newest <= MaxEpoch
  /\ odown \subseteq sdown
  /\ \A i \in Node : IF master[i] = "a" THEN Restarts \/ i \in odown ELSE i \notin sdown

Symmetry == Permutations(Node)

=============================================================================
