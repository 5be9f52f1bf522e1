---- MODULE Settled ----
\* Adds the four things that raft-rs does and etcdraft.tla does not.
EXTENDS etcdraft

Rest == <<serverVars, candidateVars, leaderVars, log, configVars, durableState>>

\* A node that already knows the leader of its term refuses to vote.
Refuse(i, m) ==
  /\ m.mtype = RequestVoteRequest /\ m.mterm = currentTerm[i]
  /\ Reply([mtype |-> RequestVoteResponse, mterm |-> m.mterm, mvoteGranted |-> FALSE,
            msource |-> i, mdest |-> m.msource], m)
  /\ UNCHANGED <<commitIndex, Rest>>

\* A heartbeat also raises a commit index of 0.
FirstCommit(i, m) ==
  /\ m.mtype = AppendEntriesRequest /\ m.msubtype = "heartbeat"
  /\ m.mterm = currentTerm[i] /\ commitIndex[i] = 0
  /\ CommitTo(i, m.mcommitIndex)
  /\ UNCHANGED <<messageVars, Rest>>

\* The vote messages of raft-rs carry their sender's commit index.
CommitByVote(i, m) ==
  /\ m.mtype \in {RequestVoteRequest, RequestVoteResponse} /\ state[i] # Leader
  /\ \E k \in commitIndex[i] + 1..Min({commitIndex[m.msource], Len(log[i])}) :
       log[i][k] = log[m.msource][k] /\ CommitTo(i, k)
  /\ UNCHANGED <<messageVars, Rest>>

\* After a stale rejection, a leader may resend entries that the follower has acknowledged.
Resend(i, j) == \E b \in 1..matchIndex[i][j] : AppendEntries(i, j, <<b, Len(log[i]) + 1>>)

SettledNext ==
  \/ NextAsyncCrash
  \/ \E m \in DOMAIN messages :
       Refuse(m.mdest, m) \/ FirstCommit(m.mdest, m) \/ CommitByVote(m.mdest, m)
  \/ \E i, j \in Server : Resend(i, j)
====
