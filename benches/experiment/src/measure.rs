//! Measures a trial's coverage, and prints it periodically.

use std::hash::Hash;

use cpu_time::ProcessTime;
use modelfuzz_core::trace::{Event, Fields, Value};
use modelfuzz_engine::execution::{Observer, Visit};
use modelfuzz_tla::hash::{Set, stable64};

use crate::code;

/// The number of samples per trial.
const SAMPLES: u64 = 20;

/// A hash of each node's events.
type Trace = [u64; 16];

/// The coverage of one execution.
#[derive(Default)]
pub struct Reached {
    /// The hashes of the views.
    states: Vec<u64>,
    /// The trace, if the contender needs it.
    pub trace: Option<Trace>,
}

impl Observer for Reached {
    fn visit(&mut self, visit: Visit<'_>) {
        if self.states.last() != Some(&visit.to) {
            self.states.push(visit.to);
        }
    }

    fn event(&mut self, event: &Event) {
        let Some(trace) = &mut self.trace else {
            return;
        };

        // An event belongs to the node that it names, or else to the receiver of its message.
        let mut values = event.fields.iter().map(|(_, value)| value);
        let node = values.find_map(|value| match value {
            Value::Record(message) => Fields(message).get("mdest")?.to_node(),
            _ => value.to_node(),
        });

        let hash = &mut trace[node.map_or(0, |node| node.index())];
        *hash = stable64(format!("{hash} {event}").as_bytes());
    }
}

/// How much of an execution's coverage was new.
#[derive(Clone, Copy)]
pub struct Discoveries {
    pub states: usize,
    pub traces: usize,
    pub edges: usize,
}

/// The totals of a trial.
pub struct Measure {
    start: ProcessTime,
    limit: u64,
    executions: u64,
    states: Set<u64>,
    traces: Set<Trace>,
    edges: Set<u64>,
}

impl Measure {
    /// Starts the clock. The trial ends after `limit` executions.
    pub fn start(limit: u64) -> Measure {
        code::take_edges();

        Measure {
            start: ProcessTime::now(),
            limit,
            executions: 0,
            states: Set::default(),
            traces: Set::default(),
            edges: Set::default(),
        }
    }

    /// Adds the execution that has just ended, and prints a sample if one is due.
    pub fn add(&mut self, reached: &Reached) -> Discoveries {
        let new = Discoveries {
            states: insert_all(&mut self.states, &reached.states),
            traces: insert_all(&mut self.traces, reached.trace.as_slice()),
            edges: insert_all(&mut self.edges, &code::take_edges()),
        };

        self.executions += 1;
        if self.executions.is_multiple_of(self.limit.div_ceil(SAMPLES)) || self.is_done() {
            let seconds = self.start.elapsed().as_secs_f64();
            let (states, edges) = (self.states.len(), self.edges.len());
            println!("sample {} {seconds} {states} {edges}", self.executions);
        }
        new
    }

    pub fn is_done(&self) -> bool {
        self.executions == self.limit
    }
}

/// Returns how many of the values were new.
fn insert_all<T: Copy + Eq + Hash>(known: &mut Set<T>, values: &[T]) -> usize {
    let before = known.len();
    known.extend(values);
    known.len() - before
}
