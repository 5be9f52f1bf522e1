---- MODULE Malachite ----
EXTENDS TendermintAcc_004_draft
CONSTANTS n1, n2, n3, n4
RoundRobin == [r \in Rounds |-> <<n1, n2, n3, n4>>[((r + 2) % 4) + 1]]
====
