----------------------------- MODULE RaftParts ------------------------------
(***************************************************************************)
(* Raft with all optional parts. A part without events is disabled. To     *)
(* enable a part, a configuration replaces operators by those of its       *)
(* module.                                                                 *)
(***************************************************************************)
EXTENDS RaftRetriedReads, RaftPreVote, RaftTransfer, RaftSnapshots, RaftMembership, RaftJoint, RaftLearners

=============================================================================
