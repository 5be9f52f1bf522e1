--------------------------- MODULE SequencePaxos ----------------------------
(***************************************************************************)
(* Sequence Paxos, which replicates a log under a leader: the reaction of  *)
(* a server to each message.                                               *)
(*                                                                         *)
(* A reaction is a record. It contains the new contents of the disk, the   *)
(* new state of the replication, and the sent messages.                    *)
(***************************************************************************)
EXTENDS SequencePaxosMessages

Does(d, p, sent) == [disk |-> d, paxos |-> p, sent |-> sent]

-----------------------------------------------------------------------------
\* Leaders.

\* The state of a server's promise: "no", "yes", or "higher" if it promised a later ballot.
NoPromise == [state |-> "no", accepted |-> 0, decided |-> 0, length |-> 0]

Fresh(phase) ==
  [phase    |-> phase,                                       \* See below.
   seq      |-> <<0, 0>>,                                    \* For a follower: the session with its leader and the position in it.
   cached   |-> <<>>,                                        \* For a follower that waits for an AcceptSync: its promise.
   buffered |-> <<>>,                                        \* Client values that wait for a leader.
   promises |-> [j \in Server |-> NoPromise],                \* For a leader.
   best     |-> [accepted |-> 0, length |-> 0, sync |-> <<>>],  \* For a leader: the latest log in the promises.
   acks     |-> [j \in Server |-> 0],                        \* For a leader: the number of entries that each server has accepted.
   seqs     |-> [j \in Server |-> <<0, 0>>]]                 \* For a leader: the session with each server and the position in it.

\* The phases are "none" (there is no leader), "recover" (the server waits for a Prepare), "promised" (it waits for an
\* AcceptSync), "follow" (it accepts entries), and "prepare" and "lead" (it leads the ballot that it promised).
Leads(p) == p.phase \in {"prepare", "lead"}

Promised(i, p) == {j \in Others(i) : p.promises[j].state = "yes"}

AsPromise(m) == [state |-> "yes", accepted |-> m.maccepted, decided |-> m.mdecided, length |-> m.mlength]

\* Server i leads ballot b. It promises the ballot itself and asks all other servers.
Elected(i, d, p, b) ==
  LET own == [d EXCEPT !.promise = b]
      mine == [state |-> "yes", accepted |-> d.accepted, decided |-> d.decided, length |-> Len(d.log)]
      q == [Fresh("prepare") EXCEPT
              !.buffered = p.buffered,
              !.promises[i] = mine,
              !.best = [accepted |-> d.accepted, length |-> Len(d.log), sync |-> <<>>]]
  IN Does(own, q, <<ToOthers(i, LAMBDA j : Prepare(i, j, own))>>)

\* A follower that lost its connection asks for a new Prepare.
OnPrepareReq(m) ==
  LET i == m.mdest
      d == disk[i]
      p == paxos[i]
  IN IF Leads(p) /\ m.mballot <= d.promise
     THEN Does(d, [p EXCEPT !.promises[m.msource] = NoPromise], <<{Prepare(i, m.msource, d)}>>)
     ELSE Does(d, p, <<>>)

OnPrepare(m) ==
  LET i == m.mdest
      d == disk[i]
      p == paxos[i]
      promise == Promise(m, d)
  IN IF d.promise < m.mballot \/ (d.promise = m.mballot /\ p.phase = "recover")
     THEN Does([d EXCEPT !.promise = m.mballot],
               [Fresh("promised") EXCEPT !.buffered = p.buffered, !.cached = <<promise>>],
               <<{promise}>>)
     ELSE Does(d, p, <<>>)

\* The number of entries of leader i that server j certainly has: all of its entries if it follows, the common part with
\* the latest log, or its decided entries.
Common(d, p, j) ==
  LET f == p.promises[j] IN
  IF f.accepted = d.promise THEN f.length
  ELSE IF f.accepted = p.best.accepted THEN Min(p.best.length, f.length)
  ELSE f.decided

\* The first message of a session.
Opening(i, d, p, j) == AcceptSync(i, j, d, <<p.seqs[j][1] + 1, 1>>, Common(d, p, j))

Opened(p, js) == [j \in Server |-> IF j \in js THEN <<p.seqs[j][1] + 1, 1>> ELSE p.seqs[j]]

\* Leader i has promises from a quorum. The latest log in them contains all chosen entries.
Prepared(i, d, p) ==
  LET sync == p.best.sync
      own == IF sync = <<>> THEN d.log ELSE SubSeq(d.log, 1, sync[1].at) \o sync[1].suffix
      known == {p.promises[j].decided : j \in {j \in Server : p.promises[j].state = "yes"}}
      decided == CHOOSE k \in known \cup {d.decided} : \A l \in known \cup {d.decided} : l <= k
      new == [promise |-> d.promise, accepted |-> d.promise, log |-> own \o p.buffered, decided |-> decided]
      js == Promised(i, p)
      q == [p EXCEPT
              !.phase = "lead",
              !.buffered = <<>>,
              !.best.sync = <<>>,
              !.acks[i] = Len(new.log),
              !.seqs = Opened(p, js)]
  IN Does(new, q, <<{Opening(i, new, p, j) : j \in js}>>)

\* Whether the log of a promise is later than the latest one so far.
IsLater(m, best) == m.maccepted > best.accepted \/ (m.maccepted = best.accepted /\ m.mlength > best.length)

OnPromise(m) ==
  LET i == m.mdest
      j == m.msource
      d == disk[i]
      p == paxos[i]
      q == [p EXCEPT !.promises[j] = AsPromise(m)]
      better == [q EXCEPT !.best = [accepted |-> m.maccepted, length |-> m.mlength, sync |-> m.msync]]
      known == IF IsLater(m, p.best) THEN better ELSE q
  IN IF ~Leads(p) \/ m.mballot # d.promise THEN Does(d, p, <<>>)
     ELSE IF p.phase = "lead"
     THEN Does(d, [q EXCEPT !.seqs = Opened(p, {j})], <<{Opening(i, d, q, j)}>>)
     ELSE IF IsQuorum(Cardinality(Promised(i, known)) + 1) THEN Prepared(i, d, known)
     ELSE Does(d, known, <<>>)

-----------------------------------------------------------------------------
\* The log.

\* Server i lost and restored its connection to server j.
Reconnected(i, j) ==
  LET d == disk[i]
      lost == d.promise # 0 /\ Owner(d.promise) = j
  IN Does(d, IF lost THEN [Fresh("recover") EXCEPT !.buffered = paxos[i].buffered] ELSE paxos[i], <<{PrepareReq(i, j, d)}>>)

\* A message from a leader. Messages of earlier leaders are refused. Messages of later leaders than
\* the promised one do not occur.
OfLeader(m, does) ==
  LET i == m.mdest
      d == disk[i]
  IN IF d.promise = m.mballot THEN does ELSE Does(d, paxos[i], <<{NotAccepted(m, d)}>>)

\* A server appends values if it leads, forwards them to the leader, or keeps them until there is one.
Proposed(i, d, p, values) ==
  CASE p.phase = "lead" ->
         LET new == [d EXCEPT !.log = @ \o values]
             js == Promised(i, p)
             next(j) == <<p.seqs[j][1], p.seqs[j][2] + 1>>
         IN Does(new,
                 [p EXCEPT
                    !.acks[i] = Len(new.log),
                    !.seqs = [j \in Server |-> IF j \in js THEN next(j) ELSE @[j]]],
                 IF js = {} THEN <<>> ELSE <<{AcceptDecide(i, j, new, next(j), values) : j \in js}>>)
    [] p.phase # "lead" /\ p.phase # "prepare" /\ d.promise # 0 /\ Owner(d.promise) # i ->
         Does(d, p, <<{ProposalForward(i, Owner(d.promise), values)}>>)
    [] OTHER -> Does(d, [p EXCEPT !.buffered = @ \o values], <<>>)

OnProposalForward(m) == Proposed(m.mdest, disk[m.mdest], paxos[m.mdest], m.mentries)

OnAcceptSync(m) ==
  LET i == m.mdest
      d == disk[i]
      p == paxos[i]
      new == [promise  |-> d.promise,
              accepted |-> m.mballot,
              log      |-> SubSeq(d.log, 1, m.mat) \o m.msuffix,
              decided  |-> Max(d.decided, m.mdecided)]
      forward == IF p.buffered = <<>> THEN <<>> ELSE <<{ProposalForward(i, m.msource, p.buffered)}>>
  IN OfLeader(m,
       IF p.phase = "promised"
       THEN Does(new, [Fresh("follow") EXCEPT !.seq = m.mseq], forward \o <<{Accepted(m, new)}>>)
       ELSE Does(d, p, <<>>))

\* Whether a message is the next one of its session. If not, a message was lost.
IsNext(seq, m) == m.mseq = <<seq[1], seq[2] + 1>>
IsLate(seq, m) == m.mseq[1] < seq[1] \/ (m.mseq[1] = seq[1] /\ m.mseq[2] <= seq[2])

\* A message in the session with the leader.
InSession(m, does) ==
  LET i == m.mdest
      d == disk[i]
      p == paxos[i]
  IN OfLeader(m,
       IF p.phase # "follow" \/ IsLate(p.seq, m) THEN Does(d, p, <<>>)
       ELSE IF IsNext(p.seq, m) THEN does
       ELSE Reconnected(i, m.msource))

OnAcceptDecide(m) ==
  LET i == m.mdest
      d == disk[i]
      new == [d EXCEPT !.log = @ \o m.mentries, !.decided = Max(@, m.mdecided)]
  IN InSession(m, Does(new, [paxos[i] EXCEPT !.seq = m.mseq], <<{Accepted(m, new)}>>))

OnDecide(m) ==
  LET i == m.mdest
  IN InSession(m, Does([disk[i] EXCEPT !.decided = Max(@, m.mdecided)], [paxos[i] EXCEPT !.seq = m.mseq], <<>>))

\* Entries that a quorum has accepted in the leader's ballot are chosen.
OnAccepted(m) ==
  LET i == m.mdest
      d == disk[i]
      p == [paxos[i] EXCEPT !.acks[m.msource] = m.mlength]
      new == [d EXCEPT !.decided = m.mlength]
      js == Promised(i, p)
      next(j) == <<p.seqs[j][1], p.seqs[j][2] + 1>>
  IN IF paxos[i].phase # "lead" \/ m.mballot # d.promise THEN Does(d, paxos[i], <<>>)
     ELSE IF m.mlength > d.decided /\ IsQuorum(Cardinality({j \in Server : p.acks[j] >= m.mlength}))
     THEN Does(new,
               [p EXCEPT !.seqs = [j \in Server |-> IF j \in js THEN next(j) ELSE @[j]]],
               IF js = {} THEN <<>> ELSE <<{Decide(i, j, new, next(j)) : j \in js}>>)
     ELSE Does(d, p, <<>>)

OnNotAccepted(m) ==
  LET i == m.mdest
      p == paxos[i]
  IN IF Leads(p) /\ disk[i].promise < m.mballot
     THEN Does(disk[i], [p EXCEPT !.promises[m.msource] = [NoPromise EXCEPT !.state = "higher"]], <<>>)
     ELSE Does(disk[i], p, <<>>)

OnHello(m) == Reconnected(m.mdest, m.msource)

\* The messages that a server resends periodically.
Again(i, does) ==
  LET d == does.disk
      p == does.paxos
      peers == {j \in Others(i) : p.promises[j].state = "no"}
  IN CASE Leads(p) -> {Prepare(i, j, d) : j \in peers}
       [] p.phase = "promised" -> {p.cached[1]}
       [] p.phase = "recover" -> ToOthers(i, LAMBDA j : PrepareReq(i, j, d))
       [] OTHER -> {}

=============================================================================
