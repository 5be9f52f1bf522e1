------------------------------- MODULE Stream -------------------------------
(***************************************************************************)
(* A replicated stream of NATS JetStream with one consumer, as clients see *)
(* it. The servers agree on each message with Raft. How they do that is    *)
(* not part of this spec, except for the leaders that they elect.          *)
(*                                                                         *)
(* Each event of the implementation is a step of the action with the same  *)
(* name.                                                                   *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANT Server  \* The set of servers.

VARIABLES
  asked,      \* For each published message: its request, and what clients knew at that time.
  stream,     \* The messages by their positions, as far as they are known. Deleted messages stay.
  deletable,  \* For each deletion that the servers have not refused: its positions.
  deleted,    \* The positions whose deletion is confirmed.
  processed,  \* The positions that clients have tried to acknowledge.
  done,       \* The positions whose acknowledgement is confirmed.
  fetches,    \* For each fetch: the value of `done` at its start.
  term,       \* For each server: the last term in which it asked for votes, or 0.
  voters,     \* The pairs of a term and a server that voted for another server in this term.
  leader,     \* For each term with a leader: this server.
  isIntact    \* Whether the group still has its first members, with all their files.

messages == <<asked, stream>>
deletions == <<deletable, deleted>>
consumer == <<processed, done, fetches>>
elections == <<term, voters, leader, isIntact>>

Init ==
  /\ asked = <<>>
  /\ stream = <<>>
  /\ deletable = <<>>
  /\ deleted = {}
  /\ processed = {}
  /\ done = {}
  /\ fetches = <<>>
  /\ term = [i \in Server |-> 0]
  /\ voters = {}
  /\ leader = <<>>
  /\ isIntact = TRUE

\* The function f with the additional pair of k and v.
With(f, k, v) == [x \in DOMAIN f \cup {k} |-> IF x = k THEN v ELSE f[x]]

\* The positions whose messages the stream must have.
Stored == DOMAIN stream \ UNION {deletable[request] : request \in DOMAIN deletable}

-----------------------------------------------------------------------------
\* A client publishes a message. If `expected` is not 0, the last message of the key must be there.
Publish(m, key, expected) ==
  /\ m \notin DOMAIN asked
  /\ asked' = With(asked, m, [key |-> key, expected |-> expected, earlier |-> DOMAIN stream, deleted |-> deleted])
  /\ UNCHANGED <<stream, deletions, consumer, elections>>

\* A position always has the same message, and each published message is in the stream at most once.
InStream(m, position) ==
  /\ m \in DOMAIN asked
  /\ position \in DOMAIN stream => stream[position] = m
  /\ \A other \in DOMAIN stream \ {position} : stream[other] # m
  /\ \A earlier \in asked[m].earlier : earlier < position
  /\ stream' = With(stream, position, m)
  /\ UNCHANGED <<asked, deletions, consumer, elections>>

\* A client learns that its message is in the stream.
Confirm(m, position) == InStream(m, position)

\* A client reads a message from the copy of any server. The message may have no confirmation.
Read(m, position) == InStream(m, position)

\* A server has no messages at these positions, although it has a later message.
Miss(first, last) ==
  /\ \A position \in first..last : position \notin Stored
  /\ UNCHANGED <<messages, deletions, consumer, elections>>

\* No message of the same key is between a conditional message and the position that it expected.
NoLostUpdate ==
  \A position \in DOMAIN stream :
    LET request == asked[stream[position]]
    IN  request.expected > 0 =>
          \A other \in Stored \cap (request.expected + 1..position - 1) : asked[stream[other]].key # request.key

-----------------------------------------------------------------------------
Delete(request, first, last) ==
  /\ deletable' = With(deletable, request, first..last)
  /\ UNCHANGED <<messages, deleted, consumer, elections>>

\* The leader answers that the stream has not reached this position.
RefuseDelete(request) ==
  /\ deletable' = With(deletable, request, {})
  /\ UNCHANGED <<messages, deleted, consumer, elections>>

ConfirmDelete(request) ==
  /\ deleted' = deleted \cup deletable[request]
  /\ UNCHANGED <<messages, deletable, consumer, elections>>

\* A server has the message m, and still has a message at this position.
Keep(position, m) ==
  /\ position \notin asked[m].deleted
  /\ UNCHANGED <<messages, deletions, consumer, elections>>

-----------------------------------------------------------------------------
\* A client asks the consumer for a message.
Fetch(fetch) ==
  /\ fetches' = With(fetches, fetch, done)
  /\ UNCHANGED <<messages, deletions, processed, done, elections>>

\* The consumer may deliver a message again, but not after it has confirmed the acknowledgement.
Deliver(m, position, fetch) ==
  /\ position \notin fetches[fetch]
  /\ InStream(m, position)

Acknowledge(position) ==
  /\ processed' = processed \cup {position}
  /\ UNCHANGED <<messages, deletions, done, fetches, elections>>

ConfirmAcknowledge(position) ==
  /\ done' = done \cup {position}
  /\ UNCHANGED <<messages, deletions, processed, fetches, elections>>

\* The consumer says that it is done with all messages up to a position.
Finish(last) ==
  /\ \A position \in Stored \cap (1..last) : position \in processed
  /\ UNCHANGED <<messages, deletions, consumer, elections>>

-----------------------------------------------------------------------------
\* A server asks for votes in a new term. It remembers its term after a crash.
Campaign(i, t) ==
  /\ isIntact => t > term[i]
  /\ isIntact => <<t, i>> \notin voters
  /\ term' = [term EXCEPT ![i] = t]
  /\ UNCHANGED <<messages, deletions, consumer, voters, leader, isIntact>>

\* A server votes for another server. A candidate has already voted for itself.
Vote(i, t) ==
  /\ isIntact => t > term[i]
  /\ voters' = voters \cup {<<t, i>>}
  /\ UNCHANGED <<messages, deletions, consumer, term, leader, isIntact>>

\* A server becomes the leader of three replicas. The log does not say for whom a server voted.
Lead(i) ==
  /\ isIntact => term[i] \notin DOMAIN leader
  /\ isIntact => \E j \in Server \ {i} : <<term[i], j>> \in voters
  /\ leader' = With(leader, term[i], i)
  /\ UNCHANGED <<messages, deletions, consumer, term, voters, isIntact>>

\* The spec does not know the members of later groups, so it stops checking elections.
ChangeMembers ==
  /\ isIntact' = FALSE
  /\ UNCHANGED <<messages, deletions, consumer, term, voters, leader>>

\* A corrupted server may have forgotten its votes.
Corrupt(i) == ChangeMembers

-----------------------------------------------------------------------------
\* The steps that change the messages or the elections, for a few messages.
Next ==
  \/ \E m \in 1..2 :
       \/ Publish(m, "key", 0)
       \/ \E position \in 1..Cardinality(DOMAIN stream) + 1 : Confirm(m, position) \/ Read(m, position)
  \/ \E i, j \in Server : Campaign(i, term[j] + 1) \/ Vote(i, term[j]) \/ Lead(i)

\* The coverage view: the numbers of messages, the servers with the highest term, and all leaders so far.
View ==
  <<Cardinality(DOMAIN asked), Cardinality(DOMAIN stream),
    {i \in Server : \A j \in Server : term[j] <= term[i]}, {leader[t] : t \in DOMAIN leader}>>
=============================================================================
