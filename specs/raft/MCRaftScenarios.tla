--------------------------- MODULE MCRaftScenarios ---------------------------
(***************************************************************************)
(* Scenarios for `modelfuzz run --follow`. Each is a false invariant, so a *)
(* model checker prints the shortest way there.                            *)
(***************************************************************************)
EXTENDS Raft

CONSTANTS n1, n2, n3

Leads(i) == state[i] = "Leader"

\* A leader has not noticed its successor.
NoTwoLeaders == ~(Leads(n1) /\ Leads(n2))

\* A leader crashes, restarts, and replaces its own entry with that of its successor.
NoReplacedEntry == ~(currentTerm[n1] = 2 /\ votedFor[n1] = Nil /\ log[n1] = <<NoOp(2)>> /\ durable[n1].log = log[n1])

\* Figure 8 of the paper: an entry is on a majority of the disks, and yet the next leader has another.
NoFigure8 == ~(/\ Leads(n2) /\ currentTerm[n2] = 4
               /\ \A i \in {n1, n3} : durable[i].log # <<>> /\ durable[i].log[1] # log[n2][1])

-----------------------------------------------------------------------------
\* The checker only gets that far if n1 and n2 take turns, n3 casts the votes, and every write is synced at once.

IsSynced(i) == durable[i] = OnDisk(i) /\ outbox[i] = {}
Candidate(term) == IF term % 2 = 1 THEN n1 ELSE n2

Elect ==
  \/ \E i \in {n1, n2} :
       \/ currentTerm[i] = currentTerm[n3] /\ currentTerm[i] < 4 /\ i = Candidate(currentTerm[i] + 1)
          /\ Timeout(i, VoteRequests(i, currentTerm[i] + 1))
       \/ BecomeLeader(i)

Replicate(i, j) ==
  \E prev \in 0..(Len(log[i]) - 1) : Send(i, {AppendRequest(i, j, prev, prev + 1)})

Steps(senders, arrives(_)) ==
  IF \E i \in Server : ~IsSynced(i)
  THEN \E i \in Server : ~IsSynced(i) /\ Sync(i)
  ELSE Elect \/ senders \/ \E m \in messages : arrives(m) /\ Receive(m)

Anything(m) == m.mterm = LatestTerm
Elections == Steps(currentTerm[n1] = 3 /\ Replicate(n1, n3), Anything)

NotForN1(m) == Anything(m) /\ ~(m.mtype = "VoteRequest" /\ m.mdest = n1)
Crashes ==
  Steps(\/ Replicate(n2, n1)
        \/ Leads(n1) /\ Crash(n1, FALSE)
        \/ Restart(n1, 0), NotForN1)

\* n1 has led, and has crashed.
AfterCrash == currentTerm[n2] = 2 => log[n1] # <<>> /\ ~Leads(n1)

=============================================================================
