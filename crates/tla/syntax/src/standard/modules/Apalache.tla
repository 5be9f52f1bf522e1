------------------------------ MODULE Apalache ------------------------------
\* The operators that the Apalache model checker adds to TLA+.
\* This module uses no CommunityModules, because user files can override them.
LOCAL INSTANCE Integers
LOCAL INSTANCE Sequences
LOCAL INSTANCE TLC

\* x' := e marks an equation as an assignment.
target := source == target = source

\* Combine all elements with Step(element, result so far). Built in.
LOCAL FoldElements(Step(_, _), start, set) ==
    LET RECURSIVE Continue(_, _)
        Continue(result, rest) ==
            IF rest = {}
            THEN result
            ELSE LET next == CHOOSE element \in rest : TRUE
                 IN Continue(Step(next, result), rest \ {next})
    IN Continue(start, set)

\* Combine all elements with Step(result so far, element), starting with `start`.
ApaFoldSet(Step(_, _), start, set) ==
    FoldElements(LAMBDA element, result : Step(result, element), start, set)

\* Do the same for a sequence, from the first element to the last. Built in.
ApaFoldSeqLeft(Step(_, _), start, sequence) ==
    LET after[count \in {0} \cup DOMAIN sequence] ==
            IF count = 0 THEN start ELSE Step(after[count - 1], sequence[count])
    IN after[Len(sequence)]

\* Create the sequence <<Element(1), ..., Element(length)>>.
MkSeq(length, Element(_)) == [index \in 1..length |-> Element(index)]

\* Take the first `length` values of a function, but no more than `limit` values.
FunAsSeq(function, length, limit) ==
    [index \in 1..(IF length < limit THEN length ELSE limit) |-> function[index]]

\* Apply Step(result so far, round) in rounds 1 to `rounds`.
Repeat(Step(_, _), rounds, start) == ApaFoldSeqLeft(Step, start, [round \in 1..rounds |-> round])

\* Convert pairs <<key, value>> to a function. If a key has several values, one of them is used.
SetAsFun(pairs) ==
    [key \in {pair[1] : pair \in pairs} |-> (CHOOSE pair \in pairs : pair[1] = key)[2]]

\* These hints for Apalache's solver do not change a value.
Skolem(formula) == formula
Expand(set) == set
ConstCardinality(formula) == formula

\* Apalache considers every possible result of Guess and Gen. One fixed result could hide
\* violations, so both operators fail if there is a choice.
Guess(set) ==
    IF \E element \in set : set = {element}
    THEN CHOOSE element \in set : TRUE
    ELSE Assert(FALSE, "Guess needs a set with one element: use a quantifier instead")
Gen(width) == Assert(FALSE, "Gen is not supported: take the value from a finite set")
==============================================================================
