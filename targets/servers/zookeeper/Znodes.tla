-------------------------------- MODULE Znodes ---------------------------------
\* ZooKeeper's API for four znodes, from its Programmer's Guide. Tree.tla has further operations on
\* the same state.
EXTENDS Integers, Sequences, TLC
CONSTANT Nil
VARIABLES state, result

Child == "key3/child"
Keys == {"key1", "key2", "key3", Child}
Parent(key) == IF key = Child THEN "key3" ELSE "root"

\* Only an ephemeral znode has an owner. The kind is "plain", "ttl", "container",
\* or "used container" after the first child.
Znode(value, owner) ==
    [value |-> value, version |-> 0, owner |-> owner, kind |-> "plain",
     acl |-> "open", aclVersion |-> 0]

HasChild(s, key) == key = Parent(Child) /\ s.znodes[Child] # Nil

Init ==
    /\ state = [
        \* The cluster file creates two znodes. A missing znode is Nil.
        znodes  |-> [key \in Keys |-> IF key \in {"key3", Child} THEN Nil ELSE Znode(0, Nil)],
        \* The watches that have not fired, by their calls.
        watches |-> <<>>,
        childWatches |-> <<>>,
        \* The persistent watches, by their calls.
        treeWatches |-> <<>>,
        \* The values of the sequential znodes, and the highest known number.
        items   |-> <<>>,
        number  |-> -1,
        \* The roles of the servers in members.toml.
        roles   |-> <<"participant", "participant", "participant", "observer">>,
        \* The sessions that have ended.
        ended   |-> {}]
    /\ result = Nil

--------------------------------------------------------------------------------
\* Adds an event that the watches for the children of a znode may report.
NotifyChildWatches(s, parent, type) ==
    [s EXCEPT !.childWatches = [call \in DOMAIN @ |->
        IF @[call].parent = parent THEN [@[call] EXCEPT !.events = @ \cup {type}] ELSE @[call]]]

\* Adds the events of a change to the watches of Tree.tla.
Announce(s, key, znode) ==
    LET type == IF s.znodes[key] = Nil THEN "NodeCreated"
                ELSE IF znode = Nil THEN "NodeDeleted"
                ELSE "NodeDataChanged"
        own == IF znode = Nil THEN "NodeDeleted" ELSE "NodeChildrenChanged"
        t == [s EXCEPT !.treeWatches = [call \in DOMAIN @ |->
                [@[call] EXCEPT !.events[key] = Append(@, [type |-> type, optional |-> FALSE])]]]
    IN  IF type = "NodeDataChanged" THEN t
        ELSE NotifyChildWatches(NotifyChildWatches(t, key, own), Parent(key), "NodeChildrenChanged")

\* Stores a znode, and adds an event that its watches may report. A watch
\* without a connection can miss changes, so it may also report a later change.
Store(s, key, znode) ==
    LET Notify(watch) ==
            IF watch.key # key THEN watch
            ELSE [watch EXCEPT !.events = @ \cup
                    IF ~watch.existed THEN {"NodeCreated"}
                    ELSE IF znode = Nil THEN {"NodeDeleted"}
                    ELSE {"NodeDataChanged"}]
    IN  [Announce(s, key, znode) EXCEPT
            !.znodes[key] = znode,
            !.watches = [call \in DOMAIN @ |-> Notify(@[call])]]

\* Ends sessions, and deletes their ephemeral znodes.
End(s, sessions) ==
    LET Clear(t, key) ==
            IF t.znodes[key] # Nil /\ t.znodes[key].owner \in sessions
            THEN Store(t, key, Nil) ELSE t
    IN  [Clear(Clear(Clear(Clear(s, Child), "key1"), "key2"), "key3")
            EXCEPT !.ended = @ \cup sessions]

\* Adds the states in which ZooKeeper has deleted a container or a znode with a TTL.
Collect(states, key) ==
    LET IsUnused(s) ==
            /\ s.znodes[key] # Nil /\ ~HasChild(s, key)
            /\ s.znodes[key].kind \in {"ttl", "used container"}
    IN  states \cup {Store(s, key, Nil) : s \in {t \in states : IsUnused(t)}}

\* The states in which a call can take effect. A session can expire at any time.
Now ==
    LET existing == {key \in Keys : state.znodes[key] # Nil}
        owners == {state.znodes[key].owner : key \in existing} \ {Nil}
        states == {End(state, expired) : expired \in SUBSET owners}
    IN  Collect(Collect(Collect(Collect(states, Child), "key1"), "key2"), "key3")

--------------------------------------------------------------------------------
\* The code of a write, and the state after the write.
Write(s, kind, key, value, owner) ==
    LET old == s.znodes[key]
        new == CASE kind = "create" -> Znode(value, owner)
                 [] kind = "delete" -> Nil
                 [] kind = "set" -> [old EXCEPT !.value = value, !.version = @ + 1]
        parent == s.znodes[Parent(Child)]
        createsChild == kind = "create" /\ key = Child
        code == IF kind = "create" /\ old # Nil THEN "NODEEXISTS"
                ELSE IF kind # "create" /\ old = Nil THEN "NONODE"
                ELSE IF createsChild /\ parent = Nil THEN "NONODE"
                ELSE IF createsChild /\ parent.owner # Nil THEN "NOCHILDRENFOREPHEMERALS"
                ELSE IF kind = "delete" /\ HasChild(s, key) THEN "NOTEMPTY"
                ELSE IF kind = "set" /\ old.acl = "no_write" THEN "NOAUTH"
                ELSE "OK"
        used == IF createsChild /\ parent.kind = "container"
                THEN [s EXCEPT !.znodes[Parent(Child)].kind = "used container"] ELSE s
    IN  [code |-> code, state |-> IF code = "OK" THEN Store(used, key, new) ELSE s]

Finish(write) == result' = [code |-> write.code] /\ state' = write.state

Create(key, value) == \E s \in Now : Finish(Write(s, "create", key, value, Nil))

\* A session that has ended gets no further znodes.
CreateEphemeral(key, value) ==
    \E s \in Now :
        LET write == Write(s, "create", key, value, result'.session)
        IN  /\ result'.session \notin s.ended
            /\ result'.code = write.code
            /\ state' = write.state

\* Only a result names the session, so the znode gets an owner of its own.
CreateEphemeralUnknown(call, key, value) ==
    \E s \in Now : state' = Write(s, "create", key, value, ToString(call)).state

Delete(key) == \E s \in Now : Finish(Write(s, "delete", key, Nil, Nil))

SetIn(s, key, value) ==
    IF s.znodes[key] = Nil THEN Finish([code |-> "NONODE", state |-> s])
    ELSE IF s.znodes[key].acl = "no_write" THEN result' = [code |-> "NOAUTH"] /\ state' = s
    ELSE /\ result' = [code |-> "OK", version |-> s.znodes[key].version + 1]
         /\ state' = Write(s, "set", key, value, Nil).state

Set(key, value) == \E s \in Now : SetIn(s, key, value)

SetIfVersion(key, version, value) ==
    \E s \in Now :
        IF s.znodes[key] # Nil /\ s.znodes[key].acl = "open" /\ s.znodes[key].version # version
        THEN Finish([code |-> "BADVERSION", state |-> s])
        ELSE SetIn(s, key, value)

\* Both writes take effect, or none. The code is that of the first error.
Multi(first, key, second, other, value) ==
    \E s \in Now :
        LET one == Write(s, first, key, value, Nil)
            two == Write(one.state, second, other, value, Nil)
        IN  IF one.code # "OK" THEN Finish(one)
            ELSE IF two.code # "OK" THEN Finish([two EXCEPT !.state = s])
            ELSE Finish(two)

CloseSession == result'.code = "OK" /\ state' = End(state, {result'.session})

\* The effect is that of an expiry, which `Now` allows anyway.
CloseSessionUnknown == UNCHANGED state

--------------------------------------------------------------------------------
\* A session gets the event of a watch before it sees the change. The client
\* program sets `unannounced` if this is not so.
Get(key) ==
    /\ state' \in Now
    /\ LET znode == state'.znodes[key]
       IN  result' = IF znode = Nil THEN [code |-> "NONODE", unannounced |-> FALSE]
                     ELSE [code |-> "OK", unannounced |-> FALSE,
                           value |-> znode.value, version |-> znode.version]

Children ==
    /\ state' \in Now
    /\ LET Exists(key) == state'.znodes[key] # Nil
       IN  result' = [code |-> "OK",
                      names |-> SelectSeq(<<"key1", "key2", "key3">>, Exists) \o <<"zookeeper">>]

Watch(call, key) ==
    \E s \in Now :
        LET znode == s.znodes[key]
            watch == [key |-> key, existed |-> znode # Nil, events |-> {}]
        IN  /\ result' = IF znode = Nil THEN [code |-> "NONODE"]
                         ELSE [code |-> "OK", version |-> znode.version]
            /\ state' = [s EXCEPT !.watches = (call :> watch) @@ @]

\* A watch fires only once.
WatchItem(call) ==
    \E s \in Now :
        /\ call \in DOMAIN s.watches
        /\ result' \in s.watches[call].events
        /\ state' = [s EXCEPT !.watches = [other \in DOMAIN @ \ {call} |-> @[other]]]

\* A read without a result changes nothing.
GetUnknown == UNCHANGED state
ChildrenUnknown == UNCHANGED state
WatchUnknown == UNCHANGED state
================================================================================
