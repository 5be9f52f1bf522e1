----------------------------- MODULE MCRaftJoint -----------------------------
(***************************************************************************)
(* A small model for checking Raft with joint consensus. A joint consensus *)
(* starts, is committed and ends within three entries. To keep the model   *)
(* small, clients write no values, and leaders send only messages that     *)
(* have an effect.                                                         *)
(***************************************************************************)
EXTENDS MCRaft, RaftJoint

JointBounds ==
  /\ Bounds
  /\ \A i \in Server : \A k \in 1..Len(log[i]) : log[i][k].value # 0 => IsChange(log[i][k])
  /\ \A m \in messages :
       /\ m.mtype # "HeartbeatRequest"
       /\ m.mtype = "AppendRequest" => m.mentries # <<>> \/ m.mcommitIndex > 0

=============================================================================
