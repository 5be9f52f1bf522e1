---- MODULE Cursor ----
\* Consumers acknowledge a topic's entries in any order. The broker tracks the acknowledged prefix
\* as a mark, and later acknowledgements as a set. All of its state survives a restart.
EXTENDS Naturals
CONSTANTS Node, Broker
VARIABLES published, mark, acked, latest

Init == published = 0 /\ mark = 0 /\ acked = {} /\ latest = [i \in Node |-> 0]

Publish == published' = published + 1 /\ UNCHANGED <<mark, acked, latest>>

Consume(i, e) == /\ i # Broker /\ e \in 1..published
                 /\ latest' = [latest EXCEPT ![i] = e]
                 /\ UNCHANGED <<published, mark, acked>>

AckAhead(e) == /\ e \in (mark + 2)..published /\ e \notin acked
               /\ acked' = acked \cup {e}
               /\ UNCHANGED <<published, mark, latest>>

AckOldest == /\ mark < published
             /\ mark' = CHOOSE m \in (mark + 1)..published :
                            m + 1 \notin acked /\ (mark + 2)..m \subseteq acked
             /\ acked' = {e \in acked : e > mark'}
             /\ UNCHANGED <<published, latest>>

Restart(i) == latest' = [latest EXCEPT ![i] = 0] /\ UNCHANGED <<published, mark, acked>>

Next == \/ Publish \/ AckOldest \/ \E e \in Nat : AckAhead(e)
        \/ \E i \in Node : Restart(i) \/ \E e \in Nat : Consume(i, e)
====
