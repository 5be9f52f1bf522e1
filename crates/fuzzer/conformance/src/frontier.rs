//! The frontier: all model states that match the events so far.
//!
//! Some steps of a system have no event. If the root module defines an action [`INTERNAL_ACTION`]
//! without parameters, the model may take this action up to [`BOUND`] times before each event.
//! [`Model::allow_unreported_steps`] does the same with the whole next-state relation.

use modelfuzz_spec::Spec;
use modelfuzz_tla::ActionId;
use modelfuzz_tla::fast::{FastEvaluator, StateRef};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value;

use super::failure::Failure;
use super::failures;

/// A checked state with its view.
#[derive(Clone, Debug)]
pub struct CheckedState {
    pub state: StateRef,
    /// The fingerprint of the view.
    pub view: u64,
    /// The last inferred step that led here, if liveness is checked. See `Path::follow`.
    pub last_step: Option<usize>,
}

impl CheckedState {
    pub fn new(state: StateRef, view: u64) -> CheckedState {
        CheckedState {
            state,
            view,
            last_step: None,
        }
    }
}

/// An insertion-ordered set of states.
#[derive(Debug, Default)]
pub struct Frontier {
    pub states: Vec<CheckedState>,
    /// Maps fingerprints to state indices. Used only above [`MAX_LINEAR_SEARCH`] states, because a
    /// short list is faster to scan.
    fingerprints: Map<u64, usize>,
}

const MAX_LINEAR_SEARCH: usize = 32;

impl Frontier {
    pub fn clear(&mut self) {
        self.states.clear();
        self.fingerprints.clear();
    }

    /// Returns the states in the order they were added.
    pub fn states(&self) -> &[CheckedState] {
        &self.states
    }

    /// Returns whether a state is not in the set. The caller must then add the state.
    fn is_new(&mut self, evaluator: &FastEvaluator, state: StateRef) -> bool {
        if self.states.len() >= MAX_LINEAR_SEARCH {
            // The map is filled on its first use, and again after `replace`.
            if self.fingerprints.is_empty() {
                for (position, checked) in self.states.iter().enumerate() {
                    let fingerprint = evaluator.state_fingerprint(checked.state);
                    self.fingerprints.insert(fingerprint, position);
                }
            }

            let fingerprint = evaluator.state_fingerprint(state);
            let Some(&position) = self.fingerprints.get(&fingerprint) else {
                self.fingerprints.insert(fingerprint, self.states.len());
                return true;
            };
            if evaluator.is_same_state(self.states[position].state, state) {
                return false;
            }
        }

        // Different states can have the same fingerprint, so compare the states themselves.
        !self
            .states
            .iter()
            .any(|checked| evaluator.is_same_state(checked.state, state))
    }

    /// Adds a state. Returns false if it was already present.
    pub fn add(&mut self, evaluator: &FastEvaluator, checked: CheckedState) -> bool {
        let is_new = self.is_new(evaluator, checked.state);
        if is_new {
            self.states.push(checked);
        }
        is_new
    }

    /// Replaces all states with others that are known to be distinct.
    pub fn replace<'s>(&mut self, states: impl IntoIterator<Item = &'s CheckedState>) {
        self.clear();
        self.states.extend(states.into_iter().cloned());
    }
}

/// The name of the action for steps without an event.
pub const INTERNAL_ACTION: &str = "InternalStep";

/// The name of the constant operator that bounds consecutive internal steps.
const BOUND: &str = "InternalSteps";

/// The maximum number of consecutive internal steps if the module does not define [`BOUND`].
const DEFAULT_BOUND: usize = 4;

/// Returns how many steps the spec may take in a row without any sign of them in the system.
pub fn internal_bound(spec: &Spec) -> usize {
    match spec.constant(BOUND) {
        // A negative bound allows no steps.
        Some(Value::Int(bound)) => usize::try_from(bound).unwrap_or(0),
        _ => DEFAULT_BOUND,
    }
}

/// The internal steps of a spec.
#[derive(Debug, Default)]
pub struct InternalSteps {
    /// The maximum number in a row, or `None` if the spec has no internal steps.
    pub bound: Option<usize>,
    /// The next-state relation, if it replaces the operator [`INTERNAL_ACTION`].
    pub next: Option<ActionId>,
    /// Whether the last event might need more internal steps than the maximum.
    pub may_need_more: bool,
}

impl InternalSteps {
    /// Reads the settings from a spec.
    pub fn new(spec: &Spec) -> InternalSteps {
        let defined = spec
            .definition(INTERNAL_ACTION)
            .is_some_and(|definition| definition.params.is_empty());

        InternalSteps {
            bound: defined.then(|| internal_bound(spec)),
            ..InternalSteps::default()
        }
    }

    /// Qualifies the rejection of an event that more internal steps might have allowed.
    pub fn qualify(&self, mut failure: Failure, spec: &Spec) -> Failure {
        // The constant does not limit the steps of the next-state relation.
        if self.next.is_some() || !self.may_need_more {
            return failure;
        }
        let bound = self.bound.expect("internal steps were taken");

        let hint = format!(
            "the model tried up to {bound} internal steps ({INTERNAL_ACTION}) before this event, \
             but more may be needed: define {BOUND} in the mapping module to raise the limit"
        );

        // The user's own bound is part of the spec, whereas the default is only a guess.
        if !spec.has_name(BOUND) {
            return failures::undecided(&failure, &hint);
        }
        failure.reason = format!("{}\n{hint}", failure.reason.trim_end());
        failure
    }
}
