---------------------------- MODULE FiniteSetsExt ----------------------------
\* Operators on finite sets.
EXTENDS Integers, FiniteSets, Folds, Functions

\* Combine all elements in ascending order: op(element, result so far), starting with `base`. Built in.
FoldSet(op(_, _), base, set) ==
    MapThenFoldSet(op, base, LAMBDA x : x, LAMBDA T : CHOOSE x \in T : TRUE, set)

\* Another name for FoldSet.
ReduceSet(op(_, _), set, acc) == FoldSet(op, acc, set)

\* The sum and the product of a set of integers. Built in.
SumSet(set) == FoldSet(LAMBDA x, y : x + y, 0, set)
ProductSet(set) == FoldSet(LAMBDA x, y : x * y, 1, set)

\* The sum of op(x) over all elements x.
MapThenSumSet(op(_), set) == FoldSet(LAMBDA x, sum : op(x) + sum, 0, set)

\* Another name for UNION.
FlattenSet(S) == UNION S

\* The elements that are in exactly one of two sets.
SymDiff(A, B) == (A \cup B) \ (A \cap B)

\* The number of elements for which P is true.
Quantify(S, P(_)) == Cardinality({x \in S : P(x)})

\* All subsets with k elements. Built in.
kSubset(k, S) == {T \in SUBSET S : Cardinality(T) = k}

\* The largest and the smallest element of a set of integers. Built in.
Max(S) == CHOOSE x \in S : \A y \in S : y <= x
Min(S) == CHOOSE x \in S : \A y \in S : x <= y

\* All sets that contain one element from each of the given sets.
Choices(Sets) ==
    LET taken == {f \in [Sets -> UNION Sets] : \A S \in Sets : f[S] \in S}
    IN {Range(f) : f \in taken}

\* The only element for which P is true.
ChooseUnique(S, P(_)) == CHOOSE x \in S : {y \in S : P(y)} = {x}
==============================================================================
