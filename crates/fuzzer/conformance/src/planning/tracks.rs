//! Divides a spec state into *tracks*: one with each node's entries, and a last one with the other variables.

use modelfuzz_bridge::ModelState;
use modelfuzz_core::node::NodeId;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word, bit};

use super::message_variables;
use crate::Model;

#[derive(Debug)]
pub(super) struct Tracks {
    /// The fingerprints of the nodes.
    nodes: Vec<u64>,
    /// The variables that have an entry for some nodes.
    indexed: Vec<usize>,
    /// The variables on the last track.
    shared: Vec<usize>,
    /// The variables that hold messages, which are on no track.
    messages: Vec<usize>,
}

impl Tracks {
    /// Uses the `given` variables, except those that the code does not determine. `states` show what they hold.
    pub fn new(model: &Model, nodes: Vec<u64>, states: &[ModelState<'_>], given: u64) -> Tracks {
        let counter = model.spec().program_counter().map_or(0, bit);
        let known = (model.matcher()).map_or(u64::MAX, |matcher| matcher.compared() & !counter);
        let declared = message_variables(model);

        let mut tracks = Tracks {
            nodes,
            indexed: Vec::new(),
            shared: Vec::new(),
            messages: Vec::new(),
        };
        let initial = model.initial_state().expect("an execution has begun");
        for (variable, value) in initial.values().iter().enumerate() {
            let holds_records = |state: &ModelState<'_>| {
                tracks.holds_messages(state.evaluator(), state.values()[variable])
            };
            if given & bit(variable) == 0 {
                continue;
            }
            if declared.contains(&variable)
                || declared.is_empty() && states.iter().any(holds_records)
            {
                tracks.messages.push(variable);
            } else if known & bit(variable) != 0 {
                if tracks.is_indexed(initial.evaluator(), *value) {
                    tracks.indexed.push(variable);
                } else {
                    tracks.shared.push(variable);
                }
            }
        }
        tracks
    }

    /// Returns whether a value is a set or a bag of records, or has records on a link between two nodes.
    fn holds_messages(&self, owner: &FastEvaluator, value: Word) -> bool {
        let has_record = |items: &[Word]| items.iter().any(|it| owner.kind(*it) == Kind::Record);
        let by_node = |value: &Word| self.is_indexed(owner, *value).then(|| owner.parts(*value));

        let links = by_node(&value)
            .into_iter()
            .flatten()
            .filter_map(by_node)
            .flatten();
        let mut queues = links.filter(|link| owner.kind(**link) != Kind::Record);
        has_record(elements(owner, value))
            || queues.any(|it| has_record(owner.parts(*it)) || has_record(owner.keys(*it)))
    }

    fn is_indexed(&self, owner: &FastEvaluator, value: Word) -> bool {
        let keys = keys(owner, value);
        !keys.is_empty() && keys.iter().all(|key| self.nodes.contains(key))
    }

    pub fn count(&self) -> usize {
        self.nodes.len() + 1
    }

    pub fn node(&self, track: usize) -> Option<NodeId> {
        (track < self.nodes.len()).then_some(NodeId(track as u8))
    }

    /// Lists a track's variables with their values.
    pub fn parts<'a>(
        &'a self,
        track: usize,
        state: ModelState<'a>,
    ) -> impl Iterator<Item = (usize, Word)> + 'a {
        let (owner, node) = (state.evaluator(), self.nodes.get(track));
        let variables = node.map_or(&self.shared, |_| &self.indexed);

        variables.iter().filter_map(move |variable| {
            let value = state.values()[*variable];
            let Some(node) = node else {
                return Some((*variable, value));
            };
            let is_own = |at: &usize| owner.fingerprint(owner.key(value, *at)) == *node;
            let at = (0..entries(owner, value)).find(is_own)?;
            Some((*variable, owner.parts(value)[at]))
        })
    }

    /// Lists the fingerprints of a track's values.
    pub fn values(&self, track: usize, state: ModelState<'_>) -> Vec<u64> {
        let parts = self.parts(track, state);
        Vec::from_iter(parts.map(|(_, value)| state.evaluator().fingerprint(value)))
    }

    /// Lists the fingerprints of all messages.
    pub fn messages(&self, state: ModelState<'_>) -> Vec<u64> {
        let mut found = Vec::new();
        for variable in &self.messages {
            add_messages(state.evaluator(), state.values()[*variable], &mut found);
        }
        found
    }

    pub fn changed_node(&self, before: ModelState<'_>, after: ModelState<'_>) -> Option<NodeId> {
        let differs = |track: &usize| self.values(*track, before) != self.values(*track, after);
        self.node((0..self.count()).find(differs)?)
    }

    /// Checks that a state of a trace has entries for the same nodes as one of the model's `own`.
    pub fn check_nodes(
        &self,
        spec: &Spec,
        state: ModelState<'_>,
        own: ModelState<'_>,
    ) -> Result<(), String> {
        for variable in &self.indexed {
            let [theirs, ours] = [state, own].map(|it| it.values()[*variable]);
            let owner = own.evaluator();
            if keys(owner, theirs) != keys(owner, ours) {
                return Err(format!(
                    "it has other nodes than the target: `{}` is {}, but the target starts with {}\n\
                     help: check the model with the target's names for the nodes, and as many of them",
                    spec.variables()[*variable],
                    owner.value(theirs).brief(100),
                    owner.value(ours).brief(100),
                ));
            }
        }
        Ok(())
    }
}

/// Returns the size of a function's domain. With numbers or strings as nodes, it is a sequence or a record.
fn entries(owner: &FastEvaluator, value: Word) -> usize {
    match owner.kind(value) {
        Kind::Set => 0,
        _ => owner.parts(value).len(),
    }
}

fn keys(owner: &FastEvaluator, value: Word) -> Vec<u64> {
    Vec::from_iter((0..entries(owner, value)).map(|at| owner.fingerprint(owner.key(value, at))))
}

/// Returns the elements of a set or a bag.
fn elements(owner: &FastEvaluator, value: Word) -> &[Word] {
    match owner.kind(value) {
        Kind::Set => owner.parts(value),
        _ => owner.keys(value),
    }
}

/// Adds the elements of all sets, bags and queues in a value.
pub(super) fn add_messages(owner: &FastEvaluator, value: Word, found: &mut Vec<u64>) {
    let (kind, items) = (owner.kind(value), elements(owner, value));
    let is_bag = items
        .first()
        .is_some_and(|it| owner.kind(*it) == Kind::Record);

    match kind {
        _ if kind == Kind::Set || is_bag => {
            found.extend(items.iter().map(|it| owner.fingerprint(*it)))
        }
        Kind::Seq | Kind::Function => {
            for part in owner.parts(value) {
                add_messages(owner, *part, found);
            }
        }
        _ => found.push(owner.fingerprint(value)),
    }
}
