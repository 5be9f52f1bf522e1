//! Describes the arrival of a message before it happens, so that the search can pick an unusual one.
//!
//! For example, a Raft leader has a pending read, and another leader has committed an entry since. One of the
//! hundred messages that it was sent has this *signature*:
//!
//! ```text
//! m.mtype = "HeartbeatResponse"    m.mterm = currentTerm[i]    m.mcontext = Head(reads[i]).id
//! ```
//!
//! The signature compares a message with its receiver, and is the same for most other messages of its type. The
//! receiver's *context* is a relation that rarely holds, such as `commitIndex[i] < Len(committed)`.

use std::ops::Range;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::types::Types;

use super::relations::Group;
use super::scalar::{Content, Place, Scalar, Units, mix};
use super::state::StateReader;
use super::traffic;
use crate::model::Model;
use crate::observer::ModelState;

/// A relation is a context if it holds in at most this percentage of the states that were read.
const CONTEXT_PERCENT: u64 = 15;

/// A message of the current execution.
#[derive(Clone, Debug)]
pub struct Message {
    /// The label of the message's first string, such as `"AppendRequest"`.
    pub kind: u64,
    /// The positions of its scalars in [`Arrivals::scalars`].
    scalars: Range<usize>,
}

/// Compares messages with the spec state of one node.
#[derive(Debug)]
pub struct Arrivals {
    units: Units,
    reader: StateReader,
    /// The scalars of all messages.
    scalars: Vec<Scalar>,
    buffer: Vec<Scalar>,
    /// Each node's scalars. The last group has the scalars that belong to no node.
    groups: Vec<Group>,
    /// The node that was read last, and its relations.
    node: usize,
    relations: Vec<u64>,
    /// The number of states that were read, and of those in which each relation held.
    reads: u64,
    counts: Map<u64, u64>,
}

impl Arrivals {
    /// Returns `None` if the spec has no initial state.
    pub fn new(model: &Model, nodes: u8) -> Option<Arrivals> {
        let types = Types::infer(model.spec());

        Some(Arrivals {
            reader: StateReader::new(model.spec(), &types, model.initial_state()?, nodes),
            units: Units::new(types),
            scalars: Vec::new(),
            buffer: Vec::new(),
            groups: vec![Group::default(); usize::from(nodes) + 1],
            node: 0,
            relations: Vec::new(),
            reads: 0,
            counts: Map::default(),
        })
    }

    /// Starts an execution, which invalidates all earlier messages.
    pub fn begin(&mut self) {
        self.units.begin();
        self.reader.begin();
        self.scalars.clear();
    }

    pub fn add(&mut self, content: &Value) -> Message {
        let root = Place::root("", None);
        self.buffer.clear();
        traffic::read(content, root, &mut self.units, &mut self.buffer);

        let start = self.scalars.len();
        self.scalars.extend(&self.buffer);
        Message {
            kind: traffic::kind_of(content, root, &mut self.units),
            scalars: start..self.scalars.len(),
        }
    }

    /// Reads a node's state for the next signatures, and returns its contexts.
    pub fn read(&mut self, node: NodeId, state: ModelState<'_>) -> Vec<u64> {
        self.node = node.index();
        self.reader.read(state, &mut self.units);
        self.groups.iter_mut().for_each(Group::clear);
        Group::fill(&mut self.groups, self.reader.scalars(), state.evaluator());

        let (global, nodes) = self.groups.split_last().expect("the global group exists");
        self.relations.clear();
        nodes[self.node].own_relations(&mut self.relations);
        nodes[self.node].cluster_relations(nodes, global, None, &mut self.relations);

        self.reads += 1;
        let mut contexts = Vec::new();
        for relation in &self.relations {
            let count = self.counts.entry(*relation).or_default();
            *count += 1;
            if 100 * *count <= CONTEXT_PERCENT * self.reads {
                contexts.push(*relation);
            }
        }
        contexts
    }

    /// Returns the signature of a message to the node that was read last.
    pub fn signature(&self, message: &Message, sender: NodeId) -> u64 {
        let mut signature = 0;
        for scalar in &self.scalars[message.scalars.clone()] {
            let part = match scalar.content {
                Content::Label(label) => label,
                _ => self.groups[self.node].position_of(scalar, sender),
            };
            signature = mix(signature, part);
        }
        signature
    }
}
