//! Follows an execution and computes the features after each choice.

use modelfuzz_core::assertion::Assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::search::FeatureSource;
use modelfuzz_core::system::{Applied, Movement};
use modelfuzz_core::trace::Event;
use modelfuzz_tla::hash::{Map, stable64};
use modelfuzz_tla::types::Types;

use super::api::ApiFeatures;
use super::pairs::{RelationSet, Round, Table};
use super::relations::{Group, NumberBuffer};
use super::scalar::Units;
use super::state::StateReader;
use super::traffic::Traffic;
use super::{CoverageSource, Feature, Magnitude, Place, Sink};
use crate::model::Model;
use crate::observer::{ApiVisit, ModelState, Observer, Visit};

/// The number of node relations or message kinds at which the tables are cleared. Only a system
/// that keeps generating new strings reaches it.
const MAX_TABLE_SIZE: usize = 1 << 12;

/// How many of each link's oldest messages contribute features.
const MESSAGES_PER_LINK: usize = 4;

/// Kinds for the non-message tables.
const NODES: u64 = 1;
const GLOBAL: u64 = 2;

/// An observer that computes features.
#[derive(Debug)]
pub(crate) struct Extractor {
    source: CoverageSource,
    faults: FaultTable,
    units: Units,
    /// The reader of states, if the features come from the spec.
    reader: Option<StateReader>,
    traffic: Traffic,
    /// The traffic at the end of the current prefix.
    saved: Traffic,
    /// The receiver of the messages that the current choice delivers.
    receiver: Option<NodeId>,
    /// The features since the last report that are not pairs: event names, and the outcomes of
    /// assertions.
    hashes: Vec<u64>,
    /// The views since the last report, if they are the only source.
    pub views: Vec<u64>,
    /// The features of the lines since the last report, with the nodes that printed them.
    lines: Vec<(NodeId, u64)>,
    api: ApiFeatures,
    /// The target's own source of features.
    extra: Option<Box<dyn FeatureSource>>,

    /// Each node's scalars. The last group has the scalars that belong to no node.
    groups: Vec<Group>,
    /// The groups at the previous report.
    previous: Vec<Group>,
    /// The relations among each node's scalars.
    own: Vec<RelationSet>,
    /// The relations that hold for each node, including its relations to the cluster.
    holding: Vec<RelationSet>,

    round: Round,
    node_table: Table,
    /// The other tables, by kind.
    tables: Map<u64, Table>,

    relations: Vec<u64>,
    numbers: NumberBuffer,
    set: RelationSet,
}

impl Extractor {
    pub fn new(
        source: CoverageSource,
        model: Option<&Model>,
        nodes: u8,
        faults: FaultTable,
    ) -> Extractor {
        let mut units = Units::default();
        let mut reader = None;
        if source == CoverageSource::Model
            && let Some(model) = model
            && let Some(initial) = model.initial_state()
        {
            let types = Types::infer(model.spec());
            reader = Some(StateReader::new(model.spec(), &types, initial, nodes));
            units = Units::new(types);
        }

        let nodes = usize::from(nodes);
        Extractor {
            source,
            faults,
            units,
            reader,
            traffic: Traffic::new(nodes),
            saved: Traffic::new(nodes),
            receiver: None,
            hashes: Vec::new(),
            views: Vec::new(),
            lines: Vec::new(),
            api: ApiFeatures::default(),
            extra: None,
            groups: vec![Group::default(); nodes + 1],
            previous: vec![Group::default(); nodes + 1],
            own: vec![RelationSet::default(); nodes],
            holding: vec![RelationSet::default(); nodes],
            round: Round::default(),
            node_table: Table::default(),
            tables: Map::default(),
            relations: Vec::new(),
            numbers: NumberBuffer::default(),
            set: RelationSet::default(),
        }
    }

    /// Adds the features of a target's own source, if it has one.
    pub fn with_extra(self, extra: Option<Box<dyn FeatureSource>>) -> Extractor {
        Extractor { extra, ..self }
    }

    /// Starts an execution. If `is_complete`, the execution also reports common features.
    pub fn begin(&mut self, is_complete: bool) {
        let tables = self.tables.values().chain([&self.node_table]);
        let largest = tables.map(Table::len).fold(self.tables.len(), usize::max);
        if largest.max(self.api.len()) > MAX_TABLE_SIZE {
            self.forget_common();
        }

        self.round = Round {
            number: self.round.number + 1,
            is_complete,
        };
        self.units.begin();
        self.api.begin();
        self.traffic.clear();
        self.receiver = None;
        self.clear_unreported();

        if let Some(reader) = &mut self.reader {
            reader.begin();
        }
        for group in &mut self.groups {
            group.clear();
        }
        for set in self.own.iter_mut().chain(&mut self.holding) {
            set.clear();
        }
    }

    /// Forgets which features are common. Call this only between executions.
    pub fn forget_common(&mut self) {
        self.node_table = Table::default();
        self.tables.clear();
        self.api.forget_common();
    }

    /// Saves the messages at the end of a prefix. The prefix itself has no new features.
    pub fn save(&mut self) {
        self.saved.clone_from(&self.traffic);
        self.clear_unreported();
    }

    fn clear_unreported(&mut self) {
        self.hashes.clear();
        self.views.clear();
        self.lines.clear();
        self.api.clear();
    }

    /// Continues at the end of the saved prefix.
    pub fn restore(&mut self) {
        self.traffic.clone_from(&self.saved);
    }

    /// Reports the features of the current state. An execution reports each pair only once.
    pub fn report(&mut self, state: Option<ModelState<'_>>, sink: &mut dyn Sink) {
        sink.set_place(None);
        for hash in self.hashes.drain(..) {
            sink.add(Feature::from_hash(hash));
        }
        if !self.uses_relations() {
            return;
        }

        self.api.report(self.round, sink);
        for (node, kind) in self.lines.drain(..) {
            sink.set_place(Some(Place { node, sender: None }));
            sink.add(Feature::from_hash(kind));
        }

        sink.set_place(None);
        self.read_scalars(state);

        let has_changes = self.groups != self.previous;
        let is_global_changed = has_changes && self.groups.last() != self.previous.last();
        if is_global_changed {
            self.report_global(sink);
        }

        for node in 0..self.holding.len() {
            let mut is_changed = false;
            if has_changes {
                let has_new_scalars = self.groups[node] != self.previous[node];
                if has_new_scalars {
                    self.collect_own_relations(node);
                }

                self.report_node(node, state, sink);
                is_changed = has_new_scalars || is_global_changed;
            }
            self.report_messages(node, is_changed, sink);
        }
    }

    /// Takes the magnitudes that may have changed in the state of the last [`Extractor::report`].
    pub fn take_magnitudes(&mut self) -> impl Iterator<Item = Magnitude> {
        self.reader
            .iter_mut()
            .flat_map(|reader| reader.magnitudes.drain(..))
    }

    /// Returns whether the features are pairs of relations.
    pub fn uses_relations(&self) -> bool {
        matches!(self.source, CoverageSource::Model | CoverageSource::Events)
    }

    fn read_scalars(&mut self, state: Option<ModelState<'_>>) {
        std::mem::swap(&mut self.groups, &mut self.previous);
        for group in &mut self.groups {
            group.clear();
        }

        if let (Some(reader), Some(state)) = (&mut self.reader, state) {
            reader.read(state, &mut self.units);
            Group::fill(&mut self.groups, reader.scalars(), state.evaluator());
        }

        for (group, remembered) in self.groups.iter_mut().zip(&self.traffic.remembered) {
            for scalar in remembered {
                group.add(scalar);
            }
        }
    }

    fn report_global(&mut self, sink: &mut dyn Sink) {
        self.relations.clear();
        self.groups[self.holding.len()].own_relations(&mut self.relations);

        let table = self.tables.entry(GLOBAL).or_default();
        table.collect(GLOBAL, &self.relations, &mut self.set);
        table.report_pairs(&self.set, self.round, sink);
    }

    fn collect_own_relations(&mut self, node: usize) {
        self.relations.clear();
        self.groups[node].own_relations(&mut self.relations);
        self.node_table
            .collect(NODES, &self.relations, &mut self.own[node]);
    }

    /// Reports a node's features, unless its relations are unchanged.
    fn report_node(&mut self, node: usize, state: Option<ModelState<'_>>, sink: &mut dyn Sink) {
        let (global, nodes) = self.groups.split_last().expect("the global group exists");
        let evaluator = state.map(ModelState::evaluator);
        let group = &nodes[node];

        let relations = &mut self.relations;
        relations.clear();
        group.cluster_relations(nodes, global, evaluator, relations);

        self.set.copy_from(&self.own[node]);
        self.node_table.extend(NODES, relations, &mut self.set);
        if self.set == self.holding[node] {
            return;
        }

        std::mem::swap(&mut self.set, &mut self.holding[node]);
        sink.set_place(Some(Place {
            node: NodeId(node as u8),
            sender: None,
        }));
        self.node_table
            .report_pairs(&self.holding[node], self.round, sink);
    }

    /// Reports the features of the messages that are in flight to a node.
    fn report_messages(&mut self, node: usize, is_changed: bool, sink: &mut dyn Sink) {
        let global = &self.groups[self.holding.len()];

        for (sender, link) in (0..).zip(&mut self.traffic.inboxes[node]) {
            let place = Place {
                node: NodeId(node as u8),
                sender: Some(NodeId(sender)),
            };

            for message in link.iter_mut().take(MESSAGES_PER_LINK) {
                if message.is_covered && !is_changed {
                    continue;
                }
                message.is_covered = true;

                let relations = &mut self.relations;
                relations.clear();
                self.groups[node].message_relations(
                    &message.scalars,
                    NodeId(sender),
                    global,
                    &mut self.numbers,
                    relations,
                );

                let table = self.tables.entry(message.kind).or_default();
                table.collect(message.kind, relations, &mut self.set);

                sink.set_place(Some(place));
                table.report_pairs(&self.set, self.round, sink);
            }
        }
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
            self.traffic.choice(*choice, self.faults);
        }
    }

    fn watches_messages(&self) -> bool {
        self.uses_relations()
    }

    fn movement(&mut self, movement: &Movement) {
        if self.uses_relations() {
            self.traffic.movement(movement, &mut self.units);
        }
    }

    fn output(&mut self, node: NodeId, line: &str) {
        if !self.uses_relations() {
            return;
        }

        if let Some(extra) = &mut self.extra
            && let Some(feature) = extra.line(line, self.round.number)
        {
            self.lines.push((node, feature));
        }
    }

    fn api_visit(&mut self, visit: ApiVisit<'_>) {
        if self.source == CoverageSource::Model {
            self.api.visit(visit);
        }
    }

    fn event(&mut self, event: &Event) {
        if !self.uses_relations() {
            return;
        }

        if let Some(assertion) = Assertion::from_event(event) {
            if let Some(holds) = assertion.holds {
                let name = stable64(assertion.name.as_bytes()).to_le_bytes();
                self.hashes
                    .push(stable64(&[&name[..], &[u8::from(holds)]].concat()));
            }
            return;
        }

        if let Some(extra) = &mut self.extra {
            extra.event(event, self.round.number, &mut self.hashes);
        }

        // The corpus should cover every action, even one that changes no relation.
        self.hashes.push(stable64(event.name.as_bytes()));
        if self.reader.is_some() {
            return;
        }

        // An event belongs to the first node that it names.
        let named = event.fields.iter().find_map(|(_, value)| value.to_node());
        let node = named.or(self.receiver).unwrap_or(NodeId(0));
        self.traffic.event(event, node, &mut self.units);
    }

    fn inferred(&mut self, action: &str, _: Option<NodeId>) {
        if self.uses_relations() {
            self.hashes.push(stable64(action.as_bytes()));
        }
    }

    fn visit(&mut self, visit: Visit<'_>) {
        if self.source == CoverageSource::View && self.views.last() != Some(&visit.to) {
            self.views.push(visit.to);
        }
    }
}
