--------------------------------- MODULE Mutex ---------------------------------
\* A lock without fencing tokens, initially free. Any client may release it.
\* Report a refusal as a definite failure of the call.
CONSTANT Nil
VARIABLES locked, result

Init == locked = FALSE /\ result = Nil

Acquire == ~locked /\ locked' = TRUE

Release == locked /\ locked' = FALSE
================================================================================
