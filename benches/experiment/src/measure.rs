//! Measures a trial's coverage, and prints it periodically.

use std::time::Duration;

use cpu_time::ProcessTime;
use modelfuzz_core::trace::{Event, Fields, Value};
use modelfuzz_engine::execution::{Observer, Visit};
use modelfuzz_tla::hash::{Set, stable64};

use crate::code;

/// The number of samples per trial.
const SAMPLES: u32 = 20;

/// The coverage of one execution.
#[derive(Default)]
pub struct Reached {
    /// The hashes of the views.
    pub states: Vec<u64>,
    /// A hash of each node's events, if a contender needs traces.
    pub traces: Option<[u64; 16]>,
}

impl Observer for Reached {
    fn visit(&mut self, visit: Visit<'_>) {
        if self.states.last() != Some(&visit.to) {
            self.states.push(visit.to);
        }
    }

    fn event(&mut self, event: &Event) {
        let Some(traces) = &mut self.traces else {
            return;
        };

        // An event belongs to the node that it names, or else to the receiver of its message.
        let mut values = event.fields.iter().map(|(_, value)| value);
        let node = values.find_map(|value| match value {
            Value::Record(message) => Fields(message).get("mdest")?.to_node(),
            _ => value.to_node(),
        });

        let hash = &mut traces[node.map_or(0, |node| node.index())];
        *hash = stable64(format!("{hash} {event}").as_bytes());
    }
}

/// The totals of a trial.
pub struct Measure {
    start: ProcessTime,
    limit: Duration,
    samples: u32,
    executions: u64,
    states: Set<u64>,
    edges: Set<u64>,
}

impl Measure {
    /// Starts the clock. The trial ends after `limit` of CPU time.
    pub fn start(limit: Duration) -> Measure {
        code::take_edges();

        Measure {
            start: ProcessTime::now(),
            limit,
            samples: 0,
            executions: 0,
            states: Set::default(),
            edges: Set::default(),
        }
    }

    /// Adds an execution, and prints the samples that are due.
    pub fn add(&mut self, states: &[u64], edges: &[u64]) {
        self.executions += 1;
        self.states.extend(states);
        self.edges.extend(edges);

        while !self.is_done() && self.start.elapsed() >= self.limit * (self.samples + 1) / SAMPLES {
            self.samples += 1;
            println!(
                "sample {} {} {} {}",
                (self.limit * self.samples / SAMPLES).as_secs_f64(),
                self.executions,
                self.states.len(),
                self.edges.len()
            );
        }
    }

    /// Returns the CPU time so far, in seconds.
    pub fn seconds(&self) -> f64 {
        self.start.elapsed().as_secs_f64()
    }

    pub fn is_done(&self) -> bool {
        self.samples == SAMPLES
    }
}
