----------------------------- MODULE RaftDisks ------------------------------
(***************************************************************************)
(* Disks that write asynchronously. A server continues before a write is   *)
(* durable, but messages that depend on the write wait for the disk. A     *)
(* crash can lose all writes that are not durable. Writes complete in      *)
(* order, but not necessarily all at once.                                 *)
(***************************************************************************)
EXTENDS RaftServers

VARIABLES
  leader,        \* For each server: the leader that it knows in its term.
  votesRefused,  \* For each candidate: the servers that refused to vote for it.
  nextIndex,     \* For each leader and each server: the first entry that the leader may still send.
  durable,       \* For each server: the term, vote and log that survive a crash, and the `pending` writes.
  outbox         \* For each server: the messages that wait for its disk.

termVars == <<currentTerm, votedFor>>
roleVars == <<state, leader>>
candidateVars == <<votesGranted, votesRefused>>
leaderVars == <<nextIndex, matchIndex, reads>>
logVars == <<log, commitIndex, committed>>
networkVars == <<messages, outbox>>
vars == <<termVars, roleVars, candidateVars, leaderVars, logVars, networkVars, durable>>

\* The contents of a server's disk after a sync.
OnDisk(i) == [term |-> currentTerm[i], vote |-> votedFor[i], log |-> log[i], pending |-> <<>>]

\* Whether the term, the vote and the log l of server i are on its disk. Configurations of other implementations may
\* replace this operator and the next.
IsSafe(i, term, vote, l) == durable[i].term = term /\ durable[i].vote = vote /\ durable[i].log = l

\* Server i writes a term and a vote, which are not durable before the next sync.
WriteVote(i, term, vote) == UNCHANGED durable

\* Server i answers. The answer waits for the disk if it depends on a term, vote or log that is not durable.
Answer(i, reply, held, term, vote, l) ==
  /\ held = ~IsSafe(i, term, vote, l)
  /\ IF held
     THEN /\ outbox' = [outbox EXCEPT ![i] = @ \cup {reply}]
          /\ UNCHANGED messages
     ELSE /\ messages' = messages \cup {reply}
          /\ UNCHANGED outbox

\* Server i's disk is synced, and the messages that waited for it are sent.
Sync(i) ==
  /\ state[i] # "Down"
  /\ durable' = [durable EXCEPT ![i] = OnDisk(i)]
  /\ messages' = messages \cup outbox[i]
  /\ outbox' = Set(outbox, i, {})
  /\ matchIndex' = IF state[i] = "Leader" THEN [matchIndex EXCEPT ![i][i] = Len(log[i])] ELSE matchIndex
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, reads, logVars>>

\* Server i goes on while its disk is busy. What it has written so far can now become durable before anything that it
\* writes later.
QueueWrite(i) ==
  LET write == [term |-> currentTerm[i], vote |-> votedFor[i], log |-> log[i], messages |-> outbox[i]] IN
  /\ state[i] # "Down"
  /\ durable' = [durable EXCEPT ![i].pending = Append(@, write)]
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, networkVars>>

\* The disk of server i after its oldest `count` pending writes. Other implementations may write the term and the vote
\* separately.
AfterWrites(i, count) ==
  LET pending == durable[i].pending
      write == pending[count]
  IN [term |-> write.term, vote |-> write.vote, log |-> write.log, pending |-> SubSeq(pending, count + 1, Len(pending))]

\* The oldest `count` pending writes of server i complete, and the messages that waited for them are sent.
CompleteWrites(i, count) ==
  /\ count \in 1..Len(durable[i].pending)
  /\ LET write == durable[i].pending[count]
         isOwn == state[i] = "Leader" /\ LastTerm(write.log) = currentTerm[i]
     IN /\ durable' = [durable EXCEPT ![i] = AfterWrites(i, count)]
        /\ messages' = messages \cup write.messages
        /\ matchIndex' = IF isOwn THEN [matchIndex EXCEPT ![i][i] = Len(write.log)] ELSE matchIndex
  /\ UNCHANGED <<termVars, roleVars, candidateVars, nextIndex, reads, logVars, outbox>>

-----------------------------------------------------------------------------
\* Server i clears the state that only candidates and leaders have.
ForgetRole(i) ==
  /\ LeaveOffice(i)
  /\ votesRefused' = Set(votesRefused, i, {})
  /\ nextIndex' = Set(nextIndex, i, Nobody)

\* The number of equal entries at the start of two logs, up to k. After the first difference, all entries count as
\* different.
Common(l1, l2, k) ==
  CHOOSE n \in 0..k : (n = 0 \/ l1[n] = l2[n]) /\ (n = k \/ l1[n + 1] # l2[n + 1])

\* Server i crashes. Its unsynced writes are lost, or they are `kept`. A server that is down has the term, vote and log
\* that it will have after its restart. Its commit index is limited to this log.
Crash(i, kept) ==
  LET disk == IF kept THEN OnDisk(i) ELSE [durable[i] EXCEPT !.pending = <<>>] IN
  /\ state[i] # "Down"
  /\ durable' = Set(durable, i, disk)
  /\ currentTerm' = Set(currentTerm, i, disk.term)
  /\ votedFor' = Set(votedFor, i, disk.vote)
  /\ log' = Set(log, i, disk.log)
  /\ commitIndex' = Set(commitIndex, i, Common(log[i], disk.log, Min(commitIndex[i], Len(disk.log))))
  /\ state' = [state EXCEPT ![i] = "Down"]
  /\ leader' = Set(leader, i, Nil)
  /\ ForgetRole(i)
  /\ outbox' = Set(outbox, i, {})
  /\ UNCHANGED <<messages, committed>>

\* Server i restarts and knows that `commit` entries are committed. Raft does not require that the commit index survives
\* a crash.
Restart(i, commit) ==
  /\ state[i] = "Down"
  /\ commit \in 0..commitIndex[i]
  /\ state' = [state EXCEPT ![i] = "Follower"]
  /\ commitIndex' = Set(commitIndex, i, commit)
  /\ UNCHANGED <<termVars, leader, candidateVars, leaderVars, log, committed, networkVars, durable>>

=============================================================================
