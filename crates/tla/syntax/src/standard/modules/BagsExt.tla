------------------------------- MODULE BagsExt -------------------------------
\* Operators on bags, which are functions from elements to their number of copies.
LOCAL INSTANCE Bags
LOCAL INSTANCE Integers
LOCAL INSTANCE Sequences
LOCAL INSTANCE SequencesExt

\* Add one copy of x, remove one copy, and remove all copies.
BagAdd(B, x) == B (+) SetToBag({x})
BagRemove(B, x) == B (-) SetToBag({x})
BagRemoveAll(B, x) == [y \in DOMAIN B \ {x} |-> B[y]]

\* Combine f(x) for each copy of each element x in ascending order: op(result so far, f(x)).
MapThenFoldBag(op(_, _), base, f(_), choose(_), B) ==
    FoldSet(LAMBDA x, all : FoldLeft(LAMBDA so, n : op(so, f(x)), all, [n \in 1..B[x] |-> n]), base, DOMAIN B)

\* Combine the copies of all elements in ascending order: op(result so far, x).
FoldBag(op(_, _), base, B) == MapThenFoldBag(op, base, LAMBDA x : x, LAMBDA T : CHOOSE x \in T : TRUE, B)

\* The sum and the product of a bag of integers.
SumBag(B) == FoldBag(LAMBDA x, y : x + y, 0, B)
ProductBag(B) == FoldBag(LAMBDA x, y : x * y, 1, B)
==============================================================================
