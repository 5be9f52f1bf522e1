------------------------ MODULE StrongSnapshotIsolation ------------------------
\* Snapshot isolation in which a transaction sees everything committed before it began.
EXTENDS SnapshotIsolation

RealTime == TRUE
================================================================================
