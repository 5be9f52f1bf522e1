------------------------------ MODULE AtLeastOnce ------------------------------
\* A queue that delivers messages in order, but may redeliver them later.
\* A dequeue with an unknown outcome may have consumed a message, so report a
\* definite failure if the client is certain that it acknowledged nothing.
EXTENDS Sequences
CONSTANT Nil
VARIABLES waiting, delivered, result

RequiredActions == {"Dequeue"}

Init == waiting = <<>> /\ delivered = {} /\ result = Nil

Enqueue(value) == waiting' = Append(waiting, value) /\ UNCHANGED delivered

Dequeue ==
    \/ /\ waiting # <<>>
       /\ result' = Head(waiting)
       /\ waiting' = Tail(waiting)
       /\ delivered' = delivered \cup {Head(waiting)}
    \/ /\ waiting = <<>>
       /\ result' = Nil
       /\ UNCHANGED <<waiting, delivered>>
    \* The client's acknowledgement may be lost.
    \/ /\ result' \in delivered
       /\ UNCHANGED <<waiting, delivered>>
================================================================================
