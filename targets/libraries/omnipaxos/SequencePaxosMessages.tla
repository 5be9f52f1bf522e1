----------------------- MODULE SequencePaxosMessages ------------------------
(***************************************************************************)
(* The messages of Sequence Paxos. The parameter d is the contents of the  *)
(* sender's disk.                                                          *)
(***************************************************************************)
EXTENDS OmniPaxosLinks

PrepareReq(i, j, d) == [mtype |-> "PrepareReq", mballot |-> d.promise, msource |-> i, mdest |-> j]

Prepare(i, j, d) ==
  [mtype     |-> "Prepare",
   mballot   |-> d.promise,
   msource   |-> i,
   mdest     |-> j,
   maccepted |-> d.accepted,
   mdecided  |-> d.decided,
   mlength   |-> Len(d.log)]

\* The entries after the first `at`, which the sender of a Prepare lacks.
Missing(d, at) == <<[at |-> at, suffix |-> After(d.log, at)]>>

\* The answer to a Prepare, with the entries that its sender lacks.
Promise(m, d) ==
  [mtype     |-> "Promise",
   mballot   |-> m.mballot,
   msource   |-> m.mdest,
   mdest     |-> m.msource,
   maccepted |-> d.accepted,
   mdecided  |-> d.decided,
   mlength   |-> Len(d.log),
   msync     |-> IF d.accepted > m.maccepted THEN Missing(d, m.mdecided)
                 ELSE IF d.accepted = m.maccepted /\ Len(d.log) > m.mlength THEN Missing(d, m.mlength)
                 ELSE <<>>]

AcceptSync(i, j, d, seq, at) ==
  [mtype    |-> "AcceptSync",
   mballot  |-> d.promise,
   msource  |-> i,
   mdest    |-> j,
   mseq     |-> seq,
   mdecided |-> d.decided,
   mat      |-> at,
   msuffix  |-> After(d.log, at)]

AcceptDecide(i, j, d, seq, entries) ==
  [mtype    |-> "AcceptDecide",
   mballot  |-> d.promise,
   msource  |-> i,
   mdest    |-> j,
   mseq     |-> seq,
   mdecided |-> d.decided,
   mentries |-> entries]

Accepted(m, d) ==
  [mtype   |-> "Accepted",
   mballot |-> m.mballot,
   msource |-> m.mdest,
   mdest   |-> m.msource,
   mlength |-> Len(d.log)]

NotAccepted(m, d) == [mtype |-> "NotAccepted", mballot |-> d.promise, msource |-> m.mdest, mdest |-> m.msource]

Decide(i, j, d, seq) ==
  [mtype    |-> "Decide",
   mballot  |-> d.promise,
   msource  |-> i,
   mdest    |-> j,
   mseq     |-> seq,
   mdecided |-> d.decided]

\* A server forwards a client's request to the server that it believes to be the leader.
ProposalForward(i, j, values) == [mtype |-> "ProposalForward", mentries |-> values, msource |-> i, mdest |-> j]

\* A restarted server connects again.
Hello(i, j) == [mtype |-> "Hello", mballot |-> 0, msource |-> i, mdest |-> j]

=============================================================================
