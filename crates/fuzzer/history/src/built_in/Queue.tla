--------------------------------- MODULE Queue ---------------------------------
\* An initially empty FIFO queue.
\* A dequeue with an unknown outcome may have consumed a message, so report a
\* definite failure if the client is certain that it acknowledged nothing.
EXTENDS Sequences
CONSTANT Nil
VARIABLES queue, result

RequiredActions == {"Dequeue"}

Init == queue = <<>> /\ result = Nil

Enqueue(value) == queue' = Append(queue, value)

Dequeue ==
    IF queue = <<>>
    THEN result' = Nil /\ UNCHANGED queue
    ELSE result' = Head(queue) /\ queue' = Tail(queue)

Peek == result' = (IF queue = <<>> THEN Nil ELSE Head(queue)) /\ UNCHANGED queue
================================================================================
