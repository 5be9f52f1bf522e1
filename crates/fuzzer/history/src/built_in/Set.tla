---------------------------------- MODULE Set ----------------------------------
\* An initially empty set.
EXTENDS FiniteSets, Sequences
CONSTANT Nil
VARIABLES elements, result

\* Calls for different values are independent, unless a call reads the whole set.
Independent == "value"

SetsAsSequences == {"Read", "List"}

Init == elements = {} /\ result = Nil

Add(value) == elements' = elements \cup {value}

Remove(value) == elements' = elements \ {value}

Contains(value) == result' = (value \in elements) /\ UNCHANGED elements

\* Returns a set, or a sequence in any order.
Read ==
    /\ {result'[index] : index \in DOMAIN result'} = elements
    /\ Len(result') = Cardinality(elements)
    /\ UNCHANGED elements

\* An alias.
List == Read
================================================================================
