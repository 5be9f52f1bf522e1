-------------------------- MODULE StrictSerializable ---------------------------
\* Strict serializability: every transaction takes effect atomically at some point
\* between its start and its end.
EXTENDS Serializable

RealTime == TRUE
================================================================================
