---- MODULE Tickets ----
EXTENDS Naturals
VARIABLES last, result

Init == last = 0 /\ result = 0
Draw == last' = last + 1 /\ result' = last'
Skip(count) == last' = last + count
====
