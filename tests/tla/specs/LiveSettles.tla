---- MODULE LiveSettles ----
\* The property is violated, because the sender never stops.
EXTENDS Lossy
Spec == Safety /\ WF_vars(Send) /\ SF_vars(Receive)
Live == <>[](received /\ ~inFlight)
====
