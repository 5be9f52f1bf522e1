-------------------------- MODULE OpenRaftSnapshots --------------------------
(***************************************************************************)
(* How openraft receives snapshots and purges its log. Building and        *)
(* sending a snapshot are described in RaftSnapshots.tla.                  *)
(***************************************************************************)
EXTENDS OpenRaft

\* Replaces SnapshotReply. The reply has the fields of an AppendResponse.
OpenSnapshotReply(m) == ReplicationReply(m, "SnapshotResponse", Accepted(m), m.mlastIndex)

\* Replaces HandleSnapshotRequest. A server installs a snapshot that goes beyond its commit index.
OpenHandleSnapshotRequest(m, reply, held) ==
  /\ Arrives(m, "SnapshotRequest")
  /\ reply = OpenSnapshotReply(m)
  /\ LET i == m.mdest
         installs == m.mlastIndex > commitIndex[i]
         l == IF installs THEN LogWithSnapshot(m) ELSE log[i]
     IN IF Accepted(m)
        THEN /\ FollowSender(m, IF installs THEN m.mlastIndex ELSE 0)
             /\ log' = Set(log, i, l)
             /\ commitIndex' = Set(commitIndex, i, Max(commitIndex[i], m.mlastIndex))
             /\ OpenAnswer(i, reply, held, m.mterm, m.msource, TRUE, l)
        ELSE RefuseSender(m, reply, held)
  /\ UNCHANGED <<committed, durable>>

\* The state machine of server i has installed a snapshot.
Installed(i, index) == index = commitIndex[i] /\ UNCHANGED vars

\* The response to a snapshot may wait behind a heartbeat. The spec counts a success at once, and leaves a refusal to
\* LearnVote.
HandleSnapshotResponse(m, next) ==
  /\ Arrives(m, "SnapshotResponse")
  /\ IF LeadsTermOf(m) /\ m.msuccess THEN CountResponse(m, next) ELSE UNCHANGED vars

\* Leader i adopts the vote with which a server has refused its snapshot.
LearnVote(i, term, vote, won) ==
  /\ state[i] = "Leader"
  /\ \E m \in messages :
       /\ m.mtype = "SnapshotResponse" /\ m.mdest = i /\ m.mterm = currentTerm[i]
       /\ ~m.msuccess /\ m.mvoteTerm = term /\ m.mvote = vote /\ m.mwon = won
  /\ Adopt(i, term, vote, won)

\* A former leader sends a snapshot in its old term.
SendLateSnapshot(i, m) ==
  /\ IsFromFormerLeader(i, m)
  /\ m.mlastIndex <= commitIndex[i]
  /\ m = [SnapshotRequest(i, m.mdest, m.mlastIndex) EXCEPT !.mterm = m.mterm]
  /\ m.mlastTerm <= m.mterm \/ "LateEntries" \in KnownBugs
  /\ messages' = messages \cup {m}
  /\ UNCHANGED <<termVars, roleVars, candidateVars, leaderVars, logVars, outbox, durable>>

\* A replication task from this term asks for a purged entry. A leader keeps the entries that it is about to send, so the
\* task must be left over from an earlier term or from earlier members.
ReadPurged(i, term) ==
  /\ state[i] # "Leader" \/ term < currentTerm[i] \/ HasChangedMembers(i)
  /\ UNCHANGED vars

=============================================================================
