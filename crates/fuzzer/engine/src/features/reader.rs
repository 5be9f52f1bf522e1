//! Reads the spec state and the messages of an execution, and describes each node by hashes.
//!
//! For example, a Raft leader has a pending read, and another leader has committed an entry since. One of the
//! leader's *relations* is then `commitIndex[i] < Len(committed)`, and one of the hundred messages that it was sent
//! has this *signature*:
//!
//! ```text
//! m.mtype = "HeartbeatResponse"    m.mterm = currentTerm[i]    m.mcontext = Head(reads[i]).id
//! ```
//!
//! A signature compares a message with its receiver, and is the same for most other messages of its type.

use modelfuzz_conformance::Model;
use modelfuzz_core::node::NodeId;
use modelfuzz_spec::types::Types;

use super::relations::Group;
use super::scalar::{Groups, Units};
use super::state::StateReader;
use super::traffic::{Message, Traffic};
use super::{Magnitude, mix};
use crate::observer::ModelState;

/// What the features and the releases know about the current execution.
#[derive(Debug)]
pub struct Reader {
    pub(super) units: Units,
    /// The reader of spec states. Without one, events and messages stand in for the state.
    pub(super) state: Option<StateReader>,
    pub traffic: Traffic,
    /// The scalars of each node, and those that belong to no node.
    nodes: Vec<Group>,
    global: Group,
    /// Changes whenever any of them does.
    pub(super) version: u64,
}

impl Reader {
    pub(super) fn new(model: Option<&Model>, nodes: u8) -> Reader {
        let mut reader = Reader {
            units: Units::default(),
            state: None,
            traffic: Traffic::new(nodes),
            nodes: vec![Group::default(); nodes.into()],
            global: Group::default(),
            version: 0,
        };

        if let Some(model) = model
            && let Some(initial) = model.initial_state()
        {
            let types = Types::infer(model.spec());
            reader.state = Some(StateReader::new(model.spec(), &types, initial, nodes));
            reader.units = Units::new(types);
        }
        reader
    }

    /// Starts an execution.
    pub(super) fn begin(&mut self) {
        self.units.begin();
        self.traffic.clear();
        self.global.clear();
        self.nodes.iter_mut().for_each(Group::clear);
        if let Some(state) = &mut self.state {
            state.begin();
        }
    }

    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len() as u8).map(NodeId)
    }

    /// Reads the current state, which the other methods then describe. Most steps change only one group.
    pub fn read(&mut self, state: Option<ModelState<'_>>) {
        let mut changed = std::mem::take(&mut self.traffic.changed);
        if let (Some(reader), Some(state)) = (&mut self.state, state) {
            changed.extend(reader.read(state, &mut self.units));
        }
        if changed == Groups::default() {
            return;
        }
        self.version += 1;

        let is_changed = |index: &usize| changed.contains(Some(NodeId(*index as u8)));
        let nodes = (0..self.nodes.len()).filter(is_changed);
        for index in nodes.clone() {
            self.nodes[index].clear();
        }
        if changed.contains(None) {
            self.global.clear();
        }

        if let (Some(reader), Some(state)) = (&self.state, state) {
            for scalars in reader.scalars_of(changed) {
                for scalar in scalars.iter().filter(|it| changed.contains(it.node)) {
                    match scalar.node.map(|node| self.nodes.get_mut(node.index())) {
                        Some(Some(group)) => group.add(scalar),
                        Some(None) => {}
                        None => self.global.add(scalar),
                    }
                }
            }
            for index in nodes.clone() {
                self.nodes[index].add_conflicts(&self.global, state.evaluator());
            }
        }

        for index in nodes {
            for scalar in &self.traffic.remembered[index] {
                self.nodes[index].add(scalar);
            }
        }
    }

    /// Returns a node's scalars, or those that belong to no node.
    pub(super) fn group(&self, node: Option<NodeId>) -> &Group {
        node.map_or(&self.global, |node| &self.nodes[node.index()])
    }

    /// Lists the relations among a node's scalars, and between them and the rest of the cluster.
    pub fn relations(&self, node: NodeId, state: Option<ModelState<'_>>, relations: &mut Vec<u64>) {
        let group = &self.nodes[node.index()];
        let evaluator = state.map(ModelState::evaluator);

        relations.clear();
        group.own_relations(relations);
        group.cluster_relations(&self.nodes, &self.global, evaluator, relations);
    }

    /// Appends the relations among the scalars that belong to no node, which have a role of their own.
    pub(super) fn add_global_relations(&self, relations: &mut Vec<u64>) {
        let start = relations.len();
        self.global.own_relations(relations);
        for relation in &mut relations[start..] {
            *relation = mix(self.global.role(), *relation);
        }
    }

    /// Returns the signature of a message on a link.
    pub fn signature(&self, message: &Message, from: NodeId, to: NodeId) -> u64 {
        self.nodes[to.index()].signature(self.traffic.scalars(message), from)
    }

    /// Takes the magnitudes that may have changed since the last call.
    pub fn take_magnitudes(&mut self, take: impl FnMut(Magnitude)) {
        if let Some(state) = &mut self.state {
            state.take_magnitudes(take);
        }
    }
}
