//! Follows an execution and computes the features after each choice.

use modelfuzz_conformance::Model;
use modelfuzz_core::assertion::Assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::search::FeatureSource;
use modelfuzz_core::system::{Applied, Movement};
use modelfuzz_core::trace::Event;
use modelfuzz_tla::hash::stable64;

use super::api::ApiFeatures;
use super::traffic::Traffic;
use super::{CoverageSource, Feature, Reader, Vocabulary, mix};
use crate::observer::{ApiVisit, ModelState, Observer, Visit};

/// How many of each link's oldest messages contribute features.
const MESSAGES_PER_LINK: usize = 4;

/// The number of message features that always count. Raft has a few thousand.
const MESSAGE_ALLOWANCE: usize = 1 << 14;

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
    /// The traffic at the end of the current prefix.
    saved: Traffic,
    /// The receiver of the messages that the current choice delivers.
    receiver: Option<NodeId>,
    /// The features of events, assertions and the API spec since the last report.
    hashes: Vec<u64>,
    /// The views since the last report, if they are the only source.
    pub views: Vec<u64>,
    /// The features of the lines since the last report, with the nodes that printed them.
    lines: Vec<(NodeId, u64)>,
    messages: Vocabulary,
    api: ApiFeatures,
    /// The target's own source of features.
    extra: Option<Box<dyn FeatureSource>>,
    relations: Vec<u64>,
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
            saved: Traffic::new(nodes),
            receiver: None,
            hashes: Vec::new(),
            views: Vec::new(),
            lines: Vec::new(),
            messages: Vocabulary::new(MESSAGE_ALLOWANCE),
            api: ApiFeatures::default(),
            extra: None,
            relations: Vec::new(),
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
        self.receiver = None;
        self.reader.begin();
        self.api.begin();
        self.clear_unreported();
    }

    /// Saves the messages at the end of a prefix. The prefix itself has no new features.
    pub fn save(&mut self) {
        self.saved.clone_from(&self.reader.traffic);
        self.clear_unreported();
    }

    fn clear_unreported(&mut self) {
        self.hashes.clear();
        self.views.clear();
        self.lines.clear();
    }

    /// Continues at the end of the saved prefix.
    pub fn restore(&mut self) {
        self.reader.traffic.clone_from(&self.saved);
    }

    /// Calls `add` for each feature of the current state, with the node that it belongs to.
    pub fn report(
        &mut self,
        state: Option<ModelState<'_>>,
        mut add: impl FnMut(Feature, Option<NodeId>),
    ) {
        if !self.uses_relations() {
            return;
        }
        let mut add = |hash, node| add(Feature::from_hash(hash), node);

        for hash in self.hashes.drain(..) {
            add(hash, None);
        }
        for (node, hash) in self.lines.drain(..) {
            add(hash, Some(node));
        }

        self.reader.read(state, None);
        let (reader, relations) = (&self.reader, &mut self.relations);

        relations.clear();
        reader.group(None).own_relations(relations);
        for relation in &*relations {
            add(mix(reader.group(None).role(), *relation), None);
        }

        for node in reader.nodes() {
            let role = reader.group(Some(node)).role();
            reader.relations(node, state, relations);
            for relation in &*relations {
                add(mix(role, *relation), Some(node));
            }
        }

        let mut add_message = |message, from, to, is_late: bool| {
            let arrival = mix(
                reader.group(Some(to)).role(),
                reader.signature(message, from, to),
            );
            let hash = mix(arrival, is_late.into());
            if self.messages.admits(hash, self.execution) {
                add(hash, Some(to));
            }
        };

        for to in reader.nodes() {
            for from in reader.nodes() {
                let in_flight = &reader.traffic.link(from, to).in_flight;
                for message in in_flight.iter().take(MESSAGES_PER_LINK) {
                    add_message(message, from, to, false);
                }
            }
        }

        // Such a copy is never in flight between two choices.
        if let Some((message, from, to)) = &reader.traffic.redelivered {
            add_message(message, *from, *to, true);
        }
    }

    /// Returns whether the features include relations and messages.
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
            Applied::Done(Choice::Deliver { link, .. } | Choice::Redeliver { link, .. }) => {
                Some(link.to)
            }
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
        if self.uses_relations() {
            let reader = &mut self.reader;
            reader.traffic.movement(movement, &mut reader.units);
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

        // The corpus should cover every action, even one that changes no relation.
        self.hashes.push(stable64(event.name.as_bytes()));

        let reader = &mut self.reader;
        if reader.state.is_none() {
            // An event belongs to the first node that it names.
            let named = event.fields.iter().find_map(|(_, value)| value.to_node());
            let node = named.or(self.receiver).unwrap_or(NodeId(0));
            reader.traffic.event(event, node, &mut reader.units);
        }
    }

    fn inferred(&mut self, action: &str, _: Option<NodeId>) {
        if self.is_collecting() {
            self.hashes.push(stable64(action.as_bytes()));
        }
    }

    fn visit(&mut self, visit: Visit<'_>) {
        let is_wanted = self.source == CoverageSource::View && !self.is_paused;
        if is_wanted && self.views.last() != Some(&visit.to) {
            self.views.push(visit.to);
        }
    }
}
