------------------------ MODULE MCRaftPendingWrites -------------------------
(***************************************************************************)
(* A small model in which a write completes while a later one is pending.  *)
(***************************************************************************)
EXTENDS Raft, RaftBounds

PendingNext ==
  \/ Next
  \/ \E i \in Unreliable : durable[i].pending = <<>> /\ outbox[i] # {} /\ QueueWrite(i)
  \/ \E i \in Unreliable : CompleteWrites(i, 1)

=============================================================================
