//! Follows an execution and computes the features after each choice.

use modelfuzz_conformance::Model;
use modelfuzz_core::assertion::Assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::search::FeatureSource;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::{Applied, Movement};
use modelfuzz_core::trace::Event;
use modelfuzz_tla::hash::stable64;

use super::api::ApiFeatures;
use super::scalar::{Groups, Place, Scalar};
use super::traffic::{self, Traffic};
use super::transitions::Transitions;
use super::{CoverageSource, Feature, Reader, mix};
use crate::observer::{ApiVisit, ModelState, Observer, Visit};

/// An observer that computes features.
#[derive(Debug)]
pub(crate) struct Extractor {
    source: CoverageSource,
    faults: FaultTable,
    pub reader: Reader,
    /// Whether the rest of the execution needs no features. The reader still follows its messages.
    pub is_paused: bool,
    /// The number of the current execution.
    execution: u64,
    transitions: Transitions,
    /// The node whose step the next visit ends.
    actor: Option<NodeId>,
    /// The traffic and the transitions at the end of the current prefix.
    saved: (Traffic, Transitions),
    /// The receiver of the messages that the current choice delivers.
    receiver: Option<NodeId>,
    /// The features of replies, assertions and the API spec since the last report.
    hashes: Vec<u64>,
    /// The views since the last report, if they are the only source.
    pub views: Vec<u64>,
    /// The features of the lines since the last report, with the nodes that printed them.
    lines: Vec<(NodeId, u64)>,
    api: ApiFeatures,
    /// The target's own source of features.
    extra: Option<Box<dyn FeatureSource>>,
    arguments: Vec<Scalar>,
}

impl Extractor {
    pub fn new(
        source: CoverageSource,
        model: Option<&Model>,
        nodes: u8,
        faults: FaultTable,
    ) -> Extractor {
        Extractor {
            source,
            faults,
            reader: Reader::new(model.filter(|_| source == CoverageSource::Model), nodes),
            is_paused: false,
            execution: 0,
            transitions: Transitions::new(nodes),
            actor: None,
            saved: (Traffic::new(nodes), Transitions::new(nodes)),
            receiver: None,
            hashes: Vec::new(),
            views: Vec::new(),
            lines: Vec::new(),
            api: ApiFeatures::default(),
            extra: None,
            arguments: Vec::new(),
        }
    }

    /// Adds the features of a target's own source, if it has one.
    pub fn with_extra(self, extra: Option<Box<dyn FeatureSource>>) -> Extractor {
        Extractor { extra, ..self }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.execution += 1;
        self.is_paused = false;
        (self.receiver, self.actor) = (None, None);
        self.reader.begin();
        self.transitions.begin();
        self.api.begin();
        self.discard();
    }

    /// Forgets the features since the last report.
    fn discard(&mut self) {
        self.transitions.found.clear();
        self.hashes.clear();
        self.views.clear();
        self.lines.clear();
    }

    /// Saves the end of a prefix. Each of its tails reports the transitions since the last report again.
    pub fn save(&mut self) {
        self.saved.0.clone_from(&self.reader.traffic);
        self.saved.1.clone_from(&self.transitions);
    }

    /// Continues at the end of the saved prefix, which has led to this state.
    pub fn restore(&mut self, state: Option<ModelState<'_>>) {
        self.reader.traffic.clone_from(&self.saved.0);
        self.reader.traffic.changed = Groups::ALL;
        self.transitions.clone_from(&self.saved.1);
        self.end_choice(state);
    }

    /// Reads the state after a choice or the start-up, and ends the steps that had no visit.
    pub fn end_choice(&mut self, state: Option<ModelState<'_>>) {
        if self.is_collecting() {
            self.actor = None;
            self.reader.read(state);
            for node in self.reader.nodes() {
                self.transitions.end_step(node, &self.reader, state);
            }
        }
    }

    /// Calls `add` for each feature since the last report, with the node that it belongs to.
    pub fn report(&mut self, mut add: impl FnMut(Feature, Option<NodeId>)) {
        for hash in self.hashes.drain(..) {
            add(Feature::from_hash(hash), None);
        }
        for (node, hash) in self.lines.drain(..) {
            add(Feature::from_hash(hash), Some(node));
        }
        for (feature, node) in self.transitions.found.drain(..) {
            add(feature, Some(node));
        }
    }

    /// Begins the step of an event, whose fields are its arguments.
    fn begin_event(&mut self, event: &Event, node: NodeId) {
        let (root, units) = (Place::root("", None), &mut self.reader.units);
        self.arguments.clear();
        for (name, value) in &event.fields {
            traffic::read(
                value,
                units.reported_field(root, name),
                units,
                &mut self.arguments,
            );
        }

        // An event such as `Ignore(m)` is another action for each type of message.
        let kind = self.arguments.iter().find_map(Scalar::name).unwrap_or(0);
        let action = mix(stable64(event.name.as_bytes()), kind);
        self.transitions.begin_step(node, action, &self.reader);
    }

    /// Returns the first of some nodes that exists. A step without a node belongs to the receiver of its choice.
    fn existing(&self, nodes: impl Iterator<Item = NodeId>) -> NodeId {
        let count = self.reader.nodes().count();
        let mut nodes = nodes.chain(self.receiver);
        nodes.find(|it| it.index() < count).unwrap_or(NodeId(0))
    }

    /// Returns whether the features include transitions.
    pub fn uses_relations(&self) -> bool {
        matches!(self.source, CoverageSource::Model | CoverageSource::Events)
    }

    fn is_collecting(&self) -> bool {
        self.uses_relations() && !self.is_paused
    }
}

impl Observer for Extractor {
    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        self.receiver = match applied {
            Applied::Done(
                Choice::Deliver { link, .. }
                | Choice::Exchange { link, .. }
                | Choice::Redeliver { link, .. },
            ) => Some(link.to),
            _ => None,
        };

        if let Applied::Done(choice) = applied {
            self.reader.traffic.choice(*choice, self.faults);
        }
    }

    fn watches_messages(&self) -> bool {
        self.is_collecting()
    }

    fn movement(&mut self, movement: &Movement) {
        if !self.uses_relations() {
            return;
        }

        let reader = &mut self.reader;
        let arrived = reader.traffic.movement(movement, &mut reader.units);

        // A spec has actions for the arrivals that matter.
        if let Some(message) = arrived.filter(|_| !self.is_paused && reader.state.is_none()) {
            (self.transitions).begin_step(movement.to, message.kind, reader);
        }
    }

    fn output(&mut self, node: NodeId, line: &str) {
        if self.is_collecting()
            && let Some(extra) = &mut self.extra
            && let Some(feature) = extra.line(line, self.execution)
        {
            self.lines.push((node, feature));
        }
    }

    fn api_visit(&mut self, visit: ApiVisit<'_>) {
        if self.source == CoverageSource::Model && !self.is_paused {
            self.api.visit(visit, &mut self.hashes);
        }
    }

    fn event(&mut self, event: &Event) {
        if !self.is_collecting() {
            return;
        }

        if let Some(assertion) = Assertion::from_event(event) {
            if let Some(holds) = assertion.holds {
                let name = stable64(assertion.name.as_bytes());
                self.hashes.push(mix(name, holds.into()));
            }
            return;
        }

        if let Some(extra) = &mut self.extra {
            extra.event(event, self.execution, &mut self.hashes);
        }

        let named = event.fields.iter().filter_map(|(_, value)| value.to_node());
        let node = self.existing(event.node.into_iter().chain(named));
        let has_spec = self.reader.state.is_some();

        if !has_spec || event.name != STATE_EVENT {
            self.begin_event(event, node);
            self.actor = Some(node);
        }
        if !has_spec {
            let reader = &mut self.reader;
            reader.traffic.event(event, node, &mut reader.units);
            reader.read(None);
            self.transitions.end_step(node, reader, None);
        }
    }

    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        if self.is_collecting() {
            let node = self.existing(node.into_iter());
            (self.transitions).begin_step(node, stable64(action.as_bytes()), &self.reader);
            self.actor = Some(node);
        }
    }

    fn visit(&mut self, visit: Visit<'_>) {
        if let Some(node) = self.actor.take() {
            let state = Some(visit.after);
            self.reader.read(state);
            self.transitions.end_step(node, &self.reader, state);
        }

        let is_wanted = self.source == CoverageSource::View && !self.is_paused;
        if is_wanted && self.views.last() != Some(&visit.to) {
            self.views.push(visit.to);
        }
    }
}
