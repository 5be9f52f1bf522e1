------------------------------ MODULE EtcdRaft ------------------------------
(***************************************************************************)
(* The differences between the messages of etcd's raft library and those   *)
(* of Raft.tla: votes (see RaftPaper.tla) and responses contain no commit  *)
(* index. The configuration replaces operators of Raft.tla by these.       *)
(***************************************************************************)
EXTENDS RaftPaper

EtcdAppendResponse(m, success, index, hint, hintTerm, commit) ==
  [mtype     |-> "AppendResponse",
   mterm     |-> m.mterm,
   msource   |-> m.mdest,
   mdest     |-> m.msource,
   msuccess  |-> success,
   mindex    |-> index,
   mhint     |-> hint,
   mhintTerm |-> hintTerm]

EtcdHeartbeatResponse(m, commit) ==
  [mtype    |-> "HeartbeatResponse",
   mterm    |-> m.mterm,
   msource  |-> m.mdest,
   mdest    |-> m.msource,
   mcontext |-> m.mcontext]

=============================================================================
