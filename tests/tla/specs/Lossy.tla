---- MODULE Lossy ----
\* A sender repeats a message over a link that can lose it. The modules Live*.tla add fairness.
VARIABLES inFlight, received
vars == <<inFlight, received>>

Init == inFlight = FALSE /\ received = FALSE
Send == ~inFlight /\ inFlight' = TRUE /\ UNCHANGED received
Lose == inFlight /\ inFlight' = FALSE /\ UNCHANGED received
Receive == inFlight /\ inFlight' = FALSE /\ received' = TRUE

Safety == Init /\ [][Send \/ Lose \/ Receive]_vars
====
