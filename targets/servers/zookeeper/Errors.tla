-------------------------------- MODULE Errors ---------------------------------
\* The errors that no server may log while the members change.
CONSTANTS n1, n2, n3, n4

VARIABLES
    removed,  \* the servers that the client has tried to remove
    killed,   \* the servers whose process was killed
    exposed   \* the servers that have lost power after a kill

vars == <<removed, killed, exposed>>
Server == {n1, n2, n3, n4}

Init == removed = {} /\ killed = {} /\ exposed = {}

Remove == removed' = {n4} /\ UNCHANGED <<killed, exposed>>

Crash(i, kept) ==
    /\ killed' = IF kept THEN killed \cup {i} ELSE killed
    /\ exposed' = IF ~kept /\ i \in killed THEN exposed \cup {i} ELSE exposed
    /\ UNCHANGED removed

\* Gives a known bug the same signature as in Zab.tla.
MayHaveLostCache(i) == i \in exposed

DigestMismatch(i) == ~MayHaveLostCache(i) /\ FALSE /\ UNCHANGED vars
LogHasGap(i) == ~MayHaveLostCache(i) /\ FALSE /\ UNCHANGED vars
CriticalThreadDies(i) == FALSE /\ UNCHANGED vars

\* A new configuration can end an election without a leader. The server then logs
\* this exception, and begins the next election.
LacksLeader(message) == message = ": Cannot read field \"addr\" because \"leaderServer\" is null"
NullPointer(i, message) == LacksLeader(message) /\ UNCHANGED vars

Next == Remove \/ \E i \in Server, kept \in BOOLEAN : Crash(i, kept)

ServingNodes == Server \ removed
================================================================================
