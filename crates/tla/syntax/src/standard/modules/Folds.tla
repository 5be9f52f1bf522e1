-------------------------------- MODULE Folds --------------------------------
\* The general fold, which the other modules use.

\* Combine f(x) for all elements x of the finite set S: op(f(x), result so far), starting with `base`. `choose` selects
\* the element that is combined last. If op is not associative and commutative, `choose` must be deterministic.
MapThenFoldSet(op(_, _), base, f(_), choose(_), S) ==
    LET RECURSIVE Rest(_)
        Rest(T) == IF T = {} THEN base ELSE LET last == choose(T) IN op(f(last), Rest(T \ {last}))
    IN Rest(S)
==============================================================================
