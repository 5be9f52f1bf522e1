---- MODULE Jobs ----
VARIABLES jobs, result
Init == jobs = {} /\ result = TRUE
Create(key) == result' = (key \notin jobs) /\ jobs' = jobs \cup {key}
====
