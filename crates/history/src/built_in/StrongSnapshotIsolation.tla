------------------------ MODULE StrongSnapshotIsolation ------------------------
\* Snapshot isolation in which a transaction sees all commits before its start.
EXTENDS SnapshotIsolation

RealTime == TRUE
================================================================================
