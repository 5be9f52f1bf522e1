//! The checks for each generated successor.

use std::rc::Rc;
use std::sync::atomic::Ordering;

use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{Changes, FastEvaluator, PackedState, StateRef, fingerprint_of_values};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, Evaluator, ExprId, State};

use super::Limit;
use super::counterexample::{StopEvent, StopReason};
use super::coverage::{ActionCounts, ActionNumbers, INIT};
use super::invariants::{InvariantChecker, fast_conditions};
use super::search::{Level, Search};
use super::seen::{CheckedStates, Insertion, Key};

/// The number of successors between a worker's progress reports.
const SUCCESSORS_PER_REPORT: u64 = 1024;

/// The number of finished states between a worker's progress reports.
const STATES_PER_REPORT: u64 = 8;

/// Calls `visit` with the successors of a state and their actions, or with the initial states if
/// there is no state. Stops when `visit` returns false.
pub(super) fn visit_successors(
    evaluator: &mut Evaluator,
    spec: &Spec,
    state: Option<&State>,
    visit: &mut dyn FnMut(&str, State) -> bool,
) -> Result<(), EvalError> {
    match state {
        Some(state) => evaluator.visit_successors(spec, state, visit),
        None => evaluator.visit_initial_states(spec, &mut |state| visit(INIT, state)),
    }
}

/// A successor or an initial state. Most successors are known, so their values are only read if
/// they are needed.
pub(super) enum Successor<'f> {
    /// A state in the fast evaluator's memory, its predecessor (`None` for an initial state), and
    /// the changes made by the step.
    Fast {
        evaluator: &'f mut FastEvaluator,
        before: Option<StateRef>,
        state: StateRef,
        changes: Changes,
    },
    Complete {
        before: Option<&'f State>,
        state: State,
    },
}

/// A state queued for the next level.
pub(super) enum StoredState {
    /// A state that the worker's fast evaluator can load.
    Packed(PackedState),
    Complete(State),
}

impl Successor<'_> {
    /// Returns the hash of all values.
    #[inline]
    pub(super) fn fingerprint(&self) -> u64 {
        match self {
            Successor::Fast { changes, .. } => changes.fingerprint,
            Successor::Complete { state, .. } => {
                fingerprint_of_values(state.values().iter().map(Value::fingerprint))
            }
        }
    }

    /// Returns whether a variable may have a different value than in the previous state.
    #[inline]
    pub(super) fn has_changed(&self, variable: usize) -> bool {
        let (before, state) = match self {
            Successor::Fast { changes, .. } => return changes.contains(variable),
            Successor::Complete { before, state } => (before, state),
        };

        let fingerprint = |state: &State| state.values()[variable].fingerprint();
        before.is_none_or(|before| fingerprint(before) != fingerprint(state))
    }

    pub(super) fn is_initial(&self) -> bool {
        matches!(
            self,
            Successor::Fast { before: None, .. } | Successor::Complete { before: None, .. }
        )
    }

    pub(super) fn to_state(&self) -> State {
        match self {
            Successor::Fast {
                evaluator, state, ..
            } => evaluator.export(*state),
            Successor::Complete { state, .. } => state.clone(),
        }
    }

    fn into_stored(self) -> StoredState {
        match self {
            Successor::Fast {
                evaluator, state, ..
            } => match evaluator.pack(state) {
                Some(packed) => StoredState::Packed(packed),
                None => StoredState::Complete(evaluator.export(state)),
            },
            Successor::Complete { state, .. } => StoredState::Complete(state),
        }
    }
}

/// How far the fast evaluator's failures may outnumber its successes. After that, only the complete
/// evaluator generates successors.
const MAX_FAILURES: u64 = 10;

/// Generates successors.
pub(super) struct Generator {
    pub evaluator: Evaluator,
    fast: FastEvaluator,
    /// The successors of the current state, and the names of their actions.
    found: Vec<(Rc<str>, StateRef)>,
    changes: Vec<Changes>,
    failures: u64,
}

impl Generator {
    /// Creates a generator. The second evaluator is for conditions.
    pub(super) fn new(spec: &Spec, evaluator: Evaluator, conditions: Evaluator) -> Generator {
        Generator::with_conditions(spec, evaluator, conditions, std::iter::empty())
    }

    /// Creates a generator that evaluates further conditions quickly.
    pub(super) fn with_conditions(
        spec: &Spec,
        evaluator: Evaluator,
        conditions: Evaluator,
        further: impl Iterator<Item = ExprId>,
    ) -> Generator {
        let mut fast = FastEvaluator::with_complete(spec, conditions);
        spec.prepare(
            &mut fast,
            spec.next(),
            fast_conditions(spec).chain(further.filter(|id| spec.is_repeatable(*id))),
        );

        Generator {
            evaluator,
            fast,
            found: Vec::new(),
            changes: Vec::new(),
            failures: 0,
        }
    }

    /// Returns a state that owns its values.
    pub(super) fn read_state(&mut self, state: &StoredState) -> State {
        match state {
            StoredState::Packed(packed) => {
                let state = self.fast.load(packed);
                self.fast.export(state)
            }
            StoredState::Complete(state) => state.clone(),
        }
    }

    /// Generates the successors of a state, or the initial states, and passes them to `handler`.
    pub(super) fn generate(
        &mut self,
        spec: &Spec,
        origin: &Origin<'_>,
        state: Option<&StoredState>,
        handler: &mut SuccessorHandler<'_>,
    ) -> Result<(), EvalError> {
        let Some(state) = state else {
            return self.generate_initial(spec, origin, handler);
        };

        if self.failures < MAX_FAILURES {
            let before = match state {
                StoredState::Packed(packed) => self.fast.load(packed),
                StoredState::Complete(state) => {
                    self.fast.reset();
                    self.fast.import(state)
                }
            };
            if self.find(spec, before) {
                handler
                    .checked
                    .prefetch(self.changes.iter().map(|changes| changes.fingerprint));
                self.each_found(before, &mut |name, successor| {
                    handler.handle(origin, name, successor)
                });
                return Ok(());
            }
        }

        let before = self.read_state(state);
        self.evaluator
            .visit_successors(spec, &before, &mut |name, state| {
                let before = Some(&before);
                handler.handle(origin, name, Successor::Complete { before, state })
            })
    }

    /// Passes the initial states to `handler`. The fast evaluator does not find them, but it checks
    /// the conditions.
    fn generate_initial(
        &mut self,
        spec: &Spec,
        origin: &Origin<'_>,
        handler: &mut SuccessorHandler<'_>,
    ) -> Result<(), EvalError> {
        let Generator {
            evaluator, fast, ..
        } = self;
        evaluator.visit_initial_states(spec, &mut |initial| {
            fast.reset();
            let state = fast.import(&initial);
            let changes = fast.all_changes(state);

            let known = handler.new_states.len();
            let successor = Successor::Fast {
                evaluator: fast,
                before: None,
                state,
                changes,
            };
            let wants_more = handler.handle(origin, INIT, successor);

            if let Some(new) = handler.new_states.get_mut(known) {
                // There can be many initial states, and their values share memory.
                new.state = StoredState::Complete(initial);
            }
            wants_more
        })
    }

    /// Calls `visit` with the successors of a state, or with the initial states, until `visit`
    /// returns false.
    pub(super) fn visit(
        &mut self,
        spec: &Spec,
        before: Option<&State>,
        visit: &mut dyn FnMut(&str, Successor<'_>) -> bool,
    ) -> Result<(), EvalError> {
        if let Some(state) = before
            && self.failures < MAX_FAILURES
        {
            self.fast.reset();
            let before = self.fast.import(state);
            if self.find(spec, before) {
                self.each_found(before, visit);
                return Ok(());
            }
        }

        let mut visit = |name: &str, state| visit(name, Successor::Complete { before, state });
        visit_successors(&mut self.evaluator, spec, before, &mut visit)
    }

    /// Finds the successors of a state with the fast evaluator. Returns false if only the complete
    /// evaluator can.
    fn find(&mut self, spec: &Spec, before: StateRef) -> bool {
        self.found.clear();
        if !self.fast.successors(spec, before, &mut self.found) {
            self.failures += 1;
            return false;
        }

        // Each success cancels one failure, so rare failures do not disable the fast evaluator.
        self.failures = self.failures.saturating_sub(1);

        let fingerprint = self.fast.fingerprint_of_values(before);
        self.changes.clear();
        for (_, state) in &self.found {
            self.changes
                .push(self.fast.changes(before, fingerprint, *state));
        }
        true
    }

    /// Calls `visit` with the successors that [`Generator::find`] has found, until `visit` returns
    /// false.
    fn each_found(&mut self, before: StateRef, visit: &mut dyn FnMut(&str, Successor<'_>) -> bool) {
        for ((name, state), changes) in self.found.iter().zip(&self.changes) {
            let successor = Successor::Fast {
                evaluator: &mut self.fast,
                before: Some(before),
                state: *state,
                changes: *changes,
            };
            if !visit(name, successor) {
                break;
            }
        }
    }
}

/// A state that a worker has found on the current level.
pub(super) struct NewState {
    pub fingerprint: u64,
    pub key: Key,
    pub state: StoredState,
}

/// The state whose successors are being generated.
pub(super) struct Origin<'o> {
    pub level: &'o Level,
    pub rank: u64,
}

/// Checks the successors that a worker generates, and collects the new ones.
pub(super) struct SuccessorHandler<'s> {
    search: &'s Search<'s>,
    invariants: InvariantChecker<'s>,
    actions: ActionNumbers<'s>,
    checked: CheckedStates,
    /// Whether a state that was checked once need not be checked again.
    caches_results: bool,
    /// The new states of this level. Other workers may have found some of them at an earlier
    /// position.
    pub new_states: Vec<NewState>,
    pub events: Vec<StopEvent>,
    /// The violations that do not stop the search.
    pub violations: Vec<StopEvent>,
    pub counts: ActionCounts,
    /// The current state's successor count so far.
    generated: u64,
    /// How many of the current state's successors are new.
    distinct: u64,
    unreported_successors: u64,
    unreported_states: u64,
}

impl<'s> SuccessorHandler<'s> {
    pub(super) fn new(
        search: &'s Search<'s>,
        mut invariants: InvariantChecker<'s>,
    ) -> SuccessorHandler<'s> {
        invariants.follows_violations = search.limits.all_violations;
        SuccessorHandler {
            search,
            caches_results: invariants.can_cache_results(),
            invariants,
            actions: ActionNumbers::new(&search.actions),
            checked: CheckedStates::new(),
            new_states: Vec::new(),
            events: Vec::new(),
            violations: Vec::new(),
            counts: ActionCounts::default(),
            generated: 0,
            distinct: 0,
            unreported_successors: 0,
            unreported_states: 0,
        }
    }

    /// Prepares for the successors of another state.
    pub(super) fn start_state(&mut self) {
        self.generated = 0;
        self.distinct = 0;
    }

    /// Returns the lines that conditions have printed.
    pub(super) fn take_output(&mut self) -> Vec<String> {
        self.invariants.take_output()
    }

    /// Returns how often each `_POSSIBLE` condition was true since the last call.
    pub(super) fn take_possible(&mut self) -> Vec<u64> {
        self.invariants.take_possible()
    }

    /// Handles one successor. Returns false if the other successors are not needed.
    pub(super) fn handle(
        &mut self,
        origin: &Origin<'_>,
        action: &str,
        state: Successor<'_>,
    ) -> bool {
        let action = self.actions.number(action);
        self.counts.count_generated(action);

        let key = match origin.level.parent(origin.rank) {
            None => Key::initial(self.generated, action),
            Some(parent) => Key::successor(parent, self.generated, action),
        };
        let Some(key) = key else {
            self.add_event(origin, None, StopReason::Limit(Limit::Successors));
            return false;
        };

        // For the conditions, `TLCGet("level")` is the level of the new state.
        self.invariants.set_level(origin.level.depth + 1);
        let wants_more = self.check(origin, key, state);
        self.invariants.set_level(origin.level.depth);

        self.generated += 1;
        if self.generated.is_multiple_of(SUCCESSORS_PER_REPORT) {
            self.search.report_progress(SUCCESSORS_PER_REPORT, 0);
        }
        wants_more && !self.search.is_halted()
    }

    /// Checks a successor, and keeps it if it is new. Returns false if the other successors are not
    /// needed.
    fn check(&mut self, origin: &Origin<'_>, key: Key, mut state: Successor<'_>) -> bool {
        let values = state.fingerprint();
        if self.caches_results && self.checked.contains(values, key) {
            // The state is known, but the step to it is new.
            self.check_step(origin, &mut state);
            return true;
        }

        let Ok(inserted) = self.insert(origin, key, &mut state) else {
            self.add_event(origin, None, StopReason::ConditionError);
            return true;
        };
        let Some((insertion, fingerprint)) = inserted else {
            // As in TLC, a state that a constraint excludes must still satisfy the invariants.
            self.check_state(origin, None, &mut state);
            self.check_step(origin, &mut state);
            return true;
        };

        self.checked.insert(values, key);
        if insertion == Insertion::Known {
            self.check_step(origin, &mut state);
            return true;
        }

        self.check_state(origin, Some((fingerprint, key)), &mut state);
        self.check_step(origin, &mut state);

        self.new_states.push(NewState {
            fingerprint,
            key,
            state: state.into_stored(),
        });
        // A state with `Insertion::Earlier` was counted when it was first inserted.
        insertion != Insertion::New || self.is_within_limit()
    }

    /// Checks the conditions on a state. `new_state` is `None` if a constraint excludes the state.
    fn check_state(
        &mut self,
        origin: &Origin<'_>,
        new_state: Option<(u64, Key)>,
        state: &mut Successor<'_>,
    ) {
        match self.invariants.check_state(state) {
            // Initial states are not cached, because more conditions apply to them.
            Ok(None) if new_state.is_none() && !state.is_initial() => {
                self.checked.insert_excluded(state.fingerprint())
            }
            Ok(None) => {}
            Ok(Some(violation)) => self.add_event(origin, new_state, violation),
            // The error is reproduced for the counterexample, on the caller's thread.
            Err(_) => self.add_event(origin, new_state, StopReason::ConditionError),
        }
    }

    /// Checks the conditions on a step.
    fn check_step(&mut self, origin: &Origin<'_>, state: &mut Successor<'_>) {
        match self.invariants.check_step(state) {
            Ok(None) => {}
            Ok(Some(violation)) => self.add_event(origin, None, violation),
            Err(_) => self.add_event(origin, None, StopReason::ConditionError),
        }
    }

    /// Inserts a state into the set of seen states, and returns its fingerprint. Returns `None` if
    /// a constraint excludes the state.
    fn insert(
        &mut self,
        origin: &Origin<'_>,
        key: Key,
        state: &mut Successor<'_>,
    ) -> Result<Option<(Insertion, u64)>, EvalError> {
        if !self.invariants.satisfies_constraints(state)? {
            return Ok(None);
        }

        let fingerprint = self.invariants.fingerprint(state)?;
        let insertion = self
            .search
            .seen
            .insert(fingerprint, key, origin.level.lowest_key());
        Ok(Some((insertion, fingerprint)))
    }

    /// Counts a new state. Returns false if the successors of the current state alone exceed the
    /// limit.
    fn is_within_limit(&mut self) -> bool {
        self.distinct += 1;
        !self.search.count_new_state() || self.distinct <= self.search.limits.states as u64
    }

    /// Records an event at the current successor. If the event stops the search, all workers
    /// postpone the states of higher rank.
    fn add_event(
        &mut self,
        origin: &Origin<'_>,
        new_state: Option<(u64, Key)>,
        reason: StopReason,
    ) {
        let is_error = matches!(
            reason,
            StopReason::ConditionError | StopReason::SuccessorError
        );
        // An interrupted evaluation does not indicate an error in the spec.
        if is_error && self.is_interrupted() {
            return;
        }

        let event = StopEvent {
            rank: origin.rank,
            successor: self.generated,
            new_state,
            reason,
        };

        if self.search.limits.all_violations && reason.is_violation() {
            // The first event for each condition is enough.
            let is_earlier =
                |known: &StopEvent| known.reason == reason && known.order() < event.order();
            if !self.violations.iter().any(is_earlier) {
                self.violations.push(event);
            }
            return;
        }

        self.search
            .last_rank
            .fetch_min(origin.rank, Ordering::Relaxed);

        // Only the first event of a state matters, but an event about a new state is dropped if
        // another worker finds that state earlier.
        let is_final = |last: &StopEvent| last.rank == event.rank && last.new_state.is_none();
        if !self.events.last().is_some_and(is_final) {
            self.events.push(event);
        }
    }

    /// Whether an evaluation may have failed because it was interrupted.
    fn is_interrupted(&self) -> bool {
        // The empty report asks the watch callback whether a limit was reached.
        self.search.report_progress(0, 0);
        self.search.is_halted()
    }

    /// Reports the successors and states since the last report.
    pub(super) fn report_progress(&mut self) {
        let successors = std::mem::take(&mut self.unreported_successors);
        let states = std::mem::take(&mut self.unreported_states);
        self.search.report_progress(successors, states);
    }

    /// Finishes the current state. `has_failed` indicates whether its successors could not be
    /// evaluated.
    pub(super) fn finish_state(&mut self, origin: &Origin<'_>, has_failed: bool) {
        origin.level.set_successors(origin.rank, self.generated);

        // Level 0 has no real state, so a spec without initial states has no deadlock.
        let is_deadlock =
            self.generated == 0 && origin.level.depth > 0 && self.search.limits.deadlock;
        if has_failed {
            self.add_event(origin, None, StopReason::SuccessorError);
        } else if is_deadlock {
            self.add_event(origin, None, StopReason::Deadlock);
        }

        // `handle` has already reported each full group of successors.
        self.unreported_successors += self.generated % SUCCESSORS_PER_REPORT;
        self.unreported_states += u64::from(origin.level.depth > 0);
        if self.unreported_successors >= SUCCESSORS_PER_REPORT
            || self.unreported_states >= STATES_PER_REPORT
        {
            self.report_progress();
        }
    }
}
