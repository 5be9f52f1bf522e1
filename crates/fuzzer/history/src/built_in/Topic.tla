--------------------------------- MODULE Topic ---------------------------------
\* A Kafka topic: partitions with offsets, consumer groups and transactions.
\* A call's key is its partition, and each value is sent only once.
\*
\* A record is [key |-> 0, offset |-> 5, value |-> 7]. Offsets may have gaps, and a
\* read may end early. A final read contains every record acknowledged or read
\* before it began. Consumers must read only committed records.
EXTENDS Integers, Sequences, TLC
LOCAL INSTANCE FiniteSetsExt
CONSTANT Nil
VARIABLES
    sent,       \* the pairs <<key, value>> that reads may see, each with its lowest offset
    promised,   \* the pairs that a final read must see
    records,    \* the records whose offsets are known
    passed,     \* the pairs <<key, offset>> that a read has returned or passed
    delivered,  \* the triples <<group, key, offset>> that polls have returned
    result

vars == <<sent, promised, records, passed, delivered>>

\* The partitions to which a transaction sends its value.
Keys == {0, 1}

\* Only a final read can show that the last records are lost.
RequiredActions == {"FinalRead"}

ImmediateActions == {"SendUnknown", "TransactionUnknown"}

ResultFields == {"key", "offset", "value"}

Elements(list) == {list[index] : index \in DOMAIN list}
Pairs(some) == {<<record.key, record.value>> : record \in some}
Offsets(some, key) == {record.offset : record \in {any \in some : any.key = key}}

\* The offset after the last known record of a partition.
End(key) == Max({-1} \cup Offsets(records, key)) + 1

Init ==
    /\ sent = <<>> /\ promised = {} /\ records = {} /\ passed = {}
    /\ delivered = {}
    /\ result = Nil

HasNoAbortedRead(new) == Pairs(new) \ DOMAIN sent = {}

FollowsEarlierSends(new) == \A record \in new : record.offset >= sent[record.key, record.value]

HasOneValueAtEachOffset(new) ==
    \A one \in new, other \in records \cup new :
        (one.key = other.key /\ one.offset = other.offset) => one.value = other.value

HasNoDuplicate(new) ==
    \A one \in new, other \in records \cup new :
        (one.key = other.key /\ one.value = other.value) => one.offset = other.offset

WasNotSkipped(new) == \A record \in new \ records : <<record.key, record.offset>> \notin passed

Learn(new) ==
    /\ HasOneValueAtEachOffset(new)
    /\ HasNoDuplicate(new)
    /\ WasNotSkipped(new)
    /\ records' = records \cup new

Confirm(new) ==
    /\ Learn(new)
    /\ sent' = sent @@ [pair \in Pairs(new) |-> 0]
    /\ promised' = promised \cup Pairs(new)
    /\ UNCHANGED <<passed, delivered>>

MayAppear(pairs) ==
    /\ sent' = sent @@ [pair \in pairs |-> End(pair[1])]
    /\ UNCHANGED <<promised, records, passed, delivered>>

\* Returns the offset.
Send(key, value) ==
    /\ \A record \in records : record.key = key => record.offset < result'
    /\ Confirm({[key |-> key, offset |-> result', value |-> value]})
SendUnknown(key, value) == MayAppear({<<key, value>>})

\* Sends a value to all Keys, and commits. Returns the records. A transaction that the
\* client aborts is a definite failure. Other records can arrive before the commit.
Transaction(value) ==
    /\ Pairs(Elements(result')) = Keys \X {value}
    /\ \A record \in Elements(result') : record.offset >= End(record.key)
    /\ UNCHANGED vars
TransactionReturns == Confirm(Elements(result'))
TransactionUnknown(value) == MayAppear(Keys \X {value})

IsInOrder(list) ==
    \A one, other \in DOMAIN list :
        (one < other /\ list[one].key = list[other].key) => list[one].offset < list[other].offset

\* Checks the records that a consumer received, starting each partition at First(key).
Consume(list, First(_)) ==
    LET new == Elements(list)
        covered == UNION {{record.key} \X (First(record.key)..record.offset) : record \in new}
        skipped == {record \in records \ new : <<record.key, record.offset>> \in covered}
    IN  /\ IsInOrder(list)
        /\ Learn(new)
        /\ skipped = {}
        /\ HasNoAbortedRead(new)
        /\ FollowsEarlierSends(new)
        /\ passed' = passed \cup covered
        \* Seeing one of a transaction's records proves that all of them were committed.
        /\ promised' = promised \cup {pair \in DOMAIN sent : \E record \in new : record.value = pair[2]}
        /\ UNCHANGED sent

\* Returns records from one partition, starting at an offset.
Read(key, offset) ==
    /\ \A record \in Elements(result') : record.key = key /\ record.offset >= offset
    /\ Consume(result', LAMBDA any : offset)
    /\ UNCHANGED delivered

\* Returns all records of all partitions. The consumer reaches their ends at different
\* times, so other calls can take effect between the two steps.
FinalRead == promised \ Pairs(Elements(result')) = {} /\ UNCHANGED vars
FinalReadReturns == Consume(result', LAMBDA key : 0) /\ UNCHANGED delivered

\* The offset after the last record delivered to a group.
Position(group, key) ==
    Max({0} \cup {entry[3] + 1 : entry \in {some \in delivered : some[1] = group /\ some[2] = key}})

\* Returns the next records for a group member. Records may be redelivered, but never
\* skipped. The client must commit offsets only for successful polls.
Poll(group) ==
    /\ Consume(result', LAMBDA key : Min({Position(group, key)} \cup Offsets(Elements(result'), key)))
    /\ delivered' = delivered \cup {<<group, record.key, record.offset>> : record \in Elements(result')}

ReadUnknown == UNCHANGED vars
FinalReadUnknown == ReadUnknown
PollUnknown == ReadUnknown
================================================================================
