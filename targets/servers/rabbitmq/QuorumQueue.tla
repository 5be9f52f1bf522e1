------------------------------ MODULE QuorumQueue ------------------------------
\* A RabbitMQ quorum queue, with a second queue for its rejected messages.
\*
\* A delivery can get lost on its way to a client, so the queue may seem to skip a message, but it
\* must deliver the message later with the `redelivered` flag.
\*
\* The state has no sequence, because the search would try each order of overlapping calls.
\* The client lists the `earlier` messages instead, which were confirmed before it sent a message.
CONSTANT Nil
VARIABLES
    stored,    \* the messages that were confirmed or delivered
    passed,    \* the messages that can no longer have their first delivery
    settled,   \* the messages that a client has acknowledged or purged
    rejected,  \* the messages that may be in the second queue
    result

state == <<stored, passed, settled, rejected>>

Init == stored = {} /\ passed = {} /\ settled = {} /\ rejected = {} /\ result = Nil

Enqueue(value) == stored' = stored \cup {value} /\ UNCHANGED <<passed, settled, rejected>>

\* A message without a confirmation counts from its first delivery on.
EnqueueUnknown == UNCHANGED state

\* Removes the ready messages. A message that is on its way to a client may return.
Purge == passed' = passed \cup stored /\ settled' = stored /\ UNCHANGED <<stored, rejected>>

\* Delivers a message. An acknowledgement has no reply, so each message may come again.
Deliver(message, answer) ==
    /\ message.published
    /\ message.dead => message.value \in rejected
    /\ message.value \in passed => message.redelivered \/ message.dead
    /\ stored' = stored \cup {message.value}
    /\ passed' = passed \cup {message.value} \cup {message.earlier[k] : k \in DOMAIN message.earlier}
    /\ settled' = IF answer = "ack" THEN settled \cup {message.value} ELSE settled
    /\ rejected' = IF answer = "reject" THEN rejected \cup {message.value} ELSE rejected

Dequeue(answer) ==
    IF result' = Nil
    THEN passed' = passed \cup stored /\ UNCHANGED <<stored, settled, rejected>>
    ELSE Deliver(result', answer)

\* The client answers only the messages that it has reported.
DequeueUnknown == UNCHANGED state

Consume == UNCHANGED state
ConsumeItem(answer) == Deliver(result', answer)

\* Consumes both queues forever. Once faults stop, each message must arrive.
Drain == UNCHANGED state
DrainItem == Deliver(result', "ack")
DrainDone == stored \subseteq settled /\ UNCHANGED state
================================================================================
