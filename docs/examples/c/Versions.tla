---- MODULE Versions ----
EXTENDS Naturals
CONSTANTS Node, Primary
VARIABLES version, msgs

Init == version = [i \in Node |-> 0] /\ msgs = {}

Put ==
  /\ version' = [version EXCEPT ![Primary] = @ + 1]
  /\ msgs' = msgs \cup {version'[Primary]}

Copy(i, m) ==
  /\ m > version[i]
  /\ version' = [version EXCEPT ![i] = m]
  /\ UNCHANGED msgs

\* A replica may lose its copy in a crash.
Restart(i) ==
  /\ \E kept \in 0..version[i] : version' = [version EXCEPT ![i] = kept]
  /\ UNCHANGED msgs

Next == Put \/ \E i \in Node \ {Primary} : Restart(i) \/ \E m \in msgs : Copy(i, m)
====
