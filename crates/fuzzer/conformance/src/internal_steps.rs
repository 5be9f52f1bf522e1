//! Takes the steps that no event reports.

use modelfuzz_core::trace::Event;
use modelfuzz_tla::ActionId;

use super::failure::Failure;
use super::frontier::{CheckedState, Frontier, INTERNAL_ACTION, InternalSteps};
use super::observer::StepObserver;
use super::stepper::Stepper;
use super::variables::{differing_variables, variable_names};
use super::{Model, failures};

impl Model {
    /// Allows up to `bound` steps of the next-state relation before each event. They replace the
    /// internal steps that the spec defines.
    pub fn allow_unreported_steps(&mut self, bound: usize) {
        self.stepper.internal = InternalSteps {
            bound: Some(bound),
            next: self.stepper.spec.next(),
            may_need_more: false,
        };
    }

    /// Returns the maximum number of internal steps before each event.
    pub fn max_internal_steps(&self) -> usize {
        self.stepper.internal.bound.unwrap_or(0)
    }
}

impl Stepper {
    /// Fails if a frontier has more states than the options allow.
    pub(super) fn check_size(&self, frontier: &Frontier, event: &Event) -> Result<(), Failure> {
        let count = frontier.states.len();
        if count <= self.max_frontier {
            return Ok(());
        }

        let states = frontier.states.iter().map(|checked| checked.state);
        let variables = variable_names(&self.spec, differing_variables(&self.evaluator, states));
        Err(failures::ambiguous(
            event,
            count,
            self.max_frontier,
            &variables,
        ))
    }

    /// Returns the action for internal steps.
    pub(super) fn internal_action(&self) -> Option<ActionId> {
        self.internal.next.or_else(|| {
            self.mapping
                .action_of(INTERNAL_ACTION)
                .map(|action| action.id)
        })
    }

    /// Adds all states that internal steps can reach to the frontier.
    ///
    /// # Errors
    ///
    /// Fails if there are too many states, or if one of them violates an invariant.
    pub(super) fn add_internal_steps(
        &mut self,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        let Some(bound) = self.internal.bound else {
            return Ok(());
        };
        let Some(action) = self.internal_action() else {
            return Ok(());
        };

        let event = Event::new(INTERNAL_ACTION);
        // Internal steps have no arguments, but the buffer still has those of the last event.
        self.args.clear();

        // The search is breadth-first. Each round expands the states that the last round added.
        let mut expanded = 0;
        for _ in 0..bound {
            let end = self.frontier.states().len();
            for position in expanded..end {
                let checked = self.frontier.states()[position].clone();
                self.add_internal_successors(&checked, action, &event, observer)?;
            }
            expanded = end;
            self.check_size(&self.frontier, &event)?;
        }

        // If the last round added states, another round might add more.
        self.internal.may_need_more = expanded < self.frontier.states().len();
        Ok(())
    }

    /// Adds the successors of a state by one internal step.
    fn add_internal_successors(
        &mut self,
        from: &CheckedState,
        action: ActionId,
        event: &Event,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        self.find_successors(from, action, event)?;

        for to in &self.successors {
            if self.frontier.add(&self.evaluator, to.clone()) {
                observer.visit(self.visit(INTERNAL_ACTION, from, to));
            }
        }
        Ok(())
    }
}
