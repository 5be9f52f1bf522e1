---- MODULE Number ----
VARIABLES number, result

Init == number = 0 /\ result = 0

Set(value) == number' = value

Get == result' = number /\ UNCHANGED number
====
