//! Draws the calls to servers, whose APIs can be too large for the engine's [`Calls`] alone.
//!
//! [`Groups`] selects an execution's operations, [`Refusals`] learns which requests to avoid, and
//! [`Subjects`] which keys to prefer.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::search::{Effect, Scheduler};
use modelfuzz_core::system::System;
use modelfuzz_engine::scheduler::Calls;

use super::groups::Groups;
use super::refusals::Refusals;
use super::subjects::Subjects;

/// What all schedulers of a search need to draw their calls.
#[derive(Debug)]
pub(super) struct ServerCalls {
    operations: Operations,
    groups: Option<Groups>,
    refusals: Refusals,
}

impl ServerCalls {
    pub fn new(operations: &Operations) -> ServerCalls {
        ServerCalls {
            operations: operations.clone(),
            groups: Groups::of(operations),
            refusals: Refusals::default(),
        }
    }

    /// Wraps a scheduler so that its calls are filled in.
    pub fn add_to(&self, inner: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        // Clones share their outcomes.
        let subjects = Subjects::default();
        let (refusals, known) = (self.refusals.clone(), subjects.clone());
        let operations = self.operations.clone();

        let mut calls = Calls::new(self.operations.clone());
        calls.steer(Box::new(move |position, habits| {
            habits.avoided = refusals.avoided(position);
            habits.subjects = known.preferred(&operations[position].group);
        }));

        Box::new(WithServerCalls {
            inner,
            calls,
            operations: self.operations.clone(),
            groups: self.groups.clone(),
            refusals: self.refusals.clone(),
            subjects,
        })
    }
}

/// A scheduler whose calls are filled in.
struct WithServerCalls {
    inner: Box<dyn Scheduler>,
    calls: Calls,
    operations: Operations,
    groups: Option<Groups>,
    refusals: Refusals,
    subjects: Subjects,
}

// A method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl Scheduler for WithServerCalls {
    fn begin(&mut self, choices: usize, focus: Option<NodeId>, rng: &mut Rng) {
        match &mut self.groups {
            Some(groups) => groups.begin(),
            None => self.calls.draw_weights(rng),
        }
        self.refusals.begin();
        self.subjects.begin();

        self.calls.begin(rng);
        self.inner.begin(choices, focus, rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        // The groups depend on the prefix, which runs after `begin`.
        if let Some(groups) = &mut self.groups
            && let Some(weights) = groups.draw_once(system, rng)
        {
            self.calls.set_weights(weights);
        }

        let choice = self.calls.next(&mut *self.inner, system, rng);
        if let Choice::Call { call, .. } = choice {
            self.refusals.next_call = Some(call);
        }
        choice
    }

    fn observe(&mut self, effect: Effect<'_>) {
        match (effect, &mut self.groups) {
            (Effect::Event(event), _) => {
                if let Some(call) = self.refusals.observe(event, &self.operations) {
                    let operation = &self.operations[usize::from(call.operation)];
                    self.subjects.add(operation, call, event.field("result"));
                }
            }
            (Effect::Prefix(choices), Some(groups)) => groups.continue_after(choices),
            _ => {}
        }

        self.calls.observe(effect);
        self.inner.observe(effect);
    }

    fn watches_lines(&self) -> bool {
        self.inner.watches_lines()
    }
}
