---------------------------------- MODULE Log ----------------------------------
\* An append-only log whose offsets start at 0.
EXTENDS Naturals, Sequences
CONSTANT Nil
VARIABLES log, result

Init == log = <<>> /\ result = Nil

\* Lower case, because the Sequences module defines Append.
append(value) == log' = Append(log, value)
Write(value) == append(value)

\* Appends a value and returns its offset.
Produce(value) == result' = Len(log) /\ append(value)

\* Returns all entries.
Read == result' = log /\ UNCHANGED log

ReadAt(offset) ==
    /\ result' = IF offset + 1 \in DOMAIN log THEN log[offset + 1] ELSE Nil
    /\ UNCHANGED log

\* These conditions hold before a call takes effect. They only prune the search.
ProduceLater == Len(log) <= result' /\ UNCHANGED log
ReadLater ==
    /\ Len(log) <= Len(result')
    /\ log = SubSeq(result', 1, Len(log))
    /\ UNCHANGED log
================================================================================
