---------------------------- MODULE RaftServers -----------------------------
(***************************************************************************)
(* The servers of Raft (Ongaro and Ousterhout, "In Search of an            *)
(* Understandable Consensus Algorithm", 2014): their variables, and the    *)
(* parts of actions that do not depend on the disks. Raft.tla and          *)
(* MicroRaft.tla contain the actions.                                      *)
(***************************************************************************)
EXTENDS RaftLogs

CONSTANTS
  Server,  \* The set of servers.
  Nil      \* No server.

VARIABLES
  messages,      \* Every message that was ever sent. It may arrive at any time, any number of times, or never.
  currentTerm,   \* For each server: the latest term that it knows.
  votedFor,      \* For each server: its vote in its term.
  log,           \* For each server: a sequence of entries with a term and a client's value.
  state,         \* For each server: "Follower", "Candidate", "Leader", or "Down" after a crash.
  commitIndex,   \* For each server: the number of entries that it knows to be committed.
  votesGranted,  \* For each candidate: the servers that voted for it in its term.
  matchIndex,    \* For each leader and each server: the number of the leader's entries that the server is known to have.
  reads,         \* For each leader: the reads that wait for confirmation, oldest first.
  committed      \* The longest log that was ever committed.

Nobody == [j \in Server |-> 0]

\* Every server starts with log l, which is committed.
StartWith(l) ==
  /\ messages = {}
  /\ currentTerm = [i \in Server |-> LastTerm(l)]
  /\ votedFor = [i \in Server |-> Nil]
  /\ log = [i \in Server |-> l]
  /\ state = [i \in Server |-> "Follower"]
  /\ commitIndex = [i \in Server |-> Len(l)]
  /\ votesGranted = [i \in Server |-> {}]
  /\ matchIndex = [i \in Server |-> Nobody]
  /\ reads = [i \in Server |-> <<>>]
  /\ committed = l

\* Whether a message can arrive at its receiver.
Arrives(m, type) ==
  /\ m.mtype = type
  /\ m \in messages
  /\ state[m.mdest] # "Down"

\* The latest term of all servers.
LatestTerm ==
  LET newest == CHOOSE i \in Server : \A j \in Server : currentTerm[j] <= currentTerm[i]
  IN currentTerm[newest]

-----------------------------------------------------------------------------
\* Elections.

\* Server i's vote after it learned about a term.
VoteIn(i, term) == IF term > currentTerm[i] THEN Nil ELSE votedFor[i]

\* The vote request from candidate i to server j and its answer, as in the paper (Figure 2).
PaperVoteRequest(i, j, term) ==
  [mtype         |-> "VoteRequest",
   mterm         |-> term,
   msource       |-> i,
   mdest         |-> j,
   mlastLogIndex |-> Len(log[i]),
   mlastLogTerm  |-> LastTerm(log[i])]

PaperVoteResponse(m, granted) ==
  [mtype    |-> "VoteResponse",
   mterm    |-> m.mterm,
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   mgranted |-> granted]

\* Server i votes for itself in the next term.
BecomeCandidate(i) ==
  /\ currentTerm' = [currentTerm EXCEPT ![i] = @ + 1]
  /\ votedFor' = [votedFor EXCEPT ![i] = i]
  /\ state' = Set(state, i, "Candidate")
  /\ votesGranted' = Set(votesGranted, i, {i})

\* Candidate i wins the election and appends entries.
TakeOffice(i, entries) ==
  /\ state' = [state EXCEPT ![i] = "Leader"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
  /\ log' = [log EXCEPT ![i] = @ \o entries]

\* Server i clears the state that only candidates and leaders have.
LeaveOffice(i) ==
  /\ votesGranted' = Set(votesGranted, i, {})
  /\ matchIndex' = Set(matchIndex, i, Nobody)
  /\ reads' = Set(reads, i, <<>>)

-----------------------------------------------------------------------------
\* Replication.

\* Whether an AppendRequest contains entries of server i's log and the correct entry before them.
HasPartOfLog(i, m) ==
  LET prev == m.mprevLogIndex
      last == prev + Len(m.mentries)
  IN /\ last <= Len(log[i])
     /\ m.mprevLogTerm = TermAt(log[i], prev)
     /\ m.mentries = SubSeq(log[i], prev + 1, last)

\* The commit index of server m.mdest after an AppendRequest that it accepts.
CommitAfter(m) == Max(commitIndex[m.mdest], Min(m.mcommitIndex, m.mprevLogIndex + Len(m.mentries)))

\* The log of server m.mdest after a snapshot. The snapshot replaces the whole log unless the log contains the
\* snapshot's last entry.
LogWithSnapshot(m) ==
  IF TermAt(log[m.mdest], m.mlastIndex) = m.mlastTerm THEN log[m.mdest] ELSE SubSeq(committed, 1, m.mlastIndex)

\* Leader i commits entries up to c.
CommitUpTo(i, c) ==
  /\ commitIndex' = [commitIndex EXCEPT ![i] = c]
  /\ committed' = IF c > Len(committed) THEN SubSeq(log[i], 1, c) ELSE committed

\* Whether leader i has committed an entry from its term. Until then, it does not know which entries are committed.
HasCommitted(i) == TermAt(log[i], commitIndex[i]) = currentTerm[i]

\* The latest waiting read of leader i, or 0.
NewestRead(i) == IF reads[i] = <<>> THEN 0 ELSE reads[i][Len(reads[i])].id

=============================================================================
