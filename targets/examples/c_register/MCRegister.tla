----------------------------- MODULE MCRegister -----------------------------
(***************************************************************************)
(* A small model for checking Register.tla with TLC or `modelfuzz check`.  *)
(***************************************************************************)
EXTENDS Register

CONSTANT MaxVersion

Bounds == \A i \in Node : stored[i].version <= MaxVersion

=============================================================================
