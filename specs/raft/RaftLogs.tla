------------------------------ MODULE RaftLogs ------------------------------
(***************************************************************************)
(* Operators for logs and for functions from servers to values, which all  *)
(* Raft specs share. A log is a sequence of entries, and each entry has a  *)
(* term.                                                                   *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

\* The function f with value v at i.
Set(f, i, v) == IF f[i] = v THEN f ELSE [f EXCEPT ![i] = v]

\* Whether these servers contain a majority of the members.
IsQuorum(servers, members) == Cardinality(servers \cap members) * 2 > Cardinality(members)

-----------------------------------------------------------------------------
\* The term of log entry k, or 0 if there is no such entry.
TermAt(l, k) == IF k = 0 \/ k > Len(l) THEN 0 ELSE l[k].term

LastTerm(l) == IF l = <<>> THEN 0 ELSE l[Len(l)].term

\* Whether log l has an entry with this index and term. Every log has entry 0.
HasEntry(l, k, term) == k <= Len(l) /\ TermAt(l, k) = term

\* Whether a log that ends with entry `last` of term `lastTerm` is at least as up to date as log l (Raft, 5.4.1).
IsUpToDate(lastTerm, last, l) ==
  \/ lastTerm > LastTerm(l)
  \/ lastTerm = LastTerm(l) /\ last >= Len(l)

\* The log after storing entries that follow entry `prev`. Entries that the log already has stay, and so do all entries
\* after them.
Merge(l, prev, entries) ==
  IF \A k \in 1..Len(entries) : TermAt(l, prev + k) = entries[k].term
  THEN l
  ELSE SubSeq(l, 1, prev) \o entries

=============================================================================
