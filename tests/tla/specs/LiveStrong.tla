---- MODULE LiveStrong ----
\* The property holds, because strong fairness delivers a message.
EXTENDS Lossy
Spec == Safety /\ WF_vars(Send) /\ SF_vars(Receive)
Live == inFlight ~> received
====
