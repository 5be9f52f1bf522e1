------------------------------- MODULE Graphs -------------------------------
\* Directed graphs: records with a set of nodes `node` and a set of pairs of nodes `edge`.
EXTENDS Naturals, Sequences, FiniteSets, SequencesExt, Relation

IsDirectedGraph(G) == DOMAIN G = {"node", "edge"} /\ \A e \in G.edge : e \in G.node \X G.node
DirectedSubgraph(G) ==
    {H \in [node : SUBSET G.node, edge : SUBSET G.edge] : IsDirectedGraph(H)}

\* Reverse all edges.
Transpose(G) == [G EXCEPT !.edge = {<<e[2], e[1]>> : e \in G.edge}]

\* Check whether every edge has a reverse edge. All subgraphs with this property.
IsUndirectedGraph(G) == IsDirectedGraph(G) /\ Transpose(G).edge \subseteq G.edge
UndirectedSubgraph(G) == {H \in DirectedSubgraph(G) : IsUndirectedGraph(H)}

\* The direct successors and predecessors of a node or of a set of nodes.
Successors(G, n) == {m \in G.node : <<n, m>> \in G.edge}
AllSuccessors(G, S) == {m \in G.node : \E n \in S : <<n, m>> \in G.edge}
Predecessors(G, n) == {m \in G.node : <<m, n>> \in G.edge}
AllPredecessors(G, S) == {m \in G.node : \E n \in S : <<m, n>> \in G.edge}

LOCAL Closed(G, start) ==
    LET RECURSIVE Grow(_, _)
        Grow(all, new) == IF new = {} THEN all ELSE LET next == AllSuccessors(G, new) \ all IN Grow(all \cup next, next)
    IN Grow(start, start)

\* All nodes that can be reached from n by one or more edges, and all nodes from which n can be reached.
Descendants(G, n) == IF n \in G.node THEN Closed(G, Successors(G, n)) ELSE {}
Ancestors(G, n) == IF n \in G.node THEN Closed(Transpose(G), Predecessors(G, n)) ELSE {}

\* All paths, as sequences of nodes. The set is infinite if the graph has a cycle.
Path(G) == {p \in Seq(G.node) : p # <<>> /\ \A i \in 2..Len(p) : <<p[i - 1], p[i]>> \in G.edge}

\* All paths that visit no node twice.
SimplePath(G) ==
    LET RECURSIVE From(_)
        From(p) ==
            {p} \cup UNION {From(Append(p, n)) : n \in {m \in Successors(G, Last(p)) : ~Contains(p, m)}}
    IN UNION {From(<<n>>) : n \in G.node}

\* Check whether there is a path from m to n, and whether there is a path between any two nodes.
AreConnectedIn(m, n, G) == m \in G.node /\ n \in Closed(G, {m})
IsStronglyConnected(G) == \A n \in G.node : Closed(G, {n}) = G.node

\* A function from pairs of nodes to whether there is a path.
ConnectionsIn(G) == ReflexiveTransitiveClosure([m, n \in G.node |-> <<m, n>> \in G.edge], G.node)

\* Check whether G is a tree whose edges point to the root r.
IsTreeWithRoot(G, r) ==
    /\ IsDirectedGraph(G)
    /\ r \in G.node
    /\ Successors(G, r) = {}
    /\ \A n \in G.node : Cardinality(Successors(G, n)) <= 1 /\ AreConnectedIn(n, r, G)

GraphUnion(G, H) == [edge |-> G.edge \cup H.edge, node |-> G.node \cup H.node]

\* Check whether U and V partition the nodes and every edge connects the two sets.
IsBipartiteWithPartitions(G, U, V) ==
    /\ U \cap V = {}
    /\ \A n \in G.node : n \in U \/ n \in V
    /\ \A e \in G.edge : <<e[1], e[2]>> \in (U \X V) \cup (V \X U)

\* Check whether the graph has a cycle.
HasCycle(G) == \E n \in G.node : n \in Descendants(G, n)
IsDag(G) == IsDirectedGraph(G) /\ ~HasCycle(G)

InDegree(G, n) == Quantify(G.node, LAMBDA m : <<m, n>> \in G.edge)
OutDegree(G, n) == Quantify(G.node, LAMBDA m : <<n, m>> \in G.edge)

\* The nodes without incoming edges, and the nodes without outgoing edges.
Roots(G) == {n \in G.node : InDegree(G, n) = 0}
Leaves(G) == {n \in G.node : OutDegree(G, n) = 0}

EmptyGraph == [edge |-> {}, node |-> {}]

\* All graphs with node set S.
Graphs(S) == {[edge |-> E, node |-> S] : E \in SUBSET (S \X S)}
==============================================================================
