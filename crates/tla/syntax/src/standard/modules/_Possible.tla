------------------------------ MODULE _Possible ------------------------------
\* How often the conditions after _POSSIBLE in the configuration were true. Use these operators in a POSTCONDITION.
LOCAL INSTANCE TLC

\* A record with the number of states or steps for each condition.
_Counts == TLCGet("all:named")["s:_possible"][1]

_CheckName(name) == name \in DOMAIN _Counts /\ _Counts[name] /= 0

_PrintCounts == PrintT(_Counts)
==============================================================================
