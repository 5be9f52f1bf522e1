//! The frontier: all model states that match the events so far.
//!
//! Some steps of a system have no event. If the root module defines an action [`ACTION`] without parameters, the model
//! may take this action up to [`BOUND`] times before each event. [`Model::allow_unreported_steps`] does the same with the
//! whole next-state relation.

use super::Model;
use super::invariant_checker::Aspect;
use crate::observer::{ModelState, Observer, Visit};
use crate::oracle::{self, Failure};
use modelfuzz_adapter::trace::Event;
use modelfuzz_tla::fast::{FastEvaluator, StateRef};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, Spec};

/// A checked state with its coverage.
#[derive(Clone, Debug)]
pub struct Known {
    pub state: StateRef,
    pub aspect: Aspect,
}

/// A set of states that keeps their order.
#[derive(Debug, Default)]
pub struct Frontier {
    states: Vec<Known>,
    /// The fingerprints of the states. They are only used if there are more than [`FEW`] states, because a short list is
    /// faster to search.
    fingerprints: Set<u64>,
}

const FEW: usize = 32;

impl Frontier {
    pub fn clear(&mut self) {
        self.states.clear();
        self.fingerprints.clear();
    }

    /// Returns the states in the order in which they were added.
    pub fn states(&self) -> &[Known] {
        &self.states
    }

    /// Returns whether a state is in the set.
    fn contains(&mut self, evaluator: &FastEvaluator, state: StateRef) -> bool {
        if self.states.len() >= FEW {
            if self.fingerprints.is_empty() {
                self.fingerprints.extend(
                    self.states
                        .iter()
                        .map(|known| evaluator.state_fingerprint(known.state)),
                );
            }
            if self.fingerprints.insert(evaluator.state_fingerprint(state)) {
                return false;
            }
        }
        self.states
            .iter()
            .any(|known| evaluator.is_same_state(known.state, state))
    }

    /// Adds a state. Returns false if the set contained it.
    pub fn add(&mut self, evaluator: &FastEvaluator, known: Known) -> bool {
        let is_new = !self.contains(evaluator, known.state);
        if is_new {
            self.states.push(known);
        }
        is_new
    }

    /// Removes the states that `keep` does not accept.
    pub fn retain(&mut self, mut keep: impl FnMut(StateRef) -> bool) {
        self.states.retain(|known| keep(known.state));
        self.fingerprints.clear();
    }
}

/// The name of the action for steps without an event.
pub const ACTION: &str = "InternalStep";

/// The name of the constant operator with the maximum number of internal steps in a row.
const BOUND: &str = "InternalSteps";

/// The maximum number of internal steps in a row if the module does not define [`BOUND`].
const DEFAULT: usize = 4;

/// The internal steps of a spec.
#[derive(Debug, Default)]
pub struct Internal {
    /// The maximum number in a row, or `None` if the spec has no internal steps.
    bound: Option<usize>,
    /// The next-state relation, if it replaces the operator [`ACTION`].
    next: Option<ActionId>,
    /// Whether the last event might need more internal steps than the maximum.
    may_need_more: bool,
}

impl Internal {
    /// Reads the settings from a spec.
    pub fn new(spec: &Spec) -> Internal {
        let defined = spec
            .definition(ACTION)
            .is_some_and(|definition| definition.params.is_empty());
        let bound = match spec.constant(BOUND) {
            Some(Value::Int(bound)) => usize::try_from(bound).unwrap_or(0),
            _ => DEFAULT,
        };
        Internal {
            bound: defined.then_some(bound),
            ..Internal::default()
        }
    }

    /// Returns a hint for failures if more internal steps might help.
    pub fn hint(&self) -> Option<String> {
        self.bound.filter(|_| self.may_need_more && self.next.is_none()).map(|bound| {
            format!(
                "the model tried up to {bound} internal steps ({ACTION}) before this event, but more may be needed: \
                 define {BOUND} in the mapping module to raise the limit"
            )
        })
    }
}

impl Model {
    /// Allows up to `bound` steps of the next-state relation before each event. They replace the internal steps that the
    /// spec defines.
    pub fn allow_unreported_steps(&mut self, bound: usize) {
        self.internal = Internal {
            bound: Some(bound),
            next: self.spec.next(),
            may_need_more: false,
        };
    }

    /// Returns the action for internal steps.
    fn internal_action(&self) -> Option<ActionId> {
        self.internal
            .next
            .or_else(|| self.mapping.action_of(ACTION).map(|action| action.id))
    }

    /// Adds all states that internal steps can reach to the frontier.
    ///
    /// # Errors
    ///
    /// Fails if there are too many states, or if one of them violates an invariant.
    pub(super) fn add_internal_steps(
        &mut self,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let Some(bound) = self.internal.bound else {
            return Ok(());
        };
        let Some(action) = self.internal_action() else {
            return Ok(());
        };
        let event = Event::new(ACTION);
        let mut from = 0;
        for _ in 0..bound {
            let end = self.frontier.states().len();
            for position in from..end {
                let Some(known) = self.frontier.states().get(position).cloned() else {
                    break;
                };
                self.add_internal_successors(&known, action, &event, observer)?;
            }
            if self.frontier.states().len() > self.frontier_max {
                return Err(oracle::ambiguous(
                    &event,
                    self.frontier.states().len(),
                    self.frontier_max,
                ));
            }
            from = end;
        }
        self.internal.may_need_more = from < self.frontier.states().len();
        Ok(())
    }

    /// Adds the successors of a state by one internal step.
    fn add_internal_successors(
        &mut self,
        from: &Known,
        action: ActionId,
        event: &Event,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        for to in self.successors(from, action, event)? {
            if self.frontier.add(&self.evaluator, to.clone()) {
                observer.visit(Visit {
                    action: ACTION,
                    from: from.aspect.view,
                    to: to.aspect.view,
                    coverage_keys: &to.aspect.coverage_keys,
                    before: Some(ModelState::new(&self.evaluator, from.state)),
                    after: ModelState::new(&self.evaluator, to.state),
                });
            }
        }
        Ok(())
    }
}
