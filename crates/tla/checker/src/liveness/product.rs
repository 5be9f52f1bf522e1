//! Searches for a behaviour that satisfies a case: a path in the state graph that ends in a loop.
//!
//! The search runs in the product of the graph and an automaton. A behaviour eventually stays in
//! one strongly connected component. A component that satisfies all conditions contains such a
//! loop.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;

use modelfuzz_tla::hash::Map;

use super::automaton::{Automaton, Transition};
use super::graph::{Graph, path_from_root};
use super::normal::{Case, Recurrence};

/// A product node: a graph state paired with an automaton state.
type Node = u32;

/// No node, or no index.
const NONE: u32 = u32::MAX;

/// A product edge: its target, graph edge and automaton transition.
#[derive(Clone, Copy)]
struct Edge<'p> {
    target: Node,
    edge: usize,
    transition: &'p Transition,
}

/// A position in a node's edge list.
#[derive(Clone, Copy, Default)]
struct Position {
    edge: usize,
    transition: usize,
}

/// A path that ends in a loop, as state numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Lasso {
    pub path: Vec<u32>,
    /// The index in `path` of the state that follows the last one.
    pub repeats_from: usize,
}

/// The product of a graph and an automaton.
pub(super) struct Product<'g> {
    graph: &'g Graph,
    automaton: &'g Automaton,
    recurrences: &'g [Recurrence],
    /// Each node's graph state and automaton state.
    nodes: Vec<(u32, usize)>,
    /// The node number for each pair of automaton state and graph state, or `NONE`.
    numbers: Vec<Vec<Node>>,
    /// The node from which each node was found first.
    parents: Vec<Node>,
    /// The number of the component that is being examined, for each of its nodes.
    components: Vec<u32>,
    last_component: u32,
    /// The indices that Tarjan's algorithm assigns to nodes.
    indices: Vec<Index>,
}

/// The order in which Tarjan's algorithm visited a node, and the lowest order that the node
/// reaches. In finished components, the second number is `NONE`. For nodes that were not visited,
/// both are.
#[derive(Clone, Copy)]
struct Index {
    order: u32,
    lowest: u32,
}

impl Index {
    const UNVISITED: Index = Index {
        order: NONE,
        lowest: NONE,
    };
    const FINISHED: Index = Index {
        order: 0,
        lowest: NONE,
    };
}

/// A set of nodes, and the conditions whose `given` no edge may satisfy any more.
struct Component {
    nodes: Vec<Node>,
    forbidden: Vec<usize>,
}

/// Returns a path to a loop that satisfies a case, if there is one. Components near the initial
/// states are tried first.
pub(super) fn find(graph: &Graph, case: &Case, automaton: &Automaton) -> Option<Lasso> {
    let mut product = Product::new(graph, automaton, &case.recurrences);
    let all = Component {
        nodes: (0..product.nodes.len() as Node).collect(),
        forbidden: Vec::new(),
    };

    let mut open = product.split(&all);
    while let Some(mut component) = open.pop() {
        let missing = product.missing(&component);
        if missing.is_empty() {
            return Some(product.lasso(&component));
        }

        // A smaller loop may avoid all edges that require the missing conditions.
        component.forbidden.extend(missing);
        open.extend(product.split(&component));
    }

    None
}

impl<'g> Product<'g> {
    /// Visits all nodes that the initial states reach, nearest first.
    fn new(
        graph: &'g Graph,
        automaton: &'g Automaton,
        recurrences: &'g [Recurrence],
    ) -> Product<'g> {
        let mut product = Product {
            graph,
            automaton,
            recurrences,
            nodes: Vec::new(),
            numbers: vec![Vec::new(); automaton.transitions.len()],
            parents: Vec::new(),
            components: Vec::new(),
            last_component: 0,
            indices: Vec::new(),
        };

        // The first nodes have the numbers of their states, so each is its own parent.
        for state in 0..graph.initial as u32 {
            product.add(state, 0, state);
        }

        let mut number = 0;
        while let Some(&(state, automaton_state)) = product.nodes.get(number as usize) {
            for edge in graph.edges(state) {
                for transition in &automaton.transitions[automaton_state] {
                    if graph.satisfies(&transition.test, state, edge) {
                        product.add(graph.target(edge), transition.target, number);
                    }
                }
            }
            number += 1;
        }

        product.components = vec![0; product.nodes.len()];
        product.indices = vec![Index::UNVISITED; product.nodes.len()];
        product
    }

    /// Adds a node unless it is known.
    fn add(&mut self, state: u32, automaton_state: usize, parent: Node) {
        // Unreachable automaton states need no memory.
        let numbers = &mut self.numbers[automaton_state];
        if numbers.is_empty() {
            numbers.resize(self.graph.fingerprints.len(), NONE);
        }

        let number = &mut numbers[state as usize];
        if *number == NONE {
            *number = Node::try_from(self.nodes.len()).expect("there are fewer than 2^32 nodes");
            self.nodes.push((state, automaton_state));
            self.parents.push(parent);
        }
    }

    fn state(&self, node: Node) -> u32 {
        self.nodes[node as usize].0
    }

    /// Returns the next edge of a node, and advances the position.
    fn next_edge(&self, node: Node, position: &mut Position) -> Option<Edge<'g>> {
        let (state, automaton_state) = self.nodes[node as usize];
        let edges = self.graph.edges(state);
        let transitions = &self.automaton.transitions[automaton_state];

        loop {
            let edge = edges.start + position.edge;
            if edge >= edges.end {
                return None;
            }
            let Some(transition) = transitions.get(position.transition) else {
                *position = Position {
                    edge: position.edge + 1,
                    transition: 0,
                };
                continue;
            };
            position.transition += 1;

            if self.graph.satisfies(&transition.test, state, edge) {
                let target = self.numbers[transition.target][self.graph.target(edge) as usize];
                return Some(Edge {
                    target,
                    edge,
                    transition,
                });
            }
        }
    }

    /// Returns the next edge that stays in the current component and satisfies no forbidden
    /// condition.
    fn next_inner_edge(
        &self,
        node: Node,
        position: &mut Position,
        forbidden: &[usize],
    ) -> Option<Edge<'g>> {
        let component = self.components[node as usize];

        while let Some(edge) = self.next_edge(node, position) {
            let is_inside = self.components[edge.target as usize] == component;
            let is_given = |condition: &usize| self.is_given(*condition, node, &edge);
            if is_inside && !forbidden.iter().any(is_given) {
                return Some(edge);
            }
        }
        None
    }

    /// Counts the conditions: the case's recurrences plus the automaton's eventualities.
    fn conditions(&self) -> usize {
        self.recurrences.len() + self.automaton.eventualities
    }

    /// Whether a loop with this edge must satisfy a condition.
    fn is_given(&self, condition: usize, node: Node, edge: &Edge<'_>) -> bool {
        let Some(recurrence) = self.recurrences.get(condition) else {
            // Each loop must satisfy the eventualities of the automaton.
            return true;
        };
        self.graph
            .satisfies(&recurrence.given, self.state(node), edge.edge)
    }

    /// Whether a loop with this edge satisfies a condition.
    fn is_satisfied(&self, condition: usize, node: Node, edge: &Edge<'_>) -> bool {
        match self.recurrences.get(condition) {
            Some(recurrence) => self
                .graph
                .satisfies(&recurrence.then, self.state(node), edge.edge),
            None => !edge
                .transition
                .postpones(condition - self.recurrences.len()),
        }
    }

    /// Makes these nodes the current component. They get a new number, so older marks need no
    /// reset.
    fn enter(&mut self, nodes: &[Node]) {
        self.last_component += 1;
        for node in nodes {
            self.components[*node as usize] = self.last_component;
        }
    }

    /// Returns the conditions that some edge of a component requires, but no edge satisfies.
    fn missing(&mut self, component: &Component) -> Vec<usize> {
        self.enter(&component.nodes);

        // Find the conditions that no edge satisfies.
        let mut missing: Vec<usize> = (0..self.conditions()).collect();
        missing.retain(|condition| !component.forbidden.contains(condition));
        self.visit_edges(component, &mut |product, node, edge| {
            missing.retain(|condition| !product.is_satisfied(*condition, node, edge));
            !missing.is_empty()
        });

        // These conditions only matter if an edge requires them.
        let mut given = vec![false; missing.len()];
        self.visit_edges(component, &mut |product, node, edge| {
            for (given, condition) in given.iter_mut().zip(&missing) {
                *given = *given || product.is_given(*condition, node, edge);
            }
            given.contains(&false)
        });

        missing
            .into_iter()
            .zip(given)
            .filter_map(|(condition, given)| given.then_some(condition))
            .collect()
    }

    /// Calls `visit` with each edge inside the current component, until `visit` returns false.
    fn visit_edges(
        &self,
        component: &Component,
        visit: &mut dyn FnMut(&Self, Node, &Edge<'g>) -> bool,
    ) {
        for node in &component.nodes {
            let mut position = Position::default();
            while let Some(edge) = self.next_inner_edge(*node, &mut position, &component.forbidden)
            {
                if !visit(self, *node, &edge) {
                    return;
                }
            }
        }
    }

    /// Returns the strongly connected components of a set of nodes. The one that is nearest to the
    /// initial states comes last.
    fn split(&mut self, within: &Component) -> Vec<Component> {
        self.enter(&within.nodes);
        let mut tarjan = Tarjan {
            indices: std::mem::take(&mut self.indices),
            visited: 0,
            stack: Vec::new(),
        };
        for node in &within.nodes {
            tarjan.set(*node, Index::UNVISITED);
        }

        let mut found = Vec::new();
        for root in &within.nodes {
            if tarjan.index(*root).order == NONE {
                tarjan.run(self, *root, &within.forbidden, &mut found);
            }
        }
        self.indices = tarjan.indices;

        // Nodes are numbered by their distance from the initial states.
        for nodes in &mut found {
            nodes.sort_unstable();
        }
        found.retain(|nodes| self.has_inner_edge(nodes, &within.forbidden));
        found.sort_unstable_by(|left, right| right.first().cmp(&left.first()));

        found
            .into_iter()
            .map(|nodes| Component {
                nodes,
                forbidden: within.forbidden.clone(),
            })
            .collect()
    }

    /// Whether a component has an edge. Those with several nodes always have one.
    fn has_inner_edge(&self, nodes: &[Node], forbidden: &[usize]) -> bool {
        let [node] = nodes else { return true };

        let mut position = Position::default();
        while let Some(edge) = self.next_inner_edge(*node, &mut position, forbidden) {
            if edge.target == *node {
                return true;
            }
        }
        false
    }
}

/// Tarjan's algorithm for strongly connected components.
struct Tarjan {
    indices: Vec<Index>,
    visited: u32,
    stack: Vec<Node>,
}

impl Tarjan {
    /// Finds the components of all nodes that `root` reaches.
    fn run(
        &mut self,
        product: &Product<'_>,
        root: Node,
        forbidden: &[usize],
        found: &mut Vec<Vec<Node>>,
    ) {
        // Paths can have millions of nodes, so recursion would overflow the stack.
        let mut calls = vec![(root, Position::default())];
        self.visit(root);

        while let Some((node, position)) = calls.last_mut() {
            let node = *node;
            if let Some(edge) = product.next_inner_edge(node, position, forbidden) {
                match self.index(edge.target) {
                    Index { order: NONE, .. } => {
                        self.visit(edge.target);
                        calls.push((edge.target, Position::default()));
                    }
                    // The target belongs to a finished component.
                    Index { lowest: NONE, .. } => {}
                    Index { order, .. } => self.lower(node, order),
                }
                continue;
            }

            // All edges of the node are done.
            calls.pop();
            let Index { order, lowest } = self.index(node);
            if let Some((caller, _)) = calls.last() {
                self.lower(*caller, lowest);
            }

            // The node reaches no earlier node on the stack, so it is the root of a component.
            if order == lowest {
                found.push(self.pop_component(node));
            }
        }
    }

    /// Removes the component whose first visited node is `root` from the stack.
    fn pop_component(&mut self, root: Node) -> Vec<Node> {
        let start = self.stack.iter().rposition(|node| *node == root);
        let start = start.expect("an unfinished node is on the stack");

        let component = self.stack.split_off(start);
        for node in &component {
            self.set(*node, Index::FINISHED);
        }
        component
    }

    fn visit(&mut self, node: Node) {
        self.set(
            node,
            Index {
                order: self.visited,
                lowest: self.visited,
            },
        );
        self.visited += 1;
        self.stack.push(node);
    }

    fn index(&self, node: Node) -> Index {
        self.indices[node as usize]
    }

    fn set(&mut self, node: Node, index: Index) {
        self.indices[node as usize] = index;
    }

    fn lower(&mut self, node: Node, to: u32) {
        let index = &mut self.indices[node as usize];
        index.lowest = index.lowest.min(to);
    }
}

/// A step of a path, with the node where it begins.
type PathEdge<'p> = (Node, Edge<'p>);

/// Counterexamples.
impl<'g> Product<'g> {
    /// Returns a path to the nearest node of a component, and a loop there that satisfies all
    /// conditions.
    fn lasso(&mut self, component: &Component) -> Lasso {
        self.enter(&component.nodes);
        // The nodes are sorted, so the first node is nearest to the initial states.
        let start = component.nodes[0];

        let mut path = self.states(path_from_root(&self.parents, start));
        let repeats_from = path.len() - 1;

        // The loop begins and ends in the last state of the path.
        let mut nodes = vec![start];
        for (_, edge) in self.fair_loop(component, start) {
            nodes.push(edge.target);
        }
        if let [_, between @ .., _] = self.states(nodes).as_slice() {
            path.extend(between);
        }

        Lasso { path, repeats_from }
    }

    /// Returns the states on a path, without stuttering steps.
    fn states(&self, path: Vec<Node>) -> Vec<u32> {
        let mut states: Vec<u32> = path.into_iter().map(|node| self.state(node)).collect();
        states.dedup();
        states
    }

    /// Returns a loop from `start` that satisfies all conditions.
    fn fair_loop(&self, component: &Component, start: Node) -> Vec<PathEdge<'g>> {
        let back = |_: Node, edge: &Edge<'g>| edge.target == start;
        let mut steps = self.walk(component, start, &back);

        // Each detour satisfies one more condition.
        while let Some(condition) = self.unsatisfied(component, &steps) {
            let detour = self.walk(component, start, &|node, edge| {
                self.is_satisfied(condition, node, edge)
            });
            let (_, last) = *detour.last().expect("a walk has at least one step");
            steps.extend(detour);
            if last.target != start {
                steps.extend(self.walk(component, last.target, &back));
            }
        }

        steps
    }

    /// Returns a condition that a loop must satisfy, but does not.
    fn unsatisfied(&self, component: &Component, steps: &[PathEdge<'g>]) -> Option<usize> {
        for condition in 0..self.conditions() {
            if component.forbidden.contains(&condition) {
                continue;
            }

            let requires = |(node, edge): &PathEdge<'g>| self.is_given(condition, *node, edge);
            let satisfies = |(node, edge): &PathEdge<'g>| self.is_satisfied(condition, *node, edge);
            if steps.iter().any(requires) && !steps.iter().any(satisfies) {
                return Some(condition);
            }
        }

        None
    }

    /// Returns a shortest path inside the current component whose last step satisfies `is_goal`.
    fn walk(
        &self,
        component: &Component,
        from: Node,
        is_goal: &dyn Fn(Node, &Edge<'g>) -> bool,
    ) -> Vec<PathEdge<'g>> {
        let mut reached: Map<Node, Option<PathEdge<'g>>> = Map::default();
        reached.insert(from, None);
        let mut queue = VecDeque::from([from]);

        while let Some(node) = queue.pop_front() {
            let mut position = Position::default();
            while let Some(edge) = self.next_inner_edge(node, &mut position, &component.forbidden) {
                if is_goal(node, &edge) {
                    // Follow the steps back to `from`, which no step has reached.
                    let before = |(node, _): &PathEdge<'g>| reached[node];
                    let mut steps: Vec<PathEdge<'g>> =
                        std::iter::successors(Some((node, edge)), before).collect();
                    steps.reverse();
                    return steps;
                }

                if let Entry::Vacant(new) = reached.entry(edge.target) {
                    new.insert(Some((node, edge)));
                    queue.push_back(edge.target);
                }
            }
        }

        unreachable!("the component is strongly connected and has an edge for each condition")
    }
}
