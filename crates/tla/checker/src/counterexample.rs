//! The events that stop a search, and the counterexamples that explain them.
//!
//! The search discards explored states, recording only each state's parent and its index among the
//! parent's successors. A counterexample is reconstructed by replaying these steps.

use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_spec::Spec;
use modelfuzz_tla::{EvalError, Evaluator, Registers, State};

use super::invariants::InvariantChecker;
use super::search::{Level, Outcome, Search, SearchLog};
use super::seen::{FIRST_PARENT, Key};
use super::successors::{Successor, visit_successors};
use super::symmetry::Symmetry;
use super::{CheckResult, Collision, Limit, Verdict};

/// An event that stops a search.
#[derive(Clone, Copy, Debug)]
pub(super) struct StopEvent {
    /// The rank of the state whose successors were being generated.
    pub rank: u64,
    /// The number of successors that were generated before.
    pub successor: u64,
    /// The new state that the event is about, as its fingerprint and key. If another worker finds
    /// this state earlier in search order, the event is discarded.
    pub new_state: Option<(u64, Key)>,
    pub reason: StopReason,
}

/// The reason why a search stops. Conditions are given by their index in the spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StopReason {
    /// A successor violates this invariant.
    Invariant(usize),
    /// A successor violates `P` of a property `[]P`.
    AlwaysProperty(usize),
    /// An initial state violates the state predicate of a property.
    InitialProperty(usize),
    /// A step violates `A` of a property `[][A]_v`.
    StepProperty(usize),
    /// A condition cannot be evaluated for a successor.
    ConditionError,
    /// The successors cannot be evaluated.
    SuccessorError,
    /// The state has no successor.
    Deadlock,
    /// There are too many distinct states, or too many successors.
    Limit(Limit),
}

impl StopReason {
    /// Whether the spec violates a condition, in which case the search can continue.
    pub(super) fn is_violation(self) -> bool {
        !matches!(
            self,
            StopReason::ConditionError | StopReason::SuccessorError | StopReason::Limit(_)
        )
    }
}

impl StopEvent {
    /// Returns whether the event is about a successor rather than the state itself.
    fn is_about_successor(&self) -> bool {
        let about_state = matches!(
            self.reason,
            StopReason::SuccessorError
                | StopReason::Deadlock
                | StopReason::Limit(Limit::Successors)
        );
        !about_state
    }

    /// Returns the number of successors that were generated up to the event.
    pub(super) fn generated(&self) -> u64 {
        self.successor + u64::from(self.is_about_successor())
    }

    /// Returns the position of the event in the order of [`Key::position`].
    pub(super) fn position(&self, level: &Level) -> u64 {
        let key = match level.parent(self.rank) {
            None => Key::initial(self.successor, 0),
            Some(parent) => Key::successor(parent, self.successor, 0),
        };
        // A successor without a key comes after all others.
        key.map_or(u64::MAX, Key::position)
    }

    /// Returns a value that sorts events in the order in which a single worker would find them.
    pub(super) fn order(&self) -> (u64, u64) {
        (self.rank, self.successor)
    }
}

/// Returns the result of a finished search, and an evaluator for conditions on the result. The
/// registers are those of the first worker.
pub(super) fn check_result(
    spec: &Spec,
    symmetry: Option<&Symmetry>,
    search: Search<'_>,
    registers: Registers,
) -> (CheckResult, Evaluator) {
    let limits = search.limits.evaluation;
    let (log, actions, seen) = search.into_log();
    let coverage = actions.coverage(&log.counts);

    let mut evaluator = Evaluator::with_limits(spec, limits);
    let names = spec.possible().iter().map(|possible| possible.name.clone());
    registers.set_possible(names.zip(log.possible.clone()));
    evaluator.share_registers(registers);
    evaluator.set_progress(log.stats());

    let invariants = InvariantChecker::new(spec, symmetry, Evaluator::with_limits(spec, limits));
    let invariants = invariants.with_registers(evaluator.registers());
    let mut replay = Replay {
        spec,
        evaluator,
        invariants,
        levels: &log.levels,
    };

    let mut actual = None;
    let (mut verdict, mut actions) = match &log.outcome {
        Some(Outcome::Complete) => {
            actual = seen.closest().map(|gap| 1.0 / gap as f64);
            (check_possible(spec, &log), Vec::new())
        }
        Some(Outcome::Limit(limit)) => (Verdict::LimitReached(*limit), Vec::new()),
        Some(Outcome::Event(event)) => replay.verdict(event),
        // A worker thread could not be spawned.
        None => (Verdict::LimitReached(Limit::InternalError), Vec::new()),
    };

    // If the search continued after violations, the first one is the verdict.
    let mut others: Vec<_> = log
        .violations
        .iter()
        .map(|(depth, event)| replay.violation(*depth, event))
        .collect();
    let is_violation = matches!(log.outcome, Some(Outcome::Event(_)));
    if !is_violation && !others.is_empty() {
        (verdict, actions) = others.remove(0);
    }

    // A collision makes a new state look like a duplicate. Each pair of a distinct state and a
    // duplicate collides with a probability of 2^-64.
    let duplicates = log.generated.saturating_sub(log.distinct) as f64;
    let result = CheckResult {
        generated: log.generated,
        distinct: log.distinct,
        depth: log.depth,
        left_on_queue: log.left_on_queue,
        verdict,
        actions,
        others,
        behaviours: None,
        coverage,
        collision: Collision {
            calculated: log.distinct as f64 * duplicates / 2.0_f64.powi(64),
            actual,
        },
    };
    (result, replay.evaluator)
}

/// Checks that a complete search has satisfied each `_POSSIBLE` condition.
fn check_possible(spec: &Spec, log: &SearchLog) -> Verdict {
    for (possible, count) in spec.possible().iter().zip(&log.possible) {
        if *count == 0 {
            return Verdict::Impossible {
                name: possible.name.clone(),
            };
        }
    }

    Verdict::Ok
}

pub(super) fn check_postconditions(spec: &Spec, evaluator: &mut Evaluator) -> Verdict {
    let no_state = State::new(Vec::new());
    for (name, condition) in spec.postconditions() {
        match evaluator.holds(spec, *condition, &no_state) {
            Ok(true) => {}
            Ok(false) => return Verdict::Postcondition { name: name.clone() },
            Err(error) => {
                return Verdict::Error {
                    error,
                    path: Vec::new(),
                };
            }
        }
    }

    Verdict::Ok
}

/// Returns the verdict for a reason. If the reason is an error, the caller has failed to reproduce
/// it, and the verdict says so.
pub(super) fn violation(spec: &Spec, reason: StopReason, path: Vec<State>) -> Verdict {
    let properties = spec.properties();
    let (conditions, index) = match reason {
        StopReason::Invariant(index) => (spec.invariants(), index),
        StopReason::AlwaysProperty(index) => (&properties.always[..], index),
        StopReason::InitialProperty(index) => (&properties.initially[..], index),
        StopReason::StepProperty(index) => (&properties.steps[..], index),
        StopReason::Deadlock => return Verdict::Deadlock { path },
        StopReason::Limit(limit) => return Verdict::LimitReached(limit),
        StopReason::ConditionError | StopReason::SuccessorError => {
            let message = "the evaluation of this state failed, but succeeded when it was \
                           repeated: the spec depends on more than the state";
            let error = EvalError {
                message: message.to_owned(),
                span: Default::default(),
                chain: Vec::new(),
            };
            return Verdict::Error { error, path };
        }
    };

    let name = Rc::clone(&conditions[index].0);
    match reason {
        StopReason::Invariant(_) => Verdict::Invariant { name, path },
        _ => Verdict::Property { name, path },
    }
}

/// A path from an initial state, with the action that led to each state.
#[derive(Default)]
struct Trace {
    states: Vec<State>,
    actions: Vec<String>,
}

impl Trace {
    fn push(&mut self, (action, state): (String, State)) {
        self.actions.push(action);
        self.states.push(state);
    }
}

/// Replays part of a search.
struct Replay<'s> {
    spec: &'s Spec,
    evaluator: Evaluator,
    invariants: InvariantChecker<'s>,
    /// The state keys for each level.
    levels: &'s [Arc<Vec<Key>>],
}

impl Replay<'_> {
    /// Returns the verdict for an event, and the actions on its path.
    fn verdict(&mut self, event: &StopEvent) -> (Verdict, Vec<String>) {
        let mut trace = self.trace_to(event);
        let last = trace.states.last().cloned();
        let level = trace.states.len();
        self.evaluator.registers().set_level(level as u64);

        // An error cannot be passed between threads, so the failed evaluation is repeated here.
        let mut error = None;
        if event.reason == StopReason::SuccessorError {
            error = self.successor_error(last.as_ref(), event.successor);
        } else if event.is_about_successor()
            && let Some((action, state)) = self.successor(last.as_ref(), event.successor)
        {
            if event.reason == StopReason::ConditionError {
                self.invariants.set_level(level + 1);
                error = self.condition_error(last.as_ref(), &state);
            }
            trace.push((action, state));
        }

        let Trace {
            states: path,
            actions,
        } = trace;
        let verdict = match error {
            Some(error) => Verdict::Error { error, path },
            None => violation(self.spec, event.reason, path),
        };
        (verdict, actions)
    }

    /// Returns the verdict for an event that did not stop the search. It occurred when the search
    /// had this depth.
    fn violation(&mut self, depth: usize, event: &StopEvent) -> (Verdict, Vec<String>) {
        let all = self.levels;
        self.levels = &all[..depth];
        let found = self.verdict(event);
        self.levels = all;
        found
    }

    /// Returns the path to the state whose successors were being generated when the event occurred.
    fn trace_to(&mut self, event: &StopEvent) -> Trace {
        // Walk back from the last state, collecting each state's index among its parent's
        // successors.
        let mut indices = Vec::new();
        let mut rank = event.rank;
        let first_states = first_states(self.levels);
        for (at, keys) in self.levels.iter().enumerate().rev() {
            let key = keys[rank as usize];
            indices.push(key.index());
            if let Some(parent) = key.parent() {
                // State numbers are global, whereas ranks are relative to a level.
                rank = parent - first_states[at - 1];
            }
        }

        let mut trace = Trace::default();
        for index in indices.into_iter().rev() {
            let level = trace.states.len();
            self.evaluator.registers().set_level(level as u64);
            let Some(step) = self.successor(trace.states.last(), index) else {
                // A spec that reads `TLCGet` can produce different successors than it did during
                // the search.
                break;
            };
            trace.push(step);
        }
        trace
    }

    /// Returns one successor or initial state, with its action name.
    fn successor(&mut self, state: Option<&State>, index: u64) -> Option<(String, State)> {
        let mut found = None;
        let mut at = 0;

        // An error leaves the successor missing, which truncates the path but does not affect the
        // verdict.
        let _ = visit_successors(
            &mut self.evaluator,
            self.spec,
            state,
            &mut |action, state| {
                if at == index {
                    found = Some((action.to_owned(), state));
                }
                at += 1;
                at <= index
            },
        );
        found
    }

    /// Returns the error that occurs after this number of successors.
    fn successor_error(&mut self, state: Option<&State>, successors: u64) -> Option<EvalError> {
        // The error occurs while the evaluator looks for one more successor.
        let mut left = successors.saturating_add(1);
        let result = visit_successors(&mut self.evaluator, self.spec, state, &mut |_, _| {
            left = left.saturating_sub(1);
            left > 0
        });
        result.err()
    }

    /// Returns the error of the first condition that cannot be evaluated for a state, or for the
    /// step to this state.
    fn condition_error(&mut self, before: Option<&State>, state: &State) -> Option<EvalError> {
        let invariants = &mut self.invariants;
        let successor = &mut Successor::Complete {
            before,
            state: state.clone(),
        };

        // Evaluate in the same order as the search, to hit the same error first.
        let error = invariants.satisfies_constraints(successor).err();
        let error = error.or_else(|| invariants.fingerprint(successor).err());
        let error = error.or_else(|| invariants.check_state(successor).err());
        error.or_else(|| invariants.check_step(successor).err())
    }
}

/// Returns the first state number in each level.
fn first_states(levels: &[Arc<Vec<Key>>]) -> Vec<u64> {
    let mut firsts = Vec::new();
    let mut next = FIRST_PARENT;
    for keys in levels {
        firsts.push(next);
        next += keys.len() as u64;
    }
    firsts
}
