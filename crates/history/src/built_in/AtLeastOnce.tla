------------------------------ MODULE AtLeastOnce ------------------------------
\* A queue that delivers its messages in order, and may deliver them again later.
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
    \* The acknowledgement of the client can be lost.
    \/ /\ result' \in delivered
       /\ UNCHANGED <<waiting, delivered>>
================================================================================
