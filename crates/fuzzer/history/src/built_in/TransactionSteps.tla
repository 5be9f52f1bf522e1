--------------------------- MODULE TransactionSteps ----------------------------
\* Definitions shared by all isolation levels. The store is initially empty.
\*
\* modelfuzz groups client calls into transactions and omits those that
\* aborted. A transaction is a sequence of records with these fields:
\*
\*     kind    "write", "append", "read", or "list" for a read of a list
\*     key
\*     value   the value that the step wrote or saw; an empty list is Nil
\*
\* A transaction with an unknown outcome has no reads, unless a read of its writes
\* shows that it has committed. A spec that extends this module defines the actions
\* Transaction(steps) and ReadOnly(steps). They may happen in any order, unless the
\* spec defines RealTime == TRUE.
EXTENDS Naturals, Sequences, TLC
CONSTANT Nil
VARIABLES store, result

JoinsTransactions == TRUE

IsRead(step) == step.kind \in {"read", "list"}
Reads(steps) == {index \in DOMAIN steps : IsRead(steps[index])}
Writes(steps) == {index \in DOMAIN steps : ~IsRead(steps[index])}
Written(steps) == {steps[index].key : index \in Writes(steps)}

Stored(key) == IF key \in DOMAIN store THEN store[key] ELSE Nil

\* The value of a key after the first `count` steps.
RECURSIVE After(_, _, _)
After(steps, count, key) ==
    IF count = 0 THEN Stored(key)
    ELSE IF steps[count].key # key \/ IsRead(steps[count]) THEN After(steps, count - 1, key)
    ELSE IF steps[count].kind = "write" THEN steps[count].value
    ELSE LET list == After(steps, count - 1, key)
         IN  Append(IF list = Nil THEN <<>> ELSE list, steps[count].value)

\* The store after all steps.
Committed(steps) == [key \in Written(steps) |-> After(steps, Len(steps), key)] @@ store

\* Whether a read sees the store, with the earlier writes of its transaction.
SeesStore(steps, index) == steps[index].value = After(steps, index, steps[index].key)
AllSeeStore(steps) == \A index \in Reads(steps) : SeesStore(steps, index)

\* Whether a step can see this store or a later one. Lists only grow.
CanSeeLater(step) ==
    LET list == Stored(step.key)
    IN  (step.kind = "list" /\ list # Nil) =>
            /\ step.value # Nil
            /\ Len(list) <= Len(step.value)
            /\ list = SubSeq(step.value, 1, Len(list))
AllCanSeeLater(steps) == \A index \in DOMAIN steps : CanSeeLater(steps[index])
================================================================================
