------------------------------ MODULE RedisRaft ------------------------------
(***************************************************************************)
(* Raft, as far as the log of unmodified RedisRaft servers shows it. Each  *)
(* mapped line of the log is a step of the action with the same name in    *)
(* log.toml. README.md lists what the spec does not cover.                 *)
(*                                                                         *)
(* A server logs a step before other servers can know of it, so the spec   *)
(* needs no messages: a server can only learn what other logs already      *)
(* contain. A server may know a later term than the spec.                  *)
(*                                                                         *)
(* An entry has the id and the term of the log, the server that it makes a *)
(* voter, and the server that it removes. Both servers can be None.        *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences

CONSTANTS
  Node,  \* The servers.
  None   \* No server.

VARIABLES
  term,        \* For each server: the latest term that it has shown.
  role,        \* For each server: "Follower", "PreCandidate", "Candidate", "Leader", or "Down" after a crash.
  log,         \* For each server: its entries. Snapshots do not remove entries here.
  deleted,     \* For each server: the entries after its log that may still be on its disk.
  applied,     \* For each server: the number of entries that it has applied since its last start.
  addition,    \* For each server: the server that it wants to make a voter, or None.
  candidates,  \* Every candidate so far, with the end of their logs.
  votes,       \* Every vote ever cast.
  leaders,     \* For each term with a leader: its name and its log.
  stored,      \* For each term with a leader and each server: the number of the leader's entries that it stored.
  committed    \* The longest log that was ever applied.

vars == <<term, role, log, deleted, applied, addition, candidates, votes, leaders, stored, committed>>

-----------------------------------------------------------------------------
\* Logs and quorums.

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a < b THEN b ELSE a

LastTerm(l) == IF l = <<>> THEN 0 ELSE l[Len(l)].term

\* Whether log l has entry k of another log.
Has(l, k, other) == k <= Len(l) /\ k <= Len(other) /\ l[k] = other[k]

Removed(l) == {l[k].removed : k \in 1..Len(l)}

\* The first leader is a voter from the start. A change counts as soon as it is in the log.
Voters(l) ==
  IF 1 \in DOMAIN leaders
  THEN ({leaders[1].leader} \cup {l[k].added : k \in 1..Len(l)}) \ (Removed(l) \cup {None})
  ELSE {}

IsQuorum(servers, voters) == Cardinality(servers \cap voters) * 2 > Cardinality(voters)

\* Whether no other server has a vote. Such a server becomes the leader without an election.
IsAlone(i) == Voters(log[i]) \subseteq {i}

\* The function f with value v at key k, which can be new.
Put(f, k, v) == [x \in DOMAIN f \cup {k} |-> IF x = k THEN v ELSE f[x]]

-----------------------------------------------------------------------------
\* Elections.

\* Server i asks whether it would win an election. Its term stays the same.
BecomePreCandidate(i, t) ==
  /\ t >= term[i]
  /\ term' = [term EXCEPT ![i] = t]
  /\ role' = [role EXCEPT ![i] = "PreCandidate"]
  /\ UNCHANGED <<log, deleted, applied, addition, candidates, votes, leaders, stored, committed>>

\* Server i starts an election in a new term. It votes for itself if it has a vote.
BecomeCandidate(i, t) ==
  /\ t > term[i]
  /\ term' = [term EXCEPT ![i] = t]
  /\ role' = [role EXCEPT ![i] = "Candidate"]
  /\ candidates' = candidates \cup {[node |-> i, term |-> t, last |-> Len(log[i]), lastTerm |-> LastTerm(log[i])]}
  /\ votes' = IF i \in Voters(log[i]) THEN votes \cup {[voter |-> i, term |-> t, candidate |-> i]} ELSE votes
  /\ UNCHANGED <<log, deleted, applied, addition, leaders, stored, committed>>

\* Server i votes for candidate j, and for nobody else in this term. The log of j is at least as up to date as the log of i
\* (Raft, 5.4.1). If i does not know j yet, j is None.
Vote(i, j, t) ==
  \E c \in candidates :
    /\ c.term = t
    /\ j \in {c.node, None}
    /\ t >= term[i]
    /\ \A v \in votes : v.voter = i /\ v.term = t => v.candidate = c.node
    /\ c.lastTerm > LastTerm(log[i]) \/ (c.lastTerm = LastTerm(log[i]) /\ c.last >= Len(log[i]))
    /\ term' = [term EXCEPT ![i] = t]
    /\ role' = [role EXCEPT ![i] = "Follower"]
    /\ votes' = votes \cup {[voter |-> i, term |-> t, candidate |-> c.node]}
    /\ UNCHANGED <<log, deleted, applied, addition, candidates, leaders, stored, committed>>

VotesFor(i, t) == {v.voter : v \in {v \in votes : v.candidate = i /\ v.term = t}}

\* Whether server i has the votes of a majority in term t. A server without other voters needs no election.
Wins(i, t) ==
  \/ role[i] = "Candidate" /\ t = term[i] /\ IsQuorum(VotesFor(i, t), Voters(log[i]))
  \/ role[i] # "Leader" /\ IsAlone(i) /\ t > term[i]

\* Server i becomes the leader. Its log already contains the first entry of its term.
BecomeLeader(i, t) ==
  /\ t \notin DOMAIN leaders
  /\ Wins(i, t)
  /\ LastTerm(log[i]) = t
  /\ term' = [term EXCEPT ![i] = t]
  /\ role' = [role EXCEPT ![i] = "Leader"]
  /\ leaders' = Put(leaders, t, [leader |-> i, log |-> log[i]])
  /\ stored' = Put(stored, t, [j \in Node |-> IF j = i THEN Len(log[i]) ELSE 0])
  /\ UNCHANGED <<log, deleted, applied, addition, candidates, votes, committed>>

BecomeFollower(i, t) ==
  /\ t >= term[i]
  /\ term' = [term EXCEPT ![i] = t]
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ UNCHANGED <<log, deleted, applied, addition, candidates, votes, leaders, stored, committed>>

-----------------------------------------------------------------------------
\* Replication.

\* A leader, or a server that has just won an election, appends a new entry.
Create(i, id, t) ==
  LET l == Append(log[i], [id |-> id, term |-> t, added |-> None, removed |-> None]) IN
  /\ Wins(i, t) \/ (role[i] = "Leader" /\ t = term[i])
  /\ log' = [log EXCEPT ![i] = l]
  /\ IF role[i] = "Leader"
     THEN leaders' = [leaders EXCEPT ![t].log = l] /\ stored' = [stored EXCEPT ![t][i] = Len(l)]
     ELSE UNCHANGED <<leaders, stored>>

\* The terms of the leaders that server i may follow.
Followable(i) == {t \in DOMAIN leaders : t >= term[i] /\ leaders[t].leader # i}

\* A follower appends an entry of its leader. Its log then is the beginning of the leader's log.
Copy(i, id, t, n) ==
  \E s \in Followable(i) :
    LET source == leaders[s].log IN
    /\ n <= Len(source)
    /\ source[n].id = id
    /\ source[n].term = t
    /\ log[i] = SubSeq(source, 1, n - 1)
    /\ log' = [log EXCEPT ![i] = Append(@, source[n])]
    /\ UNCHANGED <<leaders, stored>>

\* Server i appends entry n.
AppendEntry(i, id, t, n) ==
  /\ n = Len(log[i]) + 1
  /\ IF role[i] \in {"Candidate", "Leader"} \/ (IsAlone(i) /\ t \notin DOMAIN leaders)
     THEN Create(i, id, t)
     ELSE Copy(i, id, t, n)
  /\ deleted' = [deleted EXCEPT ![i] = <<>>]
  /\ UNCHANGED <<term, role, applied, addition, candidates, votes, committed>>

\* Server i deletes its last entry, because its leader does not have it.
DeleteEntry(i, n) ==
  /\ n > 0
  /\ n = Len(log[i])
  /\ \E t \in Followable(i) : ~Has(leaders[t].log, n, log[i])
  /\ log' = [log EXCEPT ![i] = SubSeq(@, 1, n - 1)]
  /\ deleted' = [deleted EXCEPT ![i] = <<log[i][n]>> \o @]
  /\ UNCHANGED <<term, role, applied, addition, candidates, votes, leaders, stored, committed>>

\* Server i tells the leader of term t that it stores the leader's first n entries.
Confirm(i, t, n) ==
  /\ t \in Followable(i)
  /\ n > 0 => Has(leaders[t].log, n, log[i])
  /\ term' = [term EXCEPT ![i] = t]
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ stored' = [stored EXCEPT ![t][i] = Max(@, n)]
  /\ deleted' = [deleted EXCEPT ![i] = <<>>]
  /\ UNCHANGED <<log, applied, addition, candidates, votes, leaders, committed>>

\* Whether a majority stores entry n of log l, or a later one, in the term of the later one (Raft, 5.4.2).
IsCommitted(l, n) ==
  \E t \in DOMAIN leaders :
    LET source == leaders[t].log IN
    /\ Has(source, n, l)
    /\ \E k \in n..Len(source) :
         /\ source[k].term = t
         /\ IsQuorum({j \in Node : stored[t][j] >= k}, Voters(source))

\* Server i applies entry n. After a start, it applies all entries again.
Apply(i, n, id) ==
  /\ n = applied[i] + 1
  /\ n <= Len(log[i])
  /\ log[i][n].id = id
  /\ IF n <= Len(committed)
     THEN log[i][n] = committed[n] /\ UNCHANGED committed
     ELSE IsCommitted(log[i], n) /\ committed' = SubSeq(log[i], 1, n)
  /\ applied' = [applied EXCEPT ![i] = n]
  /\ UNCHANGED <<term, role, log, deleted, addition, candidates, votes, leaders, stored>>

\* Server i replaces its log with a snapshot of the entries before entry n.
LoadSnapshot(i, n, t) ==
  /\ n - 1 <= Len(committed)
  /\ LastTerm(SubSeq(committed, 1, n - 1)) = t
  /\ log' = [log EXCEPT ![i] = SubSeq(committed, 1, n - 1)]
  /\ deleted' = [deleted EXCEPT ![i] = <<>>]
  /\ applied' = [applied EXCEPT ![i] = n - 1]
  /\ UNCHANGED <<term, role, addition, candidates, votes, leaders, stored, committed>>

-----------------------------------------------------------------------------
\* Changes of the voters. A leader logs the type of an entry after it has appended the entry.

\* Leader i replaces its last entry. No other server knows this entry yet.
ReplaceLast(i, entry) ==
  LET l == [log[i] EXCEPT ![Len(log[i])] = entry] IN
  /\ role[i] = "Leader"
  /\ log' = [log EXCEPT ![i] = l]
  /\ leaders' = [leaders EXCEPT ![term[i]].log = l]
  /\ UNCHANGED <<term, role, deleted, applied, addition, candidates, votes, stored, committed>>

\* Leader i notices that server j has enough entries to become a voter.
ProposeVoter(i, j) ==
  /\ role[i] = "Leader"
  /\ addition' = [addition EXCEPT ![i] = j]
  /\ UNCHANGED <<term, role, log, deleted, applied, candidates, votes, leaders, stored, committed>>

\* Entry n of leader i makes the proposed server a voter.
AddVoter(i, n) == n = Len(log[i]) /\ ReplaceLast(i, [log[i][n] EXCEPT !.added = addition[i]])

\* Entry n of leader i removes a server. The line does not name the server, but later lines do.
RemoveServer(i, n) ==
  /\ n = Len(log[i])
  /\ \E j \in Node : ReplaceLast(i, [log[i][n] EXCEPT !.removed = j])

\* Server i lists server j as inactive.
ShowInactive(i, j) == j \in Removed(log[i] \o deleted[i]) /\ UNCHANGED vars

IsRemoved(i) == i \in Removed(committed) \/ (i \in Removed(log[i]) /\ Voters(log[i]) = {})

\* Server i gives up its files and exits.
Leave(i) == IsRemoved(i) /\ UNCHANGED vars

-----------------------------------------------------------------------------
\* Crashes and restarts.

Crash(i, kept) ==
  /\ role' = [role EXCEPT ![i] = "Down"]
  /\ addition' = [addition EXCEPT ![i] = None]
  /\ UNCHANGED <<term, log, deleted, applied, candidates, votes, leaders, stored, committed>>

\* Server i's process starts. It has not read its disk yet.
Restart(i) ==
  /\ role[i] = "Down"
  /\ UNCHANGED vars

\* Server i starts without a log, and waits for RAFT.CLUSTER INIT or JOIN.
StartEmpty(i) == (term[i] = 0 \/ IsRemoved(i)) /\ UNCHANGED vars

\* Whether server i has told a leader that it stores entry k of its log.
IsConfirmed(i, k) ==
  \E t \in DOMAIN leaders : leaders[t].leader # i /\ k <= stored[t][i] /\ Has(leaders[t].log, k, log[i])

\* Server i reads its log. It must not have lost an entry that it has confirmed.
LoadLog(i, last, done) ==
  LET written == log[i] \o deleted[i] IN
  /\ role[i] = "Down"
  /\ last <= Len(written)
  /\ done <= last
  /\ ~IsConfirmed(i, last + 1)
  /\ log' = [log EXCEPT ![i] = SubSeq(written, 1, last)]
  /\ deleted' = [deleted EXCEPT ![i] = IF last < Len(log[i]) THEN <<>> ELSE SubSeq(written, last + 1, Len(written))]
  /\ stored' = [t \in DOMAIN stored |-> [stored[t] EXCEPT ![i] = Min(@, last)]]
  /\ applied' = [applied EXCEPT ![i] = done]
  /\ UNCHANGED <<term, role, addition, candidates, votes, leaders, committed>>

\* Server i reads its term and its vote, which it must not have forgotten.
LoadVote(i, t, j) ==
  /\ role[i] = "Down"
  /\ t >= term[i]
  /\ \A v \in votes : v.voter = i /\ v.term = t => v.candidate = j
  /\ term' = [term EXCEPT ![i] = t]
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ UNCHANGED <<log, deleted, applied, addition, candidates, votes, leaders, stored, committed>>

-----------------------------------------------------------------------------
\* The complete system.

Init ==
  /\ term = [i \in Node |-> 0]
  /\ role = [i \in Node |-> "Follower"]
  /\ log = [i \in Node |-> <<>>]
  /\ deleted = [i \in Node |-> <<>>]
  /\ applied = [i \in Node |-> 0]
  /\ addition = [i \in Node |-> None]
  /\ candidates = {}
  /\ votes = {}
  /\ leaders = <<>>
  /\ stored = <<>>
  /\ committed = <<>>

VoteOf(i) ==
  LET given == {v \in votes : v.voter = i /\ v.term = term[i]} IN
  IF given = {} THEN None ELSE (CHOOSE v \in given : TRUE).candidate

\* The steps of server i, for model checking. The ids of entries do not matter.
Act(i) ==
  \/ BecomeCandidate(i, term[i] + 1)
  \/ \E c \in candidates : c.node # i /\ Vote(i, c.node, c.term)
  \/ BecomeLeader(i, term[i])
  \/ \E t \in DOMAIN leaders, n \in {0, Len(log[i])} : Confirm(i, t, n)
  \/ \E t \in 1..term[i] : AppendEntry(i, 0, t, Len(log[i]) + 1)
  \/ DeleteEntry(i, Len(log[i]))
  \/ Apply(i, applied[i] + 1, 0)
  \/ Crash(i, FALSE)

\* A leader counts its own copy of an entry only after a sync. The log does not show syncs, so a server keeps all
\* committed entries here. In real executions, CommittedIsStored checks this.
Recover(i) ==
  \/ \E last \in 0..Len(log[i]) : ~Has(committed, last + 1, log[i]) /\ LoadLog(i, last, 0)
  \/ LoadVote(i, term[i], VoteOf(i))

Next == \E i \in Node : IF role[i] = "Down" THEN Recover(i) ELSE Act(i)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Invariants.

OneVotePerTerm ==
  \A v, w \in votes : v.voter = w.voter /\ v.term = w.term => v = w

\* If two entries have the same index and term, they and all earlier entries are equal.
LogMatching ==
  \A i, j \in Node : \A k \in 1..Min(Len(log[i]), Len(log[j])) :
    log[i][k].term = log[j][k].term => SubSeq(log[i], 1, k) = SubSeq(log[j], 1, k)

\* The leader of the latest term has all committed entries.
LeaderCompleteness ==
  LET n == Len(committed) IN
  n = 0 \/ \A t \in DOMAIN leaders :
    (\A later \in DOMAIN leaders : later <= t) => Has(leaders[t].log, n, committed)

\* No majority lacks a committed entry, even after crashes. Half of the voters may lack it, because a leader commits
\* entries with fewer voters as soon as it has appended a removal.
CommittedIsStored ==
  LET n == Len(committed) IN
  n = 0 \/ ~IsQuorum({i \in Node : ~Has(log[i], n, committed)}, Voters(committed))

-----------------------------------------------------------------------------
\* The coverage view: each server's state, relative to the latest term and to the committed entries.

Latest == CHOOSE t \in {term[i] : i \in Node} : \A i \in Node : term[i] <= t

View ==
  [i \in Node |->
    <<role[i],
      Min(Latest - term[i], 2),
      Min(Latest - LastTerm(log[i]), 2),
      IF Len(log[i]) < Len(committed) THEN 0 ELSE Min(Len(log[i]) - Len(committed), 2) + 1,
      Min(Len(committed) - applied[i], 2)>>]

=============================================================================
