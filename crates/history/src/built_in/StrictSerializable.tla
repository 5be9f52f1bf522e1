-------------------------- MODULE StrictSerializable ---------------------------
\* Strict serializability: each transaction takes effect at one moment between its
\* start and its end.
EXTENDS Serializable

RealTime == TRUE
================================================================================
