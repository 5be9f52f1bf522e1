//! Follows events, each of which is a step of the operator with the same name.
//!
//! The operator is defined in the spec's root module, or in a mapping module that extends it. Its
//! parameters are bound to event fields by name.

use modelfuzz_core::trace::Event;
use modelfuzz_tla::ActionId;

use super::failures;
use super::stepper::Stepper;
use crate::failure::Failure;
use crate::observer::StepObserver;

impl Stepper {
    /// Fills `self.next` with the states after an event. Returns false if the target ignores the event.
    pub fn take_event(
        &mut self,
        event: &Event,
        observer: &mut dyn StepObserver,
    ) -> Result<bool, Failure> {
        let Some(action) = self.find_action(event)? else {
            return Ok(false);
        };

        self.skipped = None;
        self.add_internal_steps(observer)?;
        if self.records_path {
            self.path.push(self.frontier.states());
        }

        // Internal steps clear the arguments, so the arguments are read after them.
        let id = self.bind(event, action)?;
        self.find_next_states(event, id, observer)?;
        if self.next.states().is_empty() {
            // If only an invariant prevented the step, no condition of the action is to blame.
            let violation = self.skipped.take();
            return Err(violation.unwrap_or_else(|| self.explain(event, id)));
        }
        Ok(true)
    }

    /// Fills `self.next` with the successors of all frontier states.
    pub fn find_next_states(
        &mut self,
        event: &Event,
        action: ActionId,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        self.next.clear();
        for position in 0..self.frontier.states().len() {
            let from = self.frontier.states()[position].clone();
            self.extra_evaluations += u64::from(position > 0);
            self.find_successors(&from, action, event)?;

            for to in &self.successors {
                observer.visit(self.visit(&event.name, &from, to));
                self.next.add(&self.evaluator, to.clone());
            }
        }
        Ok(())
    }

    /// Explains why no state of the frontier allows an event.
    fn explain(&mut self, event: &Event, action: ActionId) -> Failure {
        let args = Vec::from_iter(self.args.iter().map(|arg| self.evaluator.value(*arg)));

        // Only the complete evaluator records which condition was false.
        let mut conditions = Vec::new();
        for checked in self.frontier.states() {
            let state = self.evaluator.export(checked.state);
            let evaluator = self.evaluator.complete();
            match evaluator.explain(&self.spec, action, &state, &args) {
                Ok(condition) => conditions.extend(condition),
                Err(error) => {
                    return failures::faulty(&event.to_string(), &error, self.spec.sources());
                }
            }
        }

        let failure = failures::forbidden(event, &conditions, self.spec.sources());
        self.internal.qualify(failure, &self.spec)
    }
}
