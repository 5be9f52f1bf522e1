---- MODULE Commands ----
EXTENDS MultiPaxos_MC
InOrder == <<"w1", "w2", "r1">>
====
