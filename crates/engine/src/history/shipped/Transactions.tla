----------------------------- MODULE Transactions ------------------------------
\* Transactions on a map, which is empty at first. A transaction is a sequence of
\* these steps:
\*
\*     <<"r", key, Nil>>   <<"w", key, value>>   <<"append", key, element>>
\*
\* Its result is the same sequence, in which each read has the value that it saw.
EXTENDS Sequences, TLC
CONSTANT Nil
VARIABLES store, result

ValueOf(map, key) == IF key \in DOMAIN map THEN map[key] ELSE Nil
ListOf(map, key) == IF key \in DOMAIN map THEN map[key] ELSE <<>>

After(map, kind, key, value) ==
    CASE kind = "r" -> map
      [] kind = "w" -> (key :> value) @@ map
      [] kind = "append" -> (key :> Append(ListOf(map, key), value)) @@ map

RECURSIVE Run(_, _, _)
Run(steps, map, done) ==
    IF steps = <<>> THEN [store |-> map, result |-> done]
    ELSE LET step == Head(steps)
             seen == IF step[1] = "r" THEN <<"r", step[2], ValueOf(map, step[2])>> ELSE step
         IN  Run(Tail(steps), After(map, step[1], step[2], step[3]), Append(done, seen))

Init == store = <<>> /\ result = Nil

Transaction(steps) ==
    LET end == Run(steps, store, <<>>) IN result' = end.result /\ store' = end.store

\* Jepsen's name for the same operation.
Txn(value) == Transaction(value)
================================================================================
