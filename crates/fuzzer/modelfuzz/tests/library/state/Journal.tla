------------------------------ MODULE Journal ------------------------------
\* A node that a majority has endorsed for an epoch appends to a journal. This spec is deliberately
\* awkward to match, in the ways that published specs are: a bag of messages with its own faults,
\* messages that a node sends to itself, a proof-only field, a history variable that Next assigns,
\* model values, one entry per step from an infinite set, and no notion of unsynced state.
EXTENDS Naturals, FiniteSets, Sequences, Bags
CONSTANTS Node, Nil, Idle, Asking, Writer, Ask, Endorse
VARIABLES epoch, role, endorsed, backers, journal, net, epochsSeen

Init == /\ epoch = [i \in Node |-> 0]
        /\ role = [i \in Node |-> Idle]
        /\ endorsed = [i \in Node |-> Nil]
        /\ backers = [i \in Node |-> {}]
        /\ journal = [i \in Node |-> <<>>]
        /\ net = EmptyBag
        /\ epochsSeen = {}

One(m) == SetToBag({m})

Enter(i, e, r) == /\ epoch' = [epoch EXCEPT ![i] = e]
                  /\ role' = [role EXCEPT ![i] = r]
                  /\ endorsed' = [endorsed EXCEPT ![i] = Nil]
                  /\ backers' = [backers EXCEPT ![i] = {}]
                  /\ UNCHANGED <<journal, net>>

Campaign(i) == role[i] # Writer /\ Enter(i, epoch[i] + 1, Asking)

CatchUp(m) == m.epoch > epoch[m.to] /\ Enter(m.to, m.epoch, Idle)

Canvass(i, j) ==
  /\ role[i] = Asking
  /\ net' = net (+) One([type |-> Ask, from |-> i, to |-> j, epoch |-> epoch[i]])
  /\ UNCHANGED <<epoch, role, endorsed, backers, journal>>

Answer(m) ==
  /\ m.type = Ask /\ m.epoch = epoch[m.to]
  /\ endorsed[m.to] \in {Nil, m.from}
  /\ endorsed' = [endorsed EXCEPT ![m.to] = m.from]
  /\ net' = (net (-) One(m)) (+)
            One([type |-> Endorse, from |-> m.to, to |-> m.from, epoch |-> m.epoch, proof |-> journal[m.to]])
  /\ UNCHANGED <<epoch, role, backers, journal>>

Count(m) ==
  /\ m.type = Endorse /\ m.epoch = epoch[m.to] /\ role[m.to] = Asking
  /\ backers' = [backers EXCEPT ![m.to] = @ \cup {m.from}]
  /\ net' = net (-) One(m)
  /\ UNCHANGED <<epoch, role, endorsed, journal>>

Promote(i) ==
  /\ role[i] = Asking
  /\ 2 * Cardinality(backers[i]) > Cardinality(Node)
  /\ role' = [role EXCEPT ![i] = Writer]
  /\ UNCHANGED <<epoch, endorsed, backers, journal, net>>

Write(i, v) ==
  /\ role[i] = Writer
  /\ journal' = [journal EXCEPT ![i] = Append(@, [epoch |-> epoch[i], value |-> v])]
  /\ UNCHANGED <<epoch, role, endorsed, backers, net>>

Restart(i) ==
  /\ role' = [role EXCEPT ![i] = Idle]
  /\ backers' = [backers EXCEPT ![i] = {}]
  /\ UNCHANGED <<epoch, endorsed, journal, net>>

DropMessage(m) == net' = net (-) One(m) /\ UNCHANGED <<epoch, role, endorsed, backers, journal>>
DuplicateMessage(m) == net' = net (+) One(m) /\ UNCHANGED <<epoch, role, endorsed, backers, journal>>

Next ==
  /\ \/ \E i \in Node : Campaign(i) \/ Promote(i) \/ Restart(i) \/ \E v \in Nat : Write(i, v)
     \/ \E i, j \in Node : Canvass(i, j)
     \/ \E m \in BagToSet(net) : CatchUp(m) \/ Answer(m) \/ Count(m) \/ DropMessage(m) \/ DuplicateMessage(m)
  /\ epochsSeen' = epochsSeen \cup {epoch[i] : i \in Node}

OneWriter == \A i, j \in Node : role[i] = Writer /\ role[j] = Writer /\ epoch[i] = epoch[j] => i = j
=============================================================================
