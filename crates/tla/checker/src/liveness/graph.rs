//! The graph of the reachable states, with the truth values of conditions on states and steps.

use std::cell::Cell;
use std::collections::VecDeque;

use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::{EvalError, Evaluator, SearchStats, State};

use super::super::invariants::InvariantChecker;
use super::super::successors::{Generator, Successor};
use super::super::{CheckLimits, Limit, Progress, Stage, Watch, Workers};
use super::normal::{Bit, Conditions, Test};

/// The number of states between calls to the watch callback.
const STATES_PER_REPORT: u64 = 256;

/// Truth values: one row for each state or edge, one column for each condition.
struct Bits {
    /// The number of words in a row.
    width: usize,
    words: Vec<u64>,
}

impl Bits {
    fn new(columns: usize) -> Bits {
        Bits {
            width: columns.div_ceil(64),
            words: Vec::new(),
        }
    }

    fn push(&mut self, row: &[bool]) {
        for part in row.chunks(64) {
            let mut word = 0;
            for (at, bit) in part.iter().enumerate() {
                word |= u64::from(*bit) << at;
            }
            self.words.push(word);
        }
    }

    fn get(&self, row: usize, column: usize) -> bool {
        let word = self.words[row * self.width + column / 64];
        (word >> (column % 64)) & 1 == 1
    }
}

/// The graph of the reachable states. Each state has an edge to itself, because behaviours may
/// stutter.
pub(super) struct Graph {
    /// The fingerprints of the states, in the order in which they were found.
    pub fingerprints: Vec<u64>,
    /// The number of initial states, which are the first ones.
    pub initial: usize,
    /// The state from which each state was found.
    parents: Vec<u32>,
    /// The index of each state's first edge, followed by the end index of the last state's edges.
    first_edges: Vec<usize>,
    targets: Vec<u32>,
    states: Bits,
    steps: Bits,
    /// The conditions that could not be evaluated, by their state or edge. Other conditions may
    /// decide first.
    errors: Map<(usize, Bit), EvalError>,
    /// The first error that a test encountered.
    met: Cell<Option<(usize, Bit, u32)>>,
}

impl Graph {
    /// Returns the edges of a state.
    pub(super) fn edges(&self, state: u32) -> std::ops::Range<usize> {
        let state = state as usize;
        self.first_edges[state]..self.first_edges[state + 1]
    }

    /// Returns the state to which an edge leads.
    pub(super) fn target(&self, edge: usize) -> u32 {
        self.targets[edge]
    }

    /// Whether an edge from this state satisfies a test.
    pub(super) fn satisfies(&self, test: &Test, state: u32, edge: usize) -> bool {
        match test {
            Test::Bool(value) => *value,
            Test::Is(bit, value) => {
                let row = if bit.is_step { edge } else { state as usize };
                // An error only matters when a test needs the value of the condition.
                if !self.errors.is_empty()
                    && self.met.get().is_none()
                    && self.errors.contains_key(&(row, *bit))
                {
                    self.met.set(Some((row, *bit, state)));
                }

                if bit.is_step {
                    self.steps.get(row, bit.at) == *value
                } else {
                    self.states.get(row, bit.at) == *value
                }
            }
            Test::All(tests) => tests.iter().all(|test| self.satisfies(test, state, edge)),
            Test::Any(tests) => tests.iter().any(|test| self.satisfies(test, state, edge)),
        }
    }

    /// Returns the value of a condition. If the evaluation has failed, stores the error and returns
    /// false.
    fn value(&mut self, holds: Result<bool, EvalError>, row: usize, bit: Bit) -> bool {
        holds.unwrap_or_else(|error| {
            self.errors.insert((row, bit), error);
            false
        })
    }

    /// Returns the first error that a test encountered, and the state where it occurred.
    pub(super) fn error(&self) -> Option<(EvalError, u32)> {
        let (row, bit, state) = self.met.get()?;
        Some((self.errors[&(row, bit)].clone(), state))
    }

    /// Returns a shortest path from an initial state to a state.
    pub(super) fn path_to(&self, state: u32) -> Vec<u32> {
        path_from_root(&self.parents, state)
    }
}

/// Returns the path from a root to a node. A root is its own parent.
pub(super) fn path_from_root(parents: &[u32], mut node: u32) -> Vec<u32> {
    let mut path = vec![node];
    while parents[node as usize] != node {
        node = parents[node as usize];
        path.push(node);
    }

    path.reverse();
    path
}

/// A step to a state, with the truth values of all conditions on steps.
struct LabelledStep {
    target: u32,
    row: Vec<bool>,
    /// The conditions that cannot be evaluated, by their index.
    errors: Vec<(usize, EvalError)>,
}

impl LabelledStep {
    fn to(target: u32) -> LabelledStep {
        LabelledStep {
            target,
            row: Vec::new(),
            errors: Vec::new(),
        }
    }

    /// Adds the result of the next condition.
    fn add(&mut self, holds: Result<bool, EvalError>) {
        let holds = holds.unwrap_or_else(|error| {
            self.errors.push((self.row.len(), error));
            false
        });
        self.row.push(holds);
    }
}

/// The reason why no graph could be built.
pub(super) enum Failure {
    Limit(Limit),
    /// A condition or a successor cannot be evaluated in the last state of this path. The
    /// fingerprints are those of all states so far.
    Error(EvalError, Vec<u32>, Vec<u64>),
}

/// Builds a graph.
pub(super) struct Explorer<'s> {
    spec: &'s Spec,
    conditions: &'s Conditions,
    generator: Generator,
    invariants: InvariantChecker<'s>,
    evaluator: Evaluator,
    known: Map<u64, u32>,
    /// The unexpanded states, with their numbers and levels.
    queue: VecDeque<(u32, usize, State)>,
    /// The level of the state whose successors are being generated.
    level: usize,
    graph: Graph,
    generated: u64,
}

impl<'s> Explorer<'s> {
    pub(super) fn new(
        spec: &'s Spec,
        conditions: &'s Conditions,
        limits: CheckLimits,
        workers: &Workers<'_>,
        evaluator: Evaluator,
    ) -> Explorer<'s> {
        let other = || workers.evaluator(spec, limits.evaluation);
        let steps = conditions.steps.iter().map(|condition| condition.code);
        let mut generator = Generator::with_conditions(spec, other(), other(), steps);
        generator.evaluator.share_registers(evaluator.registers());
        let invariants =
            InvariantChecker::new(spec, None, other()).with_registers(evaluator.registers());

        let graph = Graph {
            fingerprints: Vec::new(),
            initial: 0,
            parents: Vec::new(),
            first_edges: vec![0],
            targets: Vec::new(),
            states: Bits::new(conditions.states.len()),
            steps: Bits::new(conditions.steps.len()),
            errors: Map::default(),
            met: Cell::new(None),
        };

        Explorer {
            spec,
            conditions,
            generator,
            invariants,
            evaluator,
            known: Map::default(),
            queue: VecDeque::new(),
            level: 0,
            graph,
            generated: 0,
        }
    }

    /// Visits all reachable states.
    pub(super) fn build(mut self, watch: Watch<'_>) -> Result<Graph, Failure> {
        self.successors(None)
            .map_err(|error| Failure::Error(error, Vec::new(), Vec::new()))?;
        self.graph.initial = self.graph.fingerprints.len();

        let mut finished = 0;
        while let Some((number, level, state)) = self.queue.pop_front() {
            self.level = level;
            self.evaluator.registers().set_level(level as u64);
            let added = self.add_state(number, &state);
            finished += 1;

            // An evaluation also fails when a limit interrupts it, so the limit takes precedence.
            if added.is_err() || finished % STATES_PER_REPORT == 0 || self.queue.is_empty() {
                let distinct = self.graph.fingerprints.len() as u64;
                let queued = distinct - finished;
                let progress = Progress {
                    generated: self.generated,
                    distinct,
                    depth: 0,
                    queued,
                    stage: Stage::Liveness,
                };
                if let Some(limit) = watch(&progress) {
                    return Err(Failure::Limit(limit));
                }
            }

            if let Err(error) = added {
                return Err(Failure::Error(
                    error,
                    self.graph.path_to(number),
                    self.graph.fingerprints,
                ));
            }
        }

        Ok(self.graph)
    }

    /// Adds the edges of a state, and the truth values of all conditions.
    fn add_state(&mut self, number: u32, state: &State) -> Result<(), EvalError> {
        let mut steps = vec![self.stuttering_step(number, state)];
        steps.extend(self.successors(Some((number, state)))?);

        let mut satisfied = vec![false; self.conditions.steps.len()];
        for step in steps {
            let edge = self.graph.targets.len();
            for (at, error) in step.errors {
                let bit = Bit { is_step: true, at };
                self.graph.errors.insert((edge, bit), error);
            }
            for (satisfied, holds) in satisfied.iter_mut().zip(&step.row) {
                *satisfied |= holds;
            }

            self.graph.steps.push(&step.row);
            self.graph.targets.push(step.target);
        }
        self.graph.first_edges.push(self.graph.targets.len());

        self.add_state_conditions(number, state, &satisfied);
        Ok(())
    }

    /// Evaluates the conditions on a state. `satisfied` indicates which conditions on steps are
    /// true for one of its edges.
    fn add_state_conditions(&mut self, number: u32, state: &State, satisfied: &[bool]) {
        // Like TLC, evaluate conditions on a state after its successors have been added to the
        // queue. Trace specs rely on this.
        let stats = SearchStats {
            level: self.level as u64,
            generated: self.generated,
            distinct: self.graph.fingerprints.len() as u64,
            queue: self.queue.len() as u64,
            workers: 1,
            ..SearchStats::default()
        };
        self.evaluator.set_progress(stats);

        let mut row = Vec::with_capacity(self.conditions.states.len());
        for (at, condition) in self.conditions.states.iter().enumerate() {
            let this = Bit { is_step: false, at };

            // A step of a fair action proves that the action is enabled.
            let is_proved = self.conditions.proofs.iter().any(|(enabled, occurs)| {
                *enabled == this && occurs.is_step && satisfied[occurs.at]
            });
            let holds = if is_proved {
                Ok(true)
            } else {
                self.evaluator.holds(self.spec, condition.code, state)
            };
            row.push(self.graph.value(holds, number as usize, this));
        }

        self.graph.states.push(&row);
    }

    /// Returns the step from a state to itself.
    fn stuttering_step(&mut self, number: u32, state: &State) -> LabelledStep {
        let mut step = LabelledStep::to(number);

        for (at, condition) in self.conditions.steps.iter().enumerate() {
            // A stuttering step is never a step of a fair action.
            let is_fair = self
                .conditions
                .proofs
                .iter()
                .any(|(_, bit)| *bit == Bit { is_step: true, at });
            let holds = if is_fair {
                Ok(false)
            } else {
                self.evaluator
                    .eval_step(self.spec, condition.code, state, state)
            };
            step.add(holds);
        }

        step
    }

    /// Finds the successors of a state, or the initial states, and adds the new ones to the queue.
    /// Returns one step for each successor other than the state itself, and no step for an initial
    /// state.
    fn successors(
        &mut self,
        origin: Option<(u32, &State)>,
    ) -> Result<Vec<LabelledStep>, EvalError> {
        let before = origin.map(|(_, state)| state);
        let from = origin.map(|(number, _)| number);
        let mut found = Vec::new();
        let mut seen = Set::default();
        let mut error = None;

        let mut visit = |_: &str, mut state: Successor<'_>| {
            self.generated += 1;

            // Constraints see the new state's level, whereas actions see the previous state's.
            self.invariants.set_level(self.level + 1);
            let fingerprint = fingerprint(&mut self.invariants, &mut state);
            self.invariants.set_level(self.level);
            let fingerprint = match fingerprint {
                Ok(Some(fingerprint)) => fingerprint,
                Ok(None) => return true,
                Err(failed) => {
                    error = Some(failed);
                    return false;
                }
            };

            let new = u32::try_from(self.known.len()).expect("there are fewer than 2^32 states");
            let number = *self.known.entry(fingerprint).or_insert(new);
            if number == new {
                self.graph.fingerprints.push(fingerprint);
                // An initial state is its own parent.
                self.graph.parents.push(from.unwrap_or(number));
                self.queue
                    .push_back((number, self.level + 1, state.to_state()));
            }

            // The caller adds the step from the state to itself.
            if seen.insert(number) && from.is_some_and(|from| from != number) {
                let mut step = LabelledStep::to(number);
                self.invariants.set_level(self.level + 1);
                for condition in &self.conditions.steps {
                    step.add(self.invariants.holds_for_step(condition.code, &mut state));
                }
                self.invariants.set_level(self.level);
                found.push(step);
            }
            true
        };

        self.generator.visit(self.spec, before, &mut visit)?;
        match error {
            Some(error) => Err(error),
            None => Ok(found),
        }
    }
}

/// Returns the fingerprint of a state, or `None` if a constraint excludes the state.
fn fingerprint(
    invariants: &mut InvariantChecker<'_>,
    state: &mut Successor<'_>,
) -> Result<Option<u64>, EvalError> {
    if !invariants.satisfies_constraints(state)? {
        return Ok(None);
    }
    invariants.fingerprint(state).map(Some)
}
