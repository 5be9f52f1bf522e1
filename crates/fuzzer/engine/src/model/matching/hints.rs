//! Hints: the events of a system that also reports its state.
//!
//! An event names a step that must be among those that lead to the next reported state.

use modelfuzz_core::trace::Event;
use modelfuzz_tla::ActionId;
use modelfuzz_tla::fast::Word;

use super::Matcher;
use crate::failure::Failure;
use crate::model::failures;
use crate::model::stepper::Stepper;

#[derive(Clone, Debug)]
pub(super) struct Hint {
    pub event: Event,
    pub steps: HintedSteps,
}

#[derive(Clone, Debug)]
pub(super) enum HintedSteps {
    /// The actions with the event's name, each with the parameters for which the event has a field.
    Actions(Vec<(usize, Vec<(usize, Word)>)>),
    /// An operator that is not a disjunct of the next-state relation, with all its arguments.
    Operator(ActionId, Vec<Word>),
}

impl Stepper {
    /// Converts an event to a hint. Returns `None` if the target ignores the event.
    pub(super) fn hint(
        &mut self,
        matcher: &Matcher,
        event: &Event,
    ) -> Result<Option<Hint>, Failure> {
        let wrong = |error| failures::unmapped(event, &error);

        let mut actions = Vec::new();
        let mut parameters = Vec::new();
        for (index, action) in matcher.actions.iter().enumerate() {
            if *action.disjunct.name != *event.name {
                continue;
            }

            let mut pins = Vec::new();
            for (parameter, (name, _)) in action.disjunct.parameters.iter().enumerate() {
                if !parameters.contains(name) {
                    parameters.push(name.clone());
                }
                if let Some(value) = event.field(name) {
                    let word = self
                        .converter
                        .convert(value, &self.spec, &mut self.evaluator);
                    pins.push((parameter, word.map_err(wrong)?));
                }
            }
            actions.push((index, pins));
        }

        let steps = if !actions.is_empty() {
            self.check_fields(event, &parameters).map_err(wrong)?;
            HintedSteps::Actions(actions)
        } else if let Some(action) = self.find_action(event)? {
            HintedSteps::Operator(self.bind(event, action)?, self.args.clone())
        } else {
            return Ok(None);
        };
        Ok(Some(Hint {
            event: event.clone(),
            steps,
        }))
    }
}
