---- MODULE LiveWeak ----
\* The property is violated, because weak fairness lets the link lose every message.
EXTENDS Lossy
Spec == Safety /\ WF_vars(Send) /\ WF_vars(Receive)
Live == inFlight ~> received
====
