------------------------------- MODULE Stream -------------------------------
(***************************************************************************)
(* A replicated stream of NATS JetStream, as its clients see it. The       *)
(* servers agree on each message with Raft. How they do that is not part   *)
(* of this spec, except for the leaders that they elect.                   *)
(*                                                                         *)
(* Each event of the implementation is a step of the action with the same  *)
(* name.                                                                   *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS
  Server,  \* The set of servers.
  Message  \* The messages that clients publish in model checking.

VARIABLES
  asked,   \* The messages that clients published.
  stream,  \* The messages of the stream by their positions, as far as they are known.
  term,    \* For each server: the last term in which it asked for votes, or 0.
  voters,  \* The pairs of a term and a server that voted for another server in this term.
  leader   \* For each term with a leader: this server.

Init ==
  /\ asked = {}
  /\ stream = <<>>
  /\ term = [i \in Server |-> 0]
  /\ voters = {}
  /\ leader = <<>>

\* The function f with the additional pair of k and v.
With(f, k, v) == [x \in DOMAIN f \cup {k} |-> IF x = k THEN v ELSE f[x]]

-----------------------------------------------------------------------------
\* A client publishes a message. Each message is published once.
Publish(m) ==
  /\ m \notin asked
  /\ asked' = asked \cup {m}
  /\ UNCHANGED <<stream, term, voters, leader>>

\* A position always has the same message, and each published message is in the stream at most once.
InStream(m, position) ==
  /\ m \in asked
  /\ position \in DOMAIN stream => stream[position] = m
  /\ \A other \in DOMAIN stream \ {position} : stream[other] # m
  /\ stream' = With(stream, position, m)
  /\ UNCHANGED <<asked, term, voters, leader>>

\* A client learns that its message is in the stream.
Confirm(m, position) == InStream(m, position)

\* A client reads a message from the copy of any server. The message may have no confirmation.
Read(m, position) == InStream(m, position)

\* A server asks for votes in a new term. It remembers its term after a crash.
Campaign(i, t) ==
  /\ t > term[i]
  /\ <<t, i>> \notin voters
  /\ term' = [term EXCEPT ![i] = t]
  /\ UNCHANGED <<asked, stream, voters, leader>>

\* A server votes for another server. A candidate has already voted for itself.
Vote(i, t) ==
  /\ t > term[i]
  /\ voters' = voters \cup {<<t, i>>}
  /\ UNCHANGED <<asked, stream, term, leader>>

\* A server becomes the leader of its term. The log does not say for whom a server voted.
Lead(i) ==
  /\ term[i] \notin DOMAIN leader
  /\ 2 * Cardinality({j \in Server : j = i \/ <<term[i], j>> \in voters}) > Cardinality(Server)
  /\ leader' = With(leader, term[i], i)
  /\ UNCHANGED <<asked, stream, term, voters>>

Next ==
  \/ \E m \in Message :
       \/ Publish(m)
       \/ \E position \in 1..Cardinality(DOMAIN stream) + 1 : Confirm(m, position) \/ Read(m, position)
  \/ \E i, j \in Server : Campaign(i, term[j] + 1) \/ Vote(i, term[j]) \/ Lead(i)

-----------------------------------------------------------------------------
\* The view for coverage: the numbers of messages, the servers with the highest term, and all leaders so far.
View ==
  <<Cardinality(asked), Cardinality(DOMAIN stream),
    {i \in Server : \A j \in Server : term[j] <= term[i]}, {leader[t] : t \in DOMAIN leader}>>
=============================================================================
