------------------------ MODULE MicroRaftReplication ------------------------
(***************************************************************************)
(* Replication: leaders send entries, or snapshots if the entries are      *)
(* compacted, and commit them.                                             *)
(***************************************************************************)
EXTENDS MicroRaftElections

\* Leader i appends an entry.
Extend(i, entry) ==
  /\ state[i] = "Leader"
  /\ log' = [log EXCEPT ![i] = Append(@, entry)]
  /\ UNCHANGED <<messages, currentTerm, votedFor, base, roleVars, commitVars>>

ClientRequest(i, v) == Extend(i, [term |-> currentTerm[i], request |-> v, members |-> {}])

\* Leader i adds or removes one member. The previous change and an entry from its term must be committed.
ChangeMembers(i, v, members) ==
  /\ HasCommitted(i)
  /\ LastChange(log[i], Len(log[i])) <= commitIndex[i]
  /\ members # {}
  /\ Cardinality((members \ Members(i)) \cup (Members(i) \ members)) = 1
  /\ Extend(i, [term |-> currentTerm[i], request |-> v, members |-> members])

-----------------------------------------------------------------------------
\* Messages.

AppendRequest(i, j, prev, last) ==
  [mtype         |-> "AppendRequest",
   mterm         |-> currentTerm[i],
   msource       |-> i,
   mdest         |-> j,
   mprevLogIndex |-> prev,
   mprevLogTerm  |-> TermAt(log[i], prev),
   mentries      |-> SubSeq(log[i], prev + 1, last),
   mcommitIndex  |-> commitIndex[i],
   mread         |-> NewestRead(i)]

SnapshotRequest(i, j) ==
  [mtype      |-> "SnapshotRequest",
   mterm      |-> currentTerm[i],
   msource    |-> i,
   mdest      |-> j,
   mlastIndex |-> base[i],
   mlastTerm  |-> TermAt(log[i], base[i]),
   mapplied   |-> Machine(log[i], base[i]),
   mmembers   |-> MembersAt(log[i], base[i]),
   mread      |-> NewestRead(i)]

\* `mindex` is the last matching index. In a rejection, it is the index that did not match, and `mhint` is the index to
\* try next.
AppendResponse(m, term, success, index, hint, read) ==
  [mtype    |-> "AppendResponse",
   mterm    |-> term,
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   msuccess |-> success,
   mindex   |-> index,
   mhint    |-> hint,
   mread    |-> read]

\* Part of leader i's log. The leader may start at any index.
IsAppend(i, m) ==
  /\ m.mtype = "AppendRequest"
  /\ m.mprevLogIndex >= base[i]
  /\ HasPartOfLog(i, m)
  /\ m.mcommitIndex = commitIndex[i]

\* The compacted part of leader i's log.
IsSnapshot(i, m) ==
  /\ m.mtype = "SnapshotRequest"
  /\ base[i] > 0
  /\ m.mlastIndex = base[i]
  /\ m.mlastTerm = TermAt(log[i], base[i])
  /\ m.mapplied = Machine(log[i], base[i])
  /\ m.mmembers = MembersAt(log[i], base[i])

\* Leader i sends messages.
Send(i, sent) ==
  /\ state[i] = "Leader"
  /\ \A m \in sent :
       /\ m.mterm = currentTerm[i]
       /\ m.msource = i
       /\ m.mdest # i
       /\ m.mread = NewestRead(i)
       /\ IF m.mtype = "AppendRequest" THEN IsAppend(i, m) ELSE IsSnapshot(i, m)
  /\ messages' = messages \cup sent
  /\ UNCHANGED <<diskVars, roleVars, commitVars>>

-----------------------------------------------------------------------------
\* Whether the receiver has the entry preceding those in an AppendRequest.
Attaches(m) == HasEntry(log[m.mdest], m.mprevLogIndex, m.mprevLogTerm)

AppendReply(m) ==
  LET i == m.mdest
      prev == m.mprevLogIndex
  IN IF m.mterm < currentTerm[i] THEN AppendResponse(m, currentTerm[i], FALSE, prev, 0, 0)
     ELSE IF Attaches(m) THEN AppendResponse(m, m.mterm, TRUE, prev + Len(m.mentries), 0, m.mread)
     ELSE AppendResponse(m, m.mterm, FALSE, prev, Min(IF prev = 0 THEN 0 ELSE prev - 1, Len(log[i])), m.mread)

\* The log and the commit index of server i after a message.
Has(l, last, lastTerm) == Len(l) = last /\ LastTerm(l) = lastTerm

HandleAppendRequest(m, reply, last, lastTerm, commit) ==
  /\ Arrives(m, "AppendRequest")
  /\ reply = AppendReply(m)
  /\ messages' = messages \cup {reply}
  /\ LET i == m.mdest
         accepts == m.mterm >= currentTerm[i] /\ Attaches(m)
         l == IF accepts THEN Merge(log[i], m.mprevLogIndex, m.mentries) ELSE log[i]
         known == IF accepts THEN CommitAfter(m) ELSE commitIndex[i]
     IN /\ ~(state[i] = "Leader" /\ m.mterm = currentTerm[i])
        /\ Has(l, last, lastTerm)
        /\ known = commit
        /\ log' = Set(log, i, l)
        /\ commitIndex' = Set(commitIndex, i, known)
        /\ IF m.mterm >= currentTerm[i] THEN Follow(i, m.mterm) ELSE UNCHANGED <<currentTerm, votedFor, roleVars>>
  /\ UNCHANGED <<base, applied, committed>>

\* A snapshot that contains more than the committed entries replaces the log, or the beginning of the log if it contains
\* the snapshot's last entry.
HandleSnapshotRequest(m, reply, last, lastTerm, commit, members) ==
  /\ Arrives(m, "SnapshotRequest")
  /\ LET i == m.mdest
         current == m.mterm >= currentTerm[i]
         takes == current /\ m.mlastIndex > commitIndex[i]
         l == IF takes THEN LogWithSnapshot(m) ELSE log[i]
         known == IF takes THEN m.mlastIndex ELSE commitIndex[i]
     IN /\ reply = AppendResponse(m, Max(m.mterm, currentTerm[i]), current, m.mlastIndex, 0, IF current THEN m.mread ELSE 0)
        /\ Has(l, last, lastTerm)
        /\ known = commit
        /\ members = MembersAt(l, Len(l))
        /\ log' = Set(log, i, l)
        /\ base' = IF takes THEN [base EXCEPT ![i] = m.mlastIndex] ELSE base
        /\ commitIndex' = Set(commitIndex, i, known)
        /\ applied' = IF takes THEN [applied EXCEPT ![i] = m.mlastIndex] ELSE applied
        /\ IF current THEN Follow(i, m.mterm) ELSE UNCHANGED <<currentTerm, votedFor, roleVars>>
  /\ messages' = messages \cup {reply}
  /\ UNCHANGED committed

\* Server j confirms the reads of leader i up to a number.
Confirm(i, j, read) ==
  [k \in 1..Len(reads[i]) |->
    IF reads[i][k].id <= read THEN [reads[i][k] EXCEPT !.acks = @ \cup {j}] ELSE reads[i][k]]

\* A leader updates the match index, and the reads that the answer confirms.
LearnMatch(m) ==
  LET i == m.mdest
      j == m.msource
  IN /\ m.mterm = currentTerm[i]
     /\ state[i] = "Leader"
     /\ matchIndex' = IF m.msuccess /\ m.mindex > matchIndex[i][j]
                      THEN [matchIndex EXCEPT ![i][j] = m.mindex]
                      ELSE matchIndex
     /\ reads' = IF reads[i] = <<>> THEN reads ELSE Set(reads, i, Confirm(i, j, m.mread))
     /\ UNCHANGED <<messages, diskVars, state, votesGranted, commitVars>>

HandleAppendResponse(m) ==
  /\ Arrives(m, "AppendResponse")
  /\ IF m.mterm > currentTerm[m.mdest] THEN LearnTerm(m) ELSE LearnMatch(m)

\* Leader i commits entries up to c. Entry c is of its own term, and a quorum stores it (Raft, 5.4.2).
AdvanceCommit(i, c) ==
  /\ state[i] = "Leader"
  /\ c > commitIndex[i]
  /\ c <= Len(log[i])
  /\ log[i][c].term = currentTerm[i]
  /\ IsQuorum({j \in Server : j = i \/ matchIndex[i][j] >= c}, Members(i))
  /\ CommitUpTo(i, c)
  /\ UNCHANGED <<messages, diskVars, roleVars, applied>>

=============================================================================
