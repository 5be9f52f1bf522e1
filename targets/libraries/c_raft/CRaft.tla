-------------------------------- MODULE CRaft -------------------------------
(***************************************************************************)
(* C-Raft (libraft). The modules that this one extends describe how it     *)
(* differs from Raft.tla, and the configuration puts their operators in    *)
(* place.                                                                  *)
(*                                                                         *)
(* The spec ignores a known bug if KnownBugs contains its name. README.md  *)
(* describes the bugs.                                                     *)
(***************************************************************************)
EXTENDS CRaftElections, CRaftReplication

CRaftNext == FALSE

=============================================================================
