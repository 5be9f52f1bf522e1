//! Searches for an order of steps that a model allows.
//!
//! This is Wing and Gong's depth-first search (1993) with Lowe's cache (2017). Calls with unknown
//! outcomes make it expensive, because any subset of them may take effect in any order. The search
//! therefore adds these rules:
//!
//! - It tries optional steps last, and tries only the first of several equal optional steps.
//! - It skips a state that it has reached before with a subset of the optional steps.
//! - It starts with a low bound on consecutive optional steps and raises it gradually, alternating
//!   with an unbounded walk.
//! - It takes a possible read at once, without trying other steps first.
//! - It tries no alternatives after a state that contradicts the result of a remaining step.

mod cache;
mod plan;
mod walk;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

pub(crate) use plan::{Plan, TimedStep};
use walk::Walk;

/// The default work limit per history. One unit is roughly one attempted step.
pub const DEFAULT_LIMIT: u64 = 100_000_000;

/// The memory that searches may use with the default limit or a lower limit, in bytes.
const MAX_BYTES: u64 = 256 << 20;

/// The work per turn before switching walks. Tests use a low value to exercise switching on small
/// histories.
const TURN: u64 = if cfg!(test) { 10 } else { 10_000 };

/// The total work done by a checker's searches. Clones share the count, so another thread can
/// display progress.
#[derive(Clone, Debug, Default)]
pub struct WorkCounter(Arc<AtomicU64>);

impl WorkCounter {
    /// Returns the work so far.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    pub(super) fn add(&self, work: u64) {
        self.0.fetch_add(work, Ordering::Relaxed);
    }
}

/// Identifies a model state.
pub(crate) type State = u32;

/// Identifies an operation with its arguments and result.
pub(crate) type Request = u32;

/// The sequential behaviour of a system.
pub(crate) trait Model {
    /// Returns the initial states. There is at least one.
    fn initial(&self) -> &[State];

    /// Appends the states after a request to `out`. Returns `None` if the evaluation fails.
    fn successors(&mut self, state: State, request: Request, out: &mut Vec<State>) -> Option<()>;

    /// Estimates the model's memory, in bytes.
    fn bytes(&self) -> usize {
        0
    }
}

/// Steps in an order that the model allows.
#[derive(Debug, Default)]
pub(crate) struct Order {
    pub initial: State,
    /// The indices of the steps, each with the state after the step.
    pub steps: Vec<(usize, State)>,
    /// The required steps that timing allows next, sorted by return time.
    pub ready: Vec<usize>,
}

impl Order {
    /// Returns the state after the last step.
    pub fn last_state(&self) -> State {
        self.steps.last().map_or(self.initial, |(_, state)| *state)
    }
}

/// A request of a step that the model cannot evaluate in a state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unevaluable {
    pub step: usize,
    pub request: Request,
    pub state: State,
}

/// The result of a search.
#[derive(Debug)]
pub(crate) enum Decision {
    /// An order that includes every required step.
    Accepted(Order),
    /// No order includes every required step. This one includes the most.
    Rejected(Order),
    /// The search found no order, but could not evaluate all steps.
    Error(Unevaluable),
    /// The search reached its limit.
    Unknown,
}

/// Searches for a valid order of each plan. Returns the index and decision of the first plan to
/// fail, or else of the last one accepted. At least one plan is required.
///
/// The plans take turns, so that a hard plan does not hide the failure of an easy plan.
pub(crate) fn decide(
    model: &mut dyn Model,
    plans: &[Plan],
    limit: u64,
    counter: &WorkCounter,
) -> (usize, Decision) {
    let max_bytes = MAX_BYTES.saturating_mul(limit.div_ceil(DEFAULT_LIMIT).max(1));
    let mut waiting: VecDeque<(usize, Option<Search>)> =
        (0..plans.len()).map(|index| (index, None)).collect();
    let (mut work, mut bytes) = (0, 0);

    loop {
        let (index, search) = waiting.pop_front().expect("a plan is undecided");
        if work >= limit || (bytes + model.bytes()) as u64 > max_bytes {
            return (index, Decision::Unknown);
        }

        let plan = &plans[index];
        bytes -= search.as_ref().map_or(0, Search::bytes);
        let mut search = search.unwrap_or_else(|| Search::new(plan));
        let (decision, used) = search.take_turn(plan, model, TURN.min(limit - work));
        work += used;
        counter.add(used);

        match decision {
            Some(Decision::Accepted(_)) if !waiting.is_empty() => {}
            Some(decision) => return (index, decision),
            None => {
                bytes += search.bytes();
                waiting.push_back((index, Some(search)));
            }
        }
    }
}

/// The walks for one plan.
#[derive(Debug)]
struct Search {
    bounded: Walk,
    /// The walk without a bound. It starts when the bound has an effect and the search is long.
    unbounded: Option<Walk>,
    /// The work of all bounded walks.
    bounded_work: u64,
}

impl Search {
    fn new(plan: &Plan) -> Search {
        Search {
            bounded: Walk::new(plan, Some(1)),
            unbounded: None,
            bounded_work: 0,
        }
    }

    fn bytes(&self) -> usize {
        self.bounded.bytes() + self.unbounded.as_ref().map_or(0, Walk::bytes)
    }

    /// Continues the walk that has had less work. Returns its decision, and the work of this turn.
    fn take_turn(
        &mut self,
        plan: &Plan,
        model: &mut dyn Model,
        work: u64,
    ) -> (Option<Decision>, u64) {
        if let Some(walk) = &mut self.unbounded
            && walk.work < self.bounded_work
        {
            let before = walk.work;
            return (walk.run(plan, model, work), walk.work - before);
        }

        let before = self.bounded.work;
        let mut decision = self.bounded.run(plan, model, work);
        let used = self.bounded.work - before;
        self.bounded_work += used;

        if self.bounded.is_cut && self.bounded_work >= TURN && self.unbounded.is_none() {
            self.unbounded = Some(Walk::new(plan, None));
        }

        // A failure proves nothing if the bound has prevented a step.
        if self.bounded.is_cut
            && matches!(decision, Some(Decision::Rejected(_) | Decision::Error(_)))
        {
            let bound = self.bounded.bound.map(|bound| bound + bound.div_ceil(3));
            self.bounded = Walk::new(plan, bound);
            decision = None;
        }
        (decision, used)
    }
}
