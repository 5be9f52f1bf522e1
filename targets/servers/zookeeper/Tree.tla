--------------------------------- MODULE Tree ----------------------------------
\* The extra operations in tree.toml and members.toml.
EXTENDS Znodes

CreateKind(key, value, kind) ==
    \E s \in Now :
        LET write == Write(s, "create", key, value, Nil)
        IN  Finish(IF write.code = "OK" THEN [write EXCEPT !.state.znodes[key].kind = kind] ELSE write)

CreateContainer(key, value) == CreateKind(key, value, "container")
CreateWithTtl(key, value) == CreateKind(key, value, "ttl")

\* Sets a znode if another znode has a version.
CheckAndSet(other, expected, key, value) ==
    \E s \in Now :
        IF s.znodes[other] = Nil THEN Finish([code |-> "NONODE", state |-> s])
        ELSE IF s.znodes[other].version # expected THEN Finish([code |-> "BADVERSION", state |-> s])
        ELSE Finish(Write(s, "set", key, value, Nil))

\* Reads all znodes at one moment.
GetAll ==
    /\ state' \in Now
    /\ LET Value(key) == IF state'.znodes[key] = Nil THEN Nil ELSE state'.znodes[key].value
           values == <<Value("key1"), Value("key2"), Value("key3"), Value(Child)>>
       IN  result' = [code |-> "OK", values |-> values]

--------------------------------------------------------------------------------
\* Sequential znodes

WithItem(value) ==
    NotifyChildWatches([state EXCEPT !.items = Append(@, value)], "root", "NodeChildrenChanged")

CreateSequential(value) ==
    /\ result'.code = "OK"
    /\ result'.number > state.number
    /\ state' = [WithItem(value) EXCEPT !.number = result'.number]

CreateSequentialUnknown(value) == state' = WithItem(value)

\* Returns the values in the order of their numbers.
ListSequential == result' = [code |-> "OK", values |-> state.items] /\ UNCHANGED state

--------------------------------------------------------------------------------
\* ACLs

SetAcl(key, acl) ==
    \E s \in Now :
        IF s.znodes[key] = Nil THEN Finish([code |-> "NONODE", state |-> s])
        ELSE /\ result'.code = "OK"
             /\ result'.version = s.znodes[key].aclVersion + 1
             /\ result'.dataVersion = s.znodes[key].version
             /\ state' = [s EXCEPT !.znodes[key].acl = acl, !.znodes[key].aclVersion = @ + 1]

GetAcl(key) ==
    /\ state' \in Now
    /\ LET znode == state'.znodes[key]
           permissions == IF znode = Nil THEN [code |-> "NONODE"]
                          ELSE [code |-> "OK", acl |-> znode.acl, version |-> znode.aclVersion]
       IN  result' = permissions

--------------------------------------------------------------------------------
\* Watches. The items "Disconnected" and "Resumed" describe the connection.

WatchChildren(call, parent) ==
    \E s \in Now :
        LET watch == [parent |-> parent, connected |-> TRUE, events |-> {}]
            children == {key \in Keys : Parent(key) = parent /\ s.znodes[key] # Nil}
        IN  IF parent # "root" /\ s.znodes[parent] = Nil
            THEN Finish([code |-> "NONODE", state |-> s])
            ELSE /\ result'.code = "OK"
                 /\ {result'.keys[index] : index \in DOMAIN result'.keys} = children
                 /\ state' = [s EXCEPT !.childWatches = (call :> watch) @@ @]

WatchChildrenItem(call) ==
    \E s \in Now :
        /\ call \in DOMAIN s.childWatches
        /\ IF result'.type \in {"Disconnected", "Resumed"}
           THEN state' = [s EXCEPT !.childWatches[call].connected = (result'.type = "Resumed")]
           ELSE /\ result'.type \in s.childWatches[call].events
                /\ state' = [s EXCEPT !.childWatches = [other \in DOMAIN @ \ {call} |-> @[other]]]

\* Demands the event of each change, even if the watch had no connection at that time.
WatchChildrenDone(call) ==
    LET watches == state.childWatches
    IN  /\ call \in DOMAIN watches /\ watches[call].connected => watches[call].events = {}
        /\ UNCHANGED state

\* Adds a persistent and recursive watch to the root.
WatchTree(call) ==
    \E s \in Now :
        LET watch == [connected |-> TRUE, events |-> [key \in Keys |-> <<>>]]
        IN  Finish([code |-> "OK", state |-> [s EXCEPT !.treeWatches = (call :> watch) @@ @]])

\* Lets a persistent watch miss the changes before its new connection.
Resume(watch) ==
    LET Excuse(events) == [index \in DOMAIN events |-> [events[index] EXCEPT !.optional = TRUE]]
    IN  [connected |-> TRUE, events |-> [key \in Keys |-> Excuse(watch.events[key])]]

MaySkip(watch, key, count) == watch.connected => \A index \in 1..count : watch.events[key][index].optional

\* Reports the next change of a znode.
WatchTreeItem(call) ==
    \E s \in Now :
        LET watch == s.treeWatches[call]
            key == result'.key
        IN  IF result'.type = "Disconnected" THEN state' = [s EXCEPT !.treeWatches[call].connected = FALSE]
            ELSE IF result'.type = "Resumed" THEN state' = [s EXCEPT !.treeWatches[call] = Resume(@)]
            ELSE \E index \in DOMAIN watch.events[key] :
                /\ result'.type = watch.events[key][index].type
                /\ MaySkip(watch, key, index - 1)
                /\ state' = [s EXCEPT !.treeWatches[call].events[key] = SubSeq(@, index + 1, Len(@))]

WatchTreeDone(call) ==
    LET watch == state.treeWatches[call]
    IN  /\ call \in DOMAIN state.treeWatches => \A key \in Keys : MaySkip(watch, key, Len(watch.events[key]))
        /\ UNCHANGED state

--------------------------------------------------------------------------------
\* Members

Reconfigure(roles) ==
    /\ result' = [code |-> "OK", roles |-> roles]
    /\ state' = [state EXCEPT !.roles = roles]

\* Makes the digits of a number such as 124 the voters. The other servers observe.
SetVoters(voters) ==
    LET digits == {(voters \div place) % 10 : place \in {1, 10, 100, 1000}}
    IN  Reconfigure([id \in 1..4 |-> IF id \in digits THEN "participant" ELSE "observer"])

SetRole(role) == Reconfigure([state.roles EXCEPT ![4] = role])

GetConfig == result' = [code |-> "OK", roles |-> state.roles] /\ UNCHANGED state

--------------------------------------------------------------------------------
GetAllUnknown == UNCHANGED state
GetAclUnknown == UNCHANGED state
GetConfigUnknown == UNCHANGED state
ListSequentialUnknown == UNCHANGED state
WatchChildrenUnknown == UNCHANGED state
WatchTreeUnknown == UNCHANGED state
================================================================================
