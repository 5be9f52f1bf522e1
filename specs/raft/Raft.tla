-------------------------------- MODULE Raft --------------------------------
(***************************************************************************)
(* Raft (Ongaro and Ousterhout, "In Search of an Understandable Consensus  *)
(* Algorithm", 2014) with disks that write asynchronously. This module     *)
(* contains the complete system. README.md lists the other modules.        *)
(*                                                                         *)
(* The parameters of an action are decisions that the server does not make *)
(* itself: the message that arrives, whether its reply waits for the disk, *)
(* and the value of a client. Some parameters are decisions that Raft      *)
(* leaves to the implementation, for example the index from which a leader *)
(* continues to send entries.                                              *)
(*                                                                         *)
(* Pre-votes, membership changes, joint consensus, snapshots and           *)
(* leadership transfers are in separate modules, which RaftParts.tla       *)
(* extends.                                                                *)
(***************************************************************************)
EXTENDS RaftReplication, RaftSafety

CONSTANTS
  Value,  \* Client values in model checking: integers above 0.
  Read    \* Client reads in model checking: integers above 0.

\* The initial log of every server, which is committed. Other implementations may start with entries.
InitialLog == <<>>

Init ==
  /\ StartWith(InitialLog)
  /\ leader = [i \in Server |-> Nil]
  /\ votesRefused = [i \in Server |-> {}]
  /\ nextIndex = [i \in Server |-> Nobody]
  /\ durable = [i \in Server |-> [term |-> LastTerm(InitialLog), vote |-> Nil, log |-> InitialLog, pending |-> <<>>]]
  /\ outbox = [i \in Server |-> {}]

\* A message arrives, with all possible effects.
Receive(m) ==
  \/ HandleVoteResponse(m)
  \/ HandleHeartbeatResponse(m)
  \/ m.mtype = "AppendResponse" /\ \E next \in 0..(Len(log[m.mdest]) + 1) : HandleAppendResponse(m, next)
  \/ \E held \in BOOLEAN :
       \/ m.mtype = "VoteRequest" /\ \E granted \in BOOLEAN : HandleVoteRequest(m, VoteResponse(m, granted), held)
       \/ m.mtype = "AppendRequest" /\ HandleAppendRequest(m, AppendReply(m), held)
       \/ m.mtype = "HeartbeatRequest"
          /\ HandleHeartbeatRequest(m, HeartbeatResponse(m, Max(commitIndex[m.mdest], m.mcommitIndex)), held)

ReadsSent == {m.mcontext : m \in {n \in messages : n.mtype = "HeartbeatRequest"}}

Act(i) ==
  \/ Timeout(i, VoteRequests(i, currentTerm[i] + 1))
  \/ BecomeLeader(i)
  \/ StepDown(i)
  \/ \E v \in Value : ClientRequest(i, v)
  \/ \E j \in Server \ {i} : \E prev, last \in (nextIndex[i][j] - 1)..Len(log[i]) :
       prev <= last /\ Send(i, {AppendRequest(i, j, prev, last)})
  \/ \E j \in Server \ {i} : Send(i, {HeartbeatRequest(i, j)})
  \/ \E c \in 1..Len(log[i]) : AdvanceCommit(i, c)
  \/ \E r \in Read : r \notin ReadsSent /\ ClientRead(i, r)
  \/ reads[i] # <<>> /\ ReadDone(i, Head(reads[i]).id, Head(reads[i]).index)
  \/ Sync(i)
  \/ \E kept \in BOOLEAN : Crash(i, kept)
  \/ \E commit \in 0..commitIndex[i] : Restart(i, commit)

Next ==
  \/ \E i \in Server : Act(i)
  \/ \E m \in messages : Receive(m)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Invariants, in addition to those of RaftSafety.tla.

\* Each term has at most one leader. Only leaders send these messages.
OneLeaderInTerm ==
  \A m, n \in {m \in messages : m.mtype \in {"AppendRequest", "HeartbeatRequest"}} :
    m.mterm = n.mterm => m.msource = n.msource

\* A quorum of disks stores all committed entries.
CommittedIsDurable ==
  LET n == Len(committed) IN
  n = 0 \/ IsQuorum({i \in Server : n <= Len(durable[i].log) /\ durable[i].log[n] = committed[n]}, Server)

\* Entries up to the match index are on the other server's disk and equal to the leader's entries.
MatchIsDurable ==
  \A i, j \in Server :
    LET n == matchIndex[i][j] IN
    state[i] = "Leader" /\ n > 0 /\ currentTerm[j] = currentTerm[i]
    => Len(durable[j].log) >= n /\ durable[j].log[n] = log[i][n]

\* A leader never resends entries that the other server is known to have.
NextIndexAboveMatch ==
  \A i, j \in Server : i # j /\ state[i] = "Leader" => nextIndex[i][j] > matchIndex[i][j]

\* The answer to a confirmed read contains everything that was committed when the read arrived.
ReadsAreFresh ==
  \A i \in Server : \A k \in 1..Len(reads[i]) : Confirmed(i, k) => reads[i][k].index >= reads[i][k].floor

=============================================================================
