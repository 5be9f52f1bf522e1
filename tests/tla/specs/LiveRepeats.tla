---- MODULE LiveRepeats ----
\* The property holds, because the sender never stops.
EXTENDS Lossy
Spec == Safety /\ WF_vars(Send) /\ WF_vars(Receive)
Live == []<><<Send>>_vars
====
