--------------------------- MODULE OmniPaxosLinks ---------------------------
(***************************************************************************)
(* The servers of Omni-Paxos and the links between them. Like TCP          *)
(* connections, links keep the order of messages and never duplicate them, *)
(* but messages can be lost. Writes to disks are durable immediately.      *)
(*                                                                         *)
(* A ballot is a number: its round times Width, plus the number of its     *)
(* server. A server gets its number when it starts for the first time.     *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences

CONSTANT Server  \* The set of servers.

VARIABLES
  net,     \* The messages on the links between servers, oldest first.
  up,      \* The running servers.
  disk,    \* For each server, the contents of its disk: promise, accepted (a ballot), log and decided (a number of entries).
  paxos,   \* For each server, its state in the replication: see Fresh in SequencePaxos.tla.
  ble,     \* For each server, its state in the election: ballot, leader (a ballot), happy, round and replies.
  chosen   \* The longest log that was ever chosen.

vars == <<net, up, disk, paxos, ble, chosen>>

-----------------------------------------------------------------------------
\* Helpers.

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

\* The function f with value v at i.
Set(f, i, v) == IF f[i] = v THEN f ELSE [f EXCEPT ![i] = v]

\* The sequence s without its first k elements.
After(s, k) == SubSeq(s, k + 1, Len(s))

IsQuorum(n) == 2 * n > Cardinality(Server)

-----------------------------------------------------------------------------
\* Ballots.

Width == 16

\* The number of the server in a ballot, and the server.
Pid(b) == b % Width
Owner(b) == CHOOSE i \in Server : Pid(ble[i].ballot) = Pid(b)

\* Ballots are ordered by their round and then by the number of the server.
NextBallot(b, pid) == (b \div Width + 1) * Width + pid

-----------------------------------------------------------------------------
\* Links.

Others(i) == Server \ {i}

ToOthers(i, Make(_)) == {Make(j) : j \in Others(i)}

\* The links after server i sent a set of messages, at most one to each server.
WithBatch(n, i, batch) ==
  IF Cardinality(batch) = 1
  THEN LET m == CHOOSE m \in batch : TRUE IN [n EXCEPT ![i][m.mdest] = Append(@, m)]
  ELSE [n EXCEPT ![i] = [j \in Server |->
         IF \E m \in batch : m.mdest = j THEN Append(@[j], CHOOSE m \in batch : m.mdest = j) ELSE @[j]]]

\* The links after server i sent a sequence of such sets.
RECURSIVE AfterSending(_, _, _)
AfterSending(n, i, sent) ==
  IF sent = <<>> THEN n ELSE AfterSending(WithBatch(n, i, Head(sent)), i, Tail(sent))

\* Whether a message is the next one on its link.
IsFirst(m) == LET link == net[m.msource][m.mdest] IN link # <<>> /\ Head(link) = m

\* The links without this message.
WithoutFirst(m) == [net EXCEPT ![m.msource][m.mdest] = Tail(@)]

Arrives(m, type) ==
  /\ m.mtype = type
  /\ m.mdest \in up
  /\ IsFirst(m)

DropMessage(i, j, m) ==
  /\ IsFirst(m)
  /\ net' = WithoutFirst(m)
  /\ UNCHANGED <<up, disk, paxos, ble, chosen>>

=============================================================================
