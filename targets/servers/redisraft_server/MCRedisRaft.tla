----------------------------- MODULE MCRedisRaft -----------------------------
(***************************************************************************)
(* A small model for checking RedisRaft.tla with TLC or `modelfuzz check`. *)
(* At first, one server leads a cluster of all servers.                    *)
(***************************************************************************)
EXTENDS RedisRaft

CONSTANTS
  First,    \* The first leader.
  MaxTerm,  \* The last term.
  MaxNew    \* The maximum number of new entries in a log.

\* The servers as a sequence.
RECURSIVE InOrder(_)
InOrder(nodes) ==
  IF nodes = {} THEN <<>> ELSE LET i == CHOOSE i \in nodes : TRUE IN <<i>> \o InOrder(nodes \ {i})

\* The entries that add the other servers.
Others == InOrder(Node \ {First})
FirstLog == [k \in 1..Len(Others) |-> [id |-> 0, term |-> 1, added |-> Others[k], removed |-> None]]

Formed ==
  /\ term = [i \in Node |-> 1]
  /\ role = [i \in Node |-> IF i = First THEN "Leader" ELSE "Follower"]
  /\ log = [i \in Node |-> FirstLog]
  /\ deleted = [i \in Node |-> <<>>]
  /\ applied = [i \in Node |-> Len(FirstLog)]
  /\ addition = [i \in Node |-> None]
  /\ candidates = {}
  /\ votes = {}
  /\ leaders = <<[leader |-> First, log |-> FirstLog]>>
  /\ stored = <<[i \in Node |-> Len(FirstLog)]>>
  /\ committed = FirstLog

Bounds ==
  \A i \in Node : term[i] <= MaxTerm /\ Len(log[i]) <= Len(FirstLog) + MaxNew

=============================================================================
