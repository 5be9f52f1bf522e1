--------------------------------- MODULE Lock ----------------------------------
\* A lock with fencing tokens: each holder gets a higher token than earlier holders.
\* Report a refusal as a definite failure of the call.
EXTENDS Integers
CONSTANT Nil
VARIABLES
    holder,     \* a client, or Nil
    issued,     \* the highest token that a client has received
    written,    \* the highest token used in a write
    result

\* Whether a holder can lose the lock at any time, as with leases.
Expires == FALSE

Init == holder = Nil /\ issued = -1 /\ written = -1 /\ result = Nil

Take(client) == (holder = Nil \/ Expires) /\ holder' = client

\* Returns the token.
Acquire(client) ==
    /\ Take(client)
    /\ result' > issued
    /\ issued' = result'
    /\ UNCHANGED written

AcquireUnknown(client) == Take(client) /\ UNCHANGED <<issued, written>>

Release(client) == holder = client /\ holder' = Nil /\ UNCHANGED <<issued, written>>

\* Writes to the protected resource, which rejects stale tokens.
Write(token) == token >= written /\ written' = token /\ UNCHANGED <<holder, issued>>
================================================================================
