------------------------------- MODULE Store --------------------------------
\* A replicated key-value store. Clients write to one node, and the other nodes copy the writes. Each write has a number.
EXTENDS Naturals

CONSTANTS Node, Primary

VARIABLE data  \* For each node and each key: the number of the write that the node stores.

Key == {"a", "b"}

Init == data = [n \in Node |-> [k \in Key |-> 0]]

Write(n, k, v) ==
  /\ n = Primary
  /\ v > data[n][k]
  /\ data' = [data EXCEPT ![n][k] = v]

\* A node never replaces a write by an earlier one.
Copy(n, k, v) ==
  /\ n # Primary
  /\ v > data[n][k]
  /\ data' = [data EXCEPT ![n][k] = v]

Next == \E n \in Node, k \in Key, v \in Nat : Write(n, k, v) \/ Copy(n, k, v)

=============================================================================
