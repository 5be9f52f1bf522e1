//! Hints: the events of a system that also reports its state.
//!
//! An event names a step that must be among those that lead to the next reported state.

use std::rc::Rc;

use modelfuzz_core::trace::{Event, Value};
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value as Tla;

use super::Matcher;
use super::compare::is_collection;
use super::history::{Hint, HintedSteps};
use super::search::Search;
use crate::failure::Failure;
use crate::failures;
use crate::stepper::Stepper;

/// The maximum number of values that are tried for one parameter.
pub const MAX_DOMAIN: usize = 256;

impl Search<'_, '_> {
    /// Returns the spec's value for a field of a hint, if the field matches a message or an element of its
    /// parameter's domain. The field is then read like a state, so that a list may stand for a set.
    pub fn read_field(
        &mut self,
        index: usize,
        hint: &Hint,
        (name, domain): &(Rc<str>, Option<Tla>),
    ) -> Option<Word> {
        let field = hint.event.field(name).filter(|it| is_collection(it))?;

        let mut values = Vec::new();
        if let Some(domain) = domain {
            let elements = domain.enumerate(MAX_DOMAIN).ok()?;
            values.extend(elements.iter().map(|it| self.context.evaluator.add(it)));
        } else if let (Some(network), Value::Record(_)) = (self.context.matcher.network, field) {
            // If the field omits a part of the message, the input is the most likely of several matches.
            let candidate = &self.candidates[index];
            let inputs = candidate
                .inputs
                .iter()
                .flat_map(|(_, matching)| matching.iter().copied());
            let packets = network.packets(self.context.comparer(), candidate.state);
            values.extend(inputs.chain(packets).map(|packet| packet.content));
        }

        let comparer = self.context.comparer();
        values
            .into_iter()
            .find(|value| comparer.matches(field, *value))
    }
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
