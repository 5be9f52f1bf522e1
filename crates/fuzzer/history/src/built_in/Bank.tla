--------------------------------- MODULE Bank ----------------------------------
\* Transfers between accounts preserve the total balance. Reads may be
\* stale, so a database with snapshot isolation satisfies this spec.
EXTENDS Integers
LOCAL INSTANCE Functions
CONSTANT Nil
VARIABLES total, result

\* The total balance. If Nil, the first read determines it.
Total == Nil

\* Whether a balance may be negative.
AllowsDebts == FALSE

RequiredActions == {"Read"}

Init == total = Total /\ result = Nil

Transfer == UNCHANGED total

\* Returns all balances, as a record or a sequence.
Read ==
    /\ DOMAIN result' # {}
    /\ \A account \in DOMAIN result' : result'[account] # Nil
    /\ ~AllowsDebts => \A account \in DOMAIN result' : result'[account] >= 0
    /\ total # Nil => SumFunction(result') = total
    /\ total' = SumFunction(result')

ReadUnknown == UNCHANGED total
================================================================================
