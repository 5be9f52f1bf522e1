---------------------------- MODULE ReplicatedLog ----------------------------
(***************************************************************************)
(* The guarantees of a replicated log, for systems whose protocol has no   *)
(* spec. They do not depend on the protocol.                               *)
(*                                                                         *)
(* The parameters of a step describe the server's writes to its disk. The  *)
(* spec rejects writes that break a guarantee.                             *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS
  Server,      \* The set of servers.
  KnownBugs  \* The names of known bugs that the spec accepts, normally none.

VARIABLES
  up,       \* For each server, whether it is running.
  ballot,   \* For each server, the latest ballot (term, round) that it promised.
  log,      \* For each server, the log on its disk.
  decided,  \* For each server, the number of entries that it knows to be decided.
  applied,  \* For each server, the number of entries that it applied since it started.
  chosen    \* The longest sequence of entries that a server ever knew to be decided.

vars == <<up, ballot, log, decided, applied, chosen>>

IsPrefix(s, t) == Len(s) <= Len(t) /\ \A k \in 1..Len(s) : s[k] = t[k]

Max(a, b) == IF a > b THEN a ELSE b
Min(a, b) == IF a < b THEN a ELSE b

Init ==
  /\ up = [i \in Server |-> TRUE]
  /\ ballot = [i \in Server |-> 0]
  /\ log = [i \in Server |-> <<>>]
  /\ decided = [i \in Server |-> 0]
  /\ applied = [i \in Server |-> 0]
  /\ chosen = <<>>

-----------------------------------------------------------------------------

\* Server i acts. Afterwards, its latest ballot is `promise`, and `index` entries are decided. `entries` replace all entries
\* after the first `after` entries of its log.
Step(i, promise, after, entries, index) ==
  LET new == SubSeq(log[i], 1, after) \o entries
      known == SubSeq(new, 1, index)
  IN /\ up[i]
     /\ promise >= ballot[i]
     /\ after <= Len(log[i])
     /\ index <= Len(new)
     /\ index >= decided[i] \/ "DecidedGoesBack" \in KnownBugs
     /\ ballot' = [ballot EXCEPT ![i] = promise]
     /\ log' = [log EXCEPT ![i] = new]
     /\ decided' = [decided EXCEPT ![i] = index]
     /\ chosen' = IF index > Len(chosen) THEN known ELSE chosen
     /\ UNCHANGED <<up, applied>>

\* A server applies decided entries. It applies each entry once, in order.
Apply(i, first, entries) ==
  LET last == first + Len(entries) - 1 IN
  /\ up[i]
  /\ first = applied[i] + 1
  /\ last <= decided[i] \/ "DecidedGoesBack" \in KnownBugs
  /\ entries = SubSeq(log[i], first, last)
  /\ applied' = [applied EXCEPT ![i] = last]
  /\ UNCHANGED <<up, ballot, log, decided, chosen>>

\* A server crashes. All its writes are durable.
Crash(i, kept) ==
  /\ up[i]
  /\ up' = [up EXCEPT ![i] = FALSE]
  /\ UNCHANGED <<ballot, log, decided, applied, chosen>>

\* A server restarts from its disk and applies all decided entries again.
Restart(i, promise, length, index) ==
  /\ ~up[i]
  /\ promise = ballot[i]
  /\ length = Len(log[i])
  /\ index = decided[i]
  /\ up' = [up EXCEPT ![i] = TRUE]
  /\ applied' = [applied EXCEPT ![i] = 0]
  /\ UNCHANGED <<ballot, log, decided, chosen>>

-----------------------------------------------------------------------------

\* All servers decide the same entries.
Agreement ==
  \A i \in Server :
    LET known == SubSeq(log[i], 1, decided[i])
    IN IF Len(known) <= Len(chosen) THEN IsPrefix(known, chosen) ELSE IsPrefix(chosen, known)

\* Decided entries are on the disks of a majority.
Durability ==
  2 * Cardinality({i \in Server : IsPrefix(chosen, log[i])}) > Cardinality(Server)

\* Any action of server i that keeps the guarantees.
Act(i) ==
  \/ Crash(i, TRUE)
  \/ Restart(i, ballot[i], Len(log[i]), decided[i])
  \/ \E last \in applied[i]..decided[i] : Apply(i, applied[i] + 1, SubSeq(log[i], applied[i] + 1, last))
  \/ \E promise \in ballot[i]..(ballot[i] + 1), after \in 0..Len(log[i]), entries \in {<<>>, <<1>>, <<2>>} :
       \E index \in decided[i]..(after + Len(entries)) :
         Step(i, promise, after, entries, index) /\ Agreement' /\ Durability'

Next == \E i \in Server : Act(i)

-----------------------------------------------------------------------------

\* The coverage view compares each server with the others. All its numbers are bounded.
View ==
  LET newest == CHOOSE n \in {ballot[i] : i \in Server} : \A j \in Server : ballot[j] <= n
      Newer(i) == Cardinality({j \in Server : ballot[j] > ballot[i]})
      Agrees(i) == IsPrefix(log[i], chosen) \/ IsPrefix(chosen, log[i])
  IN [i \in Server |->
       <<up[i], Min(Newer(i), 2), Min(Len(log[i]), 4), Min(decided[i], 4), Agrees(i)>>]

=============================================================================
