----------------------- MODULE MCHashicorpRaftMembers -----------------------
(***************************************************************************)
(* A small model for checking HashicorpRaft.tla with membership changes.   *)
(***************************************************************************)
EXTENDS MCHashicorpRaft

MembersNext ==
  \/ MCNext
  \/ \E i \in Server : \E members \in SUBSET Server \ {{}} : ChangeMembers(i, members, {})

=============================================================================
