//! Turns the states and steps of the model into features for libFuzzer.

use std::fmt::{self, Write};
use std::str::FromStr;

use super::counters::Counters;
use super::distinct_counter::{Distinct, DistinctCounter, MinHash};
use super::features::{Capacities, Domain, Partition};
use crate::UnknownName;
use crate::observer::{Observer, Visit};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Value};
use modelfuzz_tla::hash::stable64;

/// The coverage that decides which inputs libFuzzer keeps. The mutator and the statistics are the
/// same for all sources.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CoverageSource {
    /// States, transitions and coverage keys of the model. If the binary is instrumented, libFuzzer
    /// also uses code coverage.
    #[default]
    Model,
    /// Whole sequences of events: each new sequence is a feature. "Model-guided Fuzzing of
    /// Distributed Systems" (2025) compares with this kind of coverage.
    Events,
    /// Code coverage only. The binary must be instrumented.
    Code,
    /// Coverage of the model and of the code. The binary must be instrumented.
    ModelAndCode,
    /// No coverage: libFuzzer keeps no input.
    None,
}

impl CoverageSource {
    /// All sources.
    pub const ALL: [CoverageSource; 5] = [
        CoverageSource::Model,
        CoverageSource::Events,
        CoverageSource::Code,
        CoverageSource::ModelAndCode,
        CoverageSource::None,
    ];

    /// Returns the name for the command line.
    pub fn name(self) -> &'static str {
        match self {
            CoverageSource::Model => "model",
            CoverageSource::Events => "events",
            CoverageSource::Code => "code",
            CoverageSource::ModelAndCode => "model+code",
            CoverageSource::None => "none",
        }
    }

    /// Returns whether model coverage counts.
    pub fn has_model(self) -> bool {
        matches!(self, CoverageSource::Model | CoverageSource::ModelAndCode)
    }

    /// Returns whether the binary must be instrumented.
    pub fn needs_code(self) -> bool {
        matches!(self, CoverageSource::Code | CoverageSource::ModelAndCode)
    }
}

impl fmt::Display for CoverageSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for CoverageSource {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<CoverageSource, UnknownName> {
        let all = CoverageSource::ALL;
        let found = all.into_iter().find(|source| source.name() == text);
        found.ok_or_else(|| UnknownName {
            expected: all.map(CoverageSource::name).to_vec(),
        })
    }
}

/// The use of a domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fill {
    /// The number of distinct hashes.
    pub distinct: Distinct,
    /// The number of features that occurred.
    pub features: usize,
    /// The number of possible features.
    pub capacity: usize,
}

/// The coverage of the model since the start of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Statistics {
    /// Model states.
    pub states: Fill,
    /// Steps of the model.
    pub transitions: Fill,
    /// Coverage keys.
    pub coverage_keys: Fill,
}

impl fmt::Display for Statistics {
    /// Prints `812 model states, 3007 transitions, map states 780/8192, transitions 2200/4096`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Statistics {
            states,
            transitions,
            coverage_keys,
        } = self;

        write!(
            f,
            "{} model states, {} transitions, ",
            states.distinct, transitions.distinct
        )?;
        write!(f, "map states {}/{}, ", states.features, states.capacity)?;
        write!(
            f,
            "transitions {}/{}",
            transitions.features, transitions.capacity
        )?;

        if coverage_keys.features > 0 {
            write!(
                f,
                ", coverage_keys {}/{}",
                coverage_keys.features, coverage_keys.capacity
            )?;
        }
        Ok(())
    }
}

/// Writes a feature for each state, transition and coverage key that the model visits, and counts
/// them.
///
/// The caller clears the counters between executions. libFuzzer does that itself.
#[derive(Debug)]
pub struct CoverageObserver<'a> {
    counters: &'a Counters,
    source: CoverageSource,
    states: Tracked,
    transitions: Tracked,
    coverage_keys: Tracked,
    traces: Tracked,
    event_hash: EventHash,
    /// The names of all actions so far, in the order of their first use.
    actions: Vec<String>,
    /// A buffer for [`transition_hash`].
    bytes: Vec<u8>,
}

/// A domain with its statistics.
#[derive(Debug)]
struct Tracked {
    partition: Partition,
    counter: DistinctCounter,
}

impl<'a> CoverageObserver<'a> {
    /// Creates an observer for model coverage.
    pub fn new(counters: &'a Counters, capacities: Capacities) -> CoverageObserver<'a> {
        CoverageObserver::with_source(CoverageSource::Model, counters, capacities)
    }

    /// Creates an observer for any kind of coverage.
    pub fn with_source(
        source: CoverageSource,
        counters: &'a Counters,
        capacities: Capacities,
    ) -> CoverageObserver<'a> {
        CoverageObserver {
            counters,
            source,
            states: Tracked::new(Domain::States, capacities.states),
            transitions: Tracked::new(Domain::Transitions, capacities.transitions),
            coverage_keys: Tracked::new(Domain::CoverageKeys, capacities.coverage_keys),
            // The capacity is reduced to the limit of the domain.
            traces: Tracked::new(Domain::Traces, usize::MAX),
            event_hash: EventHash::default(),
            actions: Vec::new(),
            bytes: Vec::new(),
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.event_hash.begin();
    }

    /// Ends an execution.
    pub fn end(&mut self) {
        if self.source == CoverageSource::Events {
            self.traces.hit(Some(self.counters), self.event_hash.hash());
        }
    }

    /// Returns the number of features so far.
    pub fn features(&self) -> usize {
        if self.source == CoverageSource::Events {
            return self.traces.counter.features();
        }

        self.states.counter.features()
            + self.transitions.counter.features()
            + self.coverage_keys.counter.features()
    }

    /// Returns the counters if the coverage of the model guides libFuzzer.
    #[inline]
    fn model_counters(&self) -> Option<&'a Counters> {
        self.source.has_model().then_some(self.counters)
    }

    /// Records a step by the hashes of the states before and after.
    #[inline]
    fn step(&mut self, action: &str, from: u64, to: u64) {
        let counters = self.model_counters();
        self.states.hit(counters, to);

        // An initial state has no transition.
        if action.is_empty() {
            return;
        }
        let hash = transition_hash(&mut self.bytes, action, from, to);
        let may_be_new = self.transitions.hit(counters, hash);

        // The first step of an action is always a new transition.
        if may_be_new && !self.actions.iter().any(|taken| taken == action) {
            self.actions.push(action.to_owned());
        }
    }

    #[inline]
    fn coverage_keys(&mut self, coverage_keys: &[u64]) {
        let counters = self.model_counters();
        for key in coverage_keys {
            self.coverage_keys.hit(counters, *key);
        }
    }

    /// Returns the coverage since this observer was created.
    pub fn statistics(&self) -> Statistics {
        Statistics {
            states: self.states.fill(),
            transitions: self.transitions.fill(),
            coverage_keys: self.coverage_keys.fill(),
        }
    }

    /// Returns the names of all actions so far, in the order of their first use.
    pub fn actions(&self) -> &[String] {
        &self.actions
    }

    /// Returns a sample of the model states.
    pub fn states(&self) -> &MinHash {
        self.states.counter.sample()
    }
}

impl Observer for CoverageObserver<'_> {
    fn event(&mut self, event: &Event) {
        if self.source == CoverageSource::Events {
            self.event_hash.add(event);
        }
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.step(visit.action, visit.from, visit.to);
        self.coverage_keys(visit.coverage_keys);
    }
}

/// Returns the hash of a transition, as specified in [`crate::coverage`].
fn transition_hash(bytes: &mut Vec<u8>, action: &str, from: u64, to: u64) -> u64 {
    bytes.clear();
    bytes.extend_from_slice(&from.to_le_bytes());
    bytes.extend_from_slice(&to.to_le_bytes());
    bytes.extend_from_slice(action.as_bytes());
    stable64(bytes)
}

impl Tracked {
    fn new(domain: Domain, capacity: usize) -> Tracked {
        let partition = Partition::new(domain, capacity);
        Tracked {
            partition,
            counter: DistinctCounter::new(partition.capacity()),
        }
    }

    /// Counts a hash and sets its counter. Returns false if the hash is certainly not new.
    #[inline]
    fn hit(&mut self, counters: Option<&Counters>, hash: u64) -> bool {
        let feature = self.partition.feature(hash);
        if let Some(counters) = counters {
            let (index, value) = self.partition.counter(feature);
            counters.set(index, value);
        }
        self.counter.add(hash, feature)
    }

    fn fill(&self) -> Fill {
        Fill {
            distinct: self.counter.distinct(),
            features: self.counter.features(),
            capacity: self.partition.capacity(),
        }
    }
}

/// Hashes a sequence of events as "Model-guided Fuzzing of Distributed Systems" (2025) does. Only
/// the order of the events on each node matters.
#[derive(Clone, Debug, Default)]
pub struct EventHash {
    /// The hash of the events on each node. The first hash is for events without a node.
    nodes: Vec<u64>,
    text: String,
}

impl EventHash {
    /// Starts an execution.
    pub fn begin(&mut self) {
        self.nodes.clear();
    }

    /// Adds an event to the hash of its node.
    pub fn add(&mut self, event: &Event) {
        let index = node(event).map_or(0, |node| node.index() + 1);
        if self.nodes.len() <= index {
            self.nodes.resize(index + 1, 0);
        }

        // The text includes the previous hash, so the result depends on the order of the events.
        let hash = &mut self.nodes[index];
        self.text.clear();
        write!(self.text, "{hash:x} {event}").expect("writing to a string cannot fail");
        *hash = stable64(self.text.as_bytes());
    }

    /// Returns the hash of all events.
    pub fn hash(&self) -> u64 {
        let bytes: Vec<u8> = self
            .nodes
            .iter()
            .flat_map(|hash| hash.to_le_bytes())
            .collect();
        stable64(&bytes)
    }
}

/// Returns the node of an event: the first node in its fields, or the receiver of its message.
fn node(event: &Event) -> Option<NodeId> {
    event.fields.iter().find_map(|(_, value)| match value {
        Value::Node(node) => Some(*node),
        Value::Record(fields) => fields
            .iter()
            // Raft's spec calls the receiver of a message `mdest`.
            .find(|(name, _)| name == "mdest")
            .and_then(|(_, value)| value.to_node()),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_back() {
        for source in CoverageSource::ALL {
            assert_eq!(source.to_string().parse(), Ok(source));
        }

        let message = "modle".parse::<CoverageSource>().unwrap_err().to_string();
        assert_eq!(
            message,
            "expected one of model, events, code, model+code, none"
        );
    }

    #[test]
    fn prints_on_one_line() {
        let states = Fill {
            distinct: Distinct::Exactly(812),
            features: 780,
            capacity: 8192,
        };
        let transitions = Fill {
            distinct: Distinct::About(70_123),
            features: 4096,
            capacity: 4096,
        };
        let coverage_keys = Fill {
            distinct: Distinct::Exactly(0),
            features: 0,
            capacity: 1024,
        };

        let text =
            "812 model states, ~70123 transitions, map states 780/8192, transitions 4096/4096";
        assert_eq!(
            Statistics {
                states,
                transitions,
                coverage_keys
            }
            .to_string(),
            text
        );

        let coverage_keys = Fill {
            features: 9,
            ..coverage_keys
        };
        assert_eq!(
            Statistics {
                states,
                transitions,
                coverage_keys
            }
            .to_string(),
            format!("{text}, coverage_keys 9/1024")
        );
    }

    fn set(counters: &Counters) -> Vec<(usize, u8)> {
        (0..super::super::SIZE)
            .map(|index| (index, counters.get(index)))
            .filter(|(_, value)| *value != 0)
            .collect()
    }

    #[test]
    fn an_initial_state_sets_one_feature_and_a_step_two() {
        let counters = Counters::new();
        let mut observer = CoverageObserver::new(
            &counters,
            Capacities {
                states: 4096,
                transitions: 4096,
                ..Capacities::default()
            },
        );

        observer.step("", 0, 7);
        assert_eq!(set(&counters), [(7, 1)]);

        observer.step("Timeout", 7, 8);
        // These values are part of version 3 of the map.
        assert_eq!(set(&counters), [(7, 1), (8, 1), (TIMEOUT_FROM_7_TO_8, 1)]);
    }

    /// The XXH3-64 of the specified bytes is 0x09195c898d3ea1a9, according to another
    /// implementation.
    const TIMEOUT_FROM_7_TO_8: usize = 0x8000 + 0x1a9;

    #[test]
    fn a_transition_consists_of_both_states_and_the_action() {
        let counters = Counters::new();
        let mut observer = CoverageObserver::new(&counters, Capacities::default());

        for (action, from, to) in [
            ("A", 1, 2),
            ("A", 2, 1),
            ("B", 1, 2),
            ("A", 1, 1),
            ("A", 1, 2),
        ] {
            observer.step(action, from, to);
        }

        let Statistics {
            states,
            transitions,
            ..
        } = observer.statistics();
        assert_eq!(
            (states.distinct, transitions.distinct),
            (Distinct::Exactly(2), Distinct::Exactly(4))
        );
        assert_eq!((states.features, transitions.features), (2, 4));
        assert_eq!((states.capacity, transitions.capacity), (1024, 512));
    }

    #[test]
    fn only_the_selected_source_sets_counters() {
        for (source, sets) in [
            (CoverageSource::Model, 5),
            (CoverageSource::ModelAndCode, 5),
            (CoverageSource::Events, 1),
            (CoverageSource::Code, 0),
            (CoverageSource::None, 0),
        ] {
            let counters = Counters::new();
            let mut observer =
                CoverageObserver::with_source(source, &counters, Capacities::default());

            observer.begin();
            observer.step("", 0, 7);
            observer.step("Timeout", 7, 8);
            observer.coverage_keys(&[5, 6]);
            observer.end();

            assert_eq!(set(&counters).len(), sets, "{source}");
            assert_eq!(
                observer.statistics().states.distinct,
                Distinct::Exactly(2),
                "{source}"
            );
        }
    }

    #[test]
    fn a_saturated_map_still_counts_states() {
        let counters = Counters::new();
        let mut observer = CoverageObserver::new(
            &counters,
            Capacities {
                states: 16,
                transitions: 1,
                ..Capacities::default()
            },
        );

        for to in 0..1000 {
            observer.step("A", to, to);
        }

        let Statistics {
            states,
            transitions,
            ..
        } = observer.statistics();
        assert_eq!(
            (states.distinct, states.features),
            (Distinct::Exactly(1000), 16)
        );
        assert_eq!(
            (transitions.distinct, transitions.features),
            (Distinct::Exactly(1000), 1)
        );
    }

    fn hash(events: &[(&'static str, u8)]) -> u64 {
        let mut event_hash = EventHash::default();
        for (name, node) in events {
            event_hash.add(&Event::new(*name).with("i", Value::Node(NodeId(*node))));
        }
        event_hash.hash()
    }

    #[test]
    fn the_order_on_a_node_matters_and_that_between_nodes_does_not() {
        assert_eq!(
            hash(&[("A", 0), ("B", 1), ("C", 0)]),
            hash(&[("A", 0), ("C", 0), ("B", 1)])
        );
        assert_ne!(hash(&[("A", 0), ("C", 0)]), hash(&[("C", 0), ("A", 0)]));
        assert_ne!(hash(&[("A", 0)]), hash(&[("A", 1)]));
    }
}
