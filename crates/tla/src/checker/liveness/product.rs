//! Searches for a behaviour that satisfies a case: a path in the graph of states that ends in a loop.
//!
//! The search runs in the product of the graph and an automaton. A behaviour stays in one strongly connected component
//! in the end. A component that satisfies all conditions contains such a loop.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;

use crate::hash::Map;

use super::automaton::{Automaton, Transition};
use super::graph::Graph;
use super::normal::{Case, Recurrence};

/// A node of the product: a state of the graph with a state of the automaton.
type Node = u32;

/// No node, or no index.
const NONE: u32 = u32::MAX;

/// An edge of the product: its target, the edge of the graph and the transition of the automaton.
#[derive(Clone, Copy)]
struct Edge<'p> {
    target: Node,
    edge: usize,
    transition: &'p Transition,
}

/// The position in the list of edges of a node.
#[derive(Clone, Copy, Default)]
struct Position {
    edge: usize,
    transition: usize,
}

/// A path that ends in a loop, as numbers of states.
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
    nodes: Vec<(u32, usize)>,
    /// The number of the node for each state of the automaton and each state of the graph, or `NONE`.
    numbers: Vec<Vec<Node>>,
    /// The node from which each node was found first.
    parents: Vec<Node>,
    /// The number of the component that is being examined, for each of its nodes.
    components: Vec<u32>,
    last_component: u32,
    /// The indices that Tarjan's algorithm gives to nodes.
    indices: Vec<Index>,
}

/// The order in which Tarjan's algorithm visited a node, and the lowest order that the node reaches. In finished
/// components, the second number is `NONE`. For nodes that were not visited, both are.
#[derive(Clone, Copy)]
struct Index {
    order: u32,
    lowest: u32,
}

/// A set of nodes, and the conditions whose `given` no edge may satisfy any more.
struct Component {
    nodes: Vec<Node>,
    forbidden: Vec<usize>,
}

/// Returns a shortest path to a loop that satisfies a case, if there is one.
pub(super) fn find(graph: &Graph, case: &Case, automaton: &Automaton) -> Option<Lasso> {
    let mut product = Product::new(graph, automaton, &case.recurrences);
    let all = Component {
        nodes: (0..product.nodes.len() as Node).collect(),
        forbidden: Vec::new(),
    };
    let mut open = product.split(&all);
    while let Some(component) = open.pop() {
        match product.missing(&component) {
            missing if missing.is_empty() => return Some(product.lasso(&component)),
            missing => {
                let forbidden = component
                    .forbidden
                    .iter()
                    .chain(&missing)
                    .copied()
                    .collect();
                open.extend(product.split(&Component {
                    nodes: component.nodes,
                    forbidden,
                }));
            }
        }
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
        (0..graph.initial as u32).for_each(|state| product.add((state, 0), state));
        let mut number = 0;
        while let Some((state, place)) = product.nodes.get(number as usize).copied() {
            for edge in graph.edges(state) {
                for transition in automaton.transitions.get(place).into_iter().flatten() {
                    if graph.satisfies(&transition.test, state, edge) {
                        product.add((graph.target(edge), transition.target), number);
                    }
                }
            }
            number += 1;
        }
        product.components = vec![0; product.nodes.len()];
        product.indices = vec![
            Index {
                order: NONE,
                lowest: NONE
            };
            product.nodes.len()
        ];
        product
    }

    fn add(&mut self, (state, place): (u32, usize), parent: Node) {
        let new = self.nodes.len() as Node;
        let Some(numbers) = self.numbers.get_mut(place) else {
            return;
        };
        if numbers.is_empty() {
            numbers.resize(self.graph.fingerprints.len(), NONE);
        }
        if let Some(number @ &mut NONE) = numbers.get_mut(state as usize) {
            *number = new;
            self.nodes.push((state, place));
            self.parents.push(parent);
        }
    }

    fn state(&self, node: Node) -> u32 {
        self.nodes.get(node as usize).map_or(0, |(state, _)| *state)
    }

    /// Returns the next edge of a node, and advances the position.
    fn next_edge(&self, node: Node, position: &mut Position) -> Option<Edge<'g>> {
        let (state, place) = self.nodes.get(node as usize).copied()?;
        let (edges, transitions) = (
            self.graph.edges(state),
            self.automaton.transitions.get(place)?,
        );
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
                let numbers = self.numbers.get(transition.target);
                let target =
                    numbers.and_then(|numbers| numbers.get(self.graph.target(edge) as usize));
                let target = target.copied().unwrap_or(NONE);
                return Some(Edge {
                    target,
                    edge,
                    transition,
                });
            }
        }
    }

    /// Returns the next edge that stays in the current component and satisfies no forbidden condition.
    fn next_inner_edge(
        &self,
        node: Node,
        position: &mut Position,
        forbidden: &[usize],
    ) -> Option<Edge<'g>> {
        let component = |node: Node| self.components.get(node as usize);
        while let Some(edge) = self.next_edge(node, position) {
            if component(edge.target) == component(node)
                && !forbidden
                    .iter()
                    .any(|condition| self.is_given(*condition, node, &edge))
            {
                return Some(edge);
            }
        }
        None
    }

    /// Returns the number of conditions: the recurrences of the case, and the eventualities of the automaton.
    fn conditions(&self) -> usize {
        self.recurrences.len() + self.automaton.eventualities
    }

    /// Whether a loop with this edge must satisfy a condition.
    fn is_given(&self, condition: usize, node: Node, edge: &Edge<'_>) -> bool {
        let recurrence = self.recurrences.get(condition);
        recurrence.is_none_or(|recurrence| {
            self.graph
                .satisfies(&recurrence.given, self.state(node), edge.edge)
        })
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

    /// Marks the nodes of a component.
    fn enter(&mut self, nodes: &[Node]) {
        self.last_component += 1;
        for node in nodes {
            if let Some(component) = self.components.get_mut(*node as usize) {
                *component = self.last_component;
            }
        }
    }

    /// Returns the conditions that some edge of a component requires, but no edge satisfies.
    fn missing(&mut self, component: &Component) -> Vec<usize> {
        self.enter(&component.nodes);
        let mut missing: Vec<usize> = (0..self.conditions()).collect();
        missing.retain(|condition| !component.forbidden.contains(condition));
        self.visit_edges(component, &mut |product, node, edge| {
            missing.retain(|condition| !product.is_satisfied(*condition, node, edge));
            !missing.is_empty()
        });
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

    /// Calls `visit` with each edge inside of the current component, until `visit` returns false.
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

    /// Returns the strongly connected components of a set of nodes. The one that is nearest to the initial states comes
    /// last.
    fn split(&mut self, within: &Component) -> Vec<Component> {
        self.enter(&within.nodes);
        let mut tarjan = Tarjan {
            indices: std::mem::take(&mut self.indices),
            visited: 0,
            stack: Vec::new(),
        };
        within.nodes.iter().for_each(|node| {
            tarjan.set(
                *node,
                Index {
                    order: NONE,
                    lowest: NONE,
                },
            )
        });
        let mut found = Vec::new();
        for root in &within.nodes {
            if tarjan.index(*root).order == NONE {
                tarjan.run(self, *root, &within.forbidden, &mut found);
            }
        }
        self.indices = tarjan.indices;
        // Nodes are numbered by their distance from the initial states.
        found.iter_mut().for_each(|nodes| nodes.sort_unstable());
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
        let inner = std::iter::from_fn(|| self.next_inner_edge(*node, &mut position, forbidden));
        inner.into_iter().any(|edge| edge.target == *node)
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
                    Index { lowest: NONE, .. } => {}
                    Index { order, .. } => self.lower(node, order),
                }
                continue;
            }
            calls.pop();
            let Index { order, lowest } = self.index(node);
            if let Some((caller, _)) = calls.last() {
                self.lower(*caller, lowest);
            }
            if order == lowest {
                let start = self
                    .stack
                    .iter()
                    .rposition(|other| *other == node)
                    .unwrap_or_default();
                let component = self.stack.split_off(start);
                component.iter().for_each(|node| {
                    self.set(
                        *node,
                        Index {
                            order: 0,
                            lowest: NONE,
                        },
                    )
                });
                found.push(component);
            }
        }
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
        self.indices.get(node as usize).copied().unwrap_or(Index {
            order: 0,
            lowest: NONE,
        })
    }

    fn set(&mut self, node: Node, index: Index) {
        if let Some(place) = self.indices.get_mut(node as usize) {
            *place = index;
        }
    }

    fn lower(&mut self, node: Node, to: u32) {
        let Index { order, lowest } = self.index(node);
        self.set(
            node,
            Index {
                order,
                lowest: lowest.min(to),
            },
        );
    }
}

/// A step of a path, with the node where it begins.
type Step<'p> = (Node, Edge<'p>);

/// Counterexamples.
impl<'g> Product<'g> {
    /// Returns a path to the nearest node of a component, and a loop there that satisfies all conditions.
    fn lasso(&mut self, component: &Component) -> Lasso {
        self.enter(&component.nodes);
        let start = component.nodes.first().copied().unwrap_or_default();
        let parent = |node: &Node| {
            self.parents
                .get(*node as usize)
                .copied()
                .filter(|parent| parent != node)
        };
        let mut path: Vec<Node> = std::iter::successors(Some(start), parent).collect();
        path.reverse();
        let back = |_: Node, edge: &Edge<'g>| edge.target == start;
        let mut steps = self.walk(component, start, &back);
        // Each detour satisfies one more condition.
        while let Some(condition) = self.unsatisfied(component, &steps) {
            let detour = self.walk(component, start, &|node, edge| {
                self.is_satisfied(condition, node, edge)
            });
            let Some((_, last)) = detour.last().copied() else {
                break;
            };
            steps.extend(detour);
            if last.target != start {
                steps.extend(self.walk(component, last.target, &back));
            }
        }
        let states = |nodes: &mut dyn Iterator<Item = Node>| {
            let mut states: Vec<u32> = nodes.map(|node| self.state(node)).collect();
            states.dedup();
            states
        };
        let mut path = states(&mut path.into_iter());
        let repeats_from = path.len().saturating_sub(1);
        // The loop begins and ends in the last state of the path.
        let repeated =
            states(&mut std::iter::once(start).chain(steps.iter().map(|(_, edge)| edge.target)));
        path.extend(
            repeated
                .iter()
                .take(repeated.len().saturating_sub(1))
                .skip(1),
        );
        Lasso { path, repeats_from }
    }

    /// Returns a condition that a loop must satisfy, but does not.
    fn unsatisfied(&self, component: &Component, steps: &[Step<'g>]) -> Option<usize> {
        let mut conditions =
            (0..self.conditions()).filter(|condition| !component.forbidden.contains(condition));
        conditions.find(|condition| {
            steps
                .iter()
                .any(|(node, edge)| self.is_given(*condition, *node, edge))
                && !steps
                    .iter()
                    .any(|(node, edge)| self.is_satisfied(*condition, *node, edge))
        })
    }

    /// Returns a shortest path inside of the current component whose last step satisfies `is_goal`.
    fn walk(
        &self,
        component: &Component,
        from: Node,
        is_goal: &dyn Fn(Node, &Edge<'g>) -> bool,
    ) -> Vec<Step<'g>> {
        let mut reached: Map<Node, Option<Step<'g>>> = Map::default();
        reached.insert(from, None);
        let mut queue = VecDeque::from([from]);
        while let Some(node) = queue.pop_front() {
            let mut position = Position::default();
            while let Some(edge) = self.next_inner_edge(node, &mut position, &component.forbidden) {
                if is_goal(node, &edge) {
                    let before = |(node, _): &Step<'g>| reached.get(node).copied().flatten();
                    let mut steps: Vec<Step<'g>> =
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
        Vec::new()
    }
}
