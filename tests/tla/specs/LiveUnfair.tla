---- MODULE LiveUnfair ----
\* The property is violated by stuttering.
EXTENDS Lossy
Spec == Safety
Live == <>inFlight
====
