------------------------------ MODULE EventualSet ------------------------------
\* An eventually consistent grow-only set. A read may miss any element, but a final
\* read must contain every element acknowledged before it began.
EXTENDS FiniteSets, Sequences
CONSTANT Nil
VARIABLES
    confirmed,  \* the elements whose calls have succeeded
    possible,   \* the elements whose calls have an unknown outcome
    result

vars == <<confirmed, possible>>

SetsAsSequences == {"Read", "FinalRead", "FinalReadReturns"}

\* Only a final read can show that an element is lost.
RequiredActions == {"FinalRead"}

ImmediateActions == {"AddUnknown"}

Elements(list) == {list[index] : index \in DOMAIN list}

Init == confirmed = {} /\ possible = {} /\ result = Nil

Add(value) == confirmed' = confirmed \cup {value} /\ UNCHANGED possible

AddUnknown(value) == possible' = possible \cup {value} /\ UNCHANGED confirmed

\* Returns a set, or a sequence in any order.
Read ==
    /\ Elements(result') \ (confirmed \cup possible) = {}
    /\ Len(result') = Cardinality(Elements(result'))
    /\ UNCHANGED vars

\* A final read is not atomic: it may include any of the elements added concurrently.
FinalRead == confirmed \ Elements(result') = {} /\ UNCHANGED vars
FinalReadReturns == Read
================================================================================
