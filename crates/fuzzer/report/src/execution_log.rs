//! Records an execution's observable behaviour, so that two executions can be compared.

use std::collections::BTreeSet;

use crate::regression::reported_fields;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::Applied;
use modelfuzz_core::trace::{Event, OBSERVATION};
use modelfuzz_engine::execution::{Observer, Visit};
use modelfuzz_engine::failure::Failure;
use modelfuzz_tla::hash::{stable64, stable128};
use modelfuzz_tla::shorten;

/// The choices, events and spec states of an execution. Executions that behave differently have
/// different logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExecutionLog {
    /// System startup, then one step for each choice.
    pub steps: Vec<LoggedStep>,
}

/// The observable effects of system startup or of one choice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoggedStep {
    /// The choice as the system applied it. `None` means that the choice had no effect. The start
    /// has no choice.
    pub choice: Option<Choice>,
    /// The events, one line each.
    pub events: Vec<String>,
    /// The [`reported_fields`] of these events, and the names of those that the spec has accepted.
    pub reported: Vec<String>,
    /// The action that the last event names, until the spec accepts it.
    pub pending_action: Option<String>,
    /// The view fingerprints of the matching spec states.
    pub states: Vec<u64>,
}

impl Default for ExecutionLog {
    fn default() -> ExecutionLog {
        ExecutionLog {
            steps: vec![LoggedStep::default()],
        }
    }
}

impl ExecutionLog {
    /// Returns all events in order.
    pub fn events(&self) -> impl Iterator<Item = &str> {
        self.steps
            .iter()
            .flat_map(|step| &step.events)
            .map(String::as_str)
    }

    /// Lists the state fields and events through which the spec saw a failure, in sorted order.
    pub(crate) fn reported(&self, failure: &Failure) -> BTreeSet<&String> {
        let mut names = BTreeSet::from_iter(self.steps.iter().flat_map(|step| &step.reported));

        // The spec has either rejected or ignored an action that is still pending. A failure names
        // its event with or without the fields.
        if let Some(step) = self.steps.last()
            && step.pending_action.as_deref() == failure.event.split('(').next()
        {
            names.extend(&step.pending_action);
        }
        names
    }

    /// Returns a hash of the whole log, which is the same in all processes and versions.
    pub fn hash(&self) -> u128 {
        let mut hashes = Vec::new();
        for step in &self.steps {
            let choice = step
                .choice
                .map(|choice| choice.to_string())
                .unwrap_or_default();
            hashes.push(stable64(choice.as_bytes()));
            hashes.extend(step.events.iter().map(|event| stable64(event.as_bytes())));
            hashes.extend(&step.states);
        }

        let bytes: Vec<u8> = hashes.into_iter().flat_map(u64::to_le_bytes).collect();
        stable128(&bytes)
    }

    /// Describes where a second execution of the same schedule differs from this execution.
    pub fn difference(&self, second: &ExecutionLog) -> String {
        let same = self
            .events()
            .zip(second.events())
            .take_while(|(one, other)| one == other)
            .count();
        let next = |log: &ExecutionLog| {
            shorten(log.events().nth(same).unwrap_or("(end of the execution)")).into_owned()
        };
        let (one, other) = (next(self), next(second));
        let intro = "the system is not deterministic: two executions of the same schedule differ\n";

        if one == other {
            format!(
                "{intro}all {same} events are equal, but choices, spec states or the failure differ\n"
            )
        } else {
            format!(
                "{intro}after {same} equal events\n  \
                 first execution:  {one}\n  \
                 second execution: {other}\n"
            )
        }
    }

    fn current_step(&mut self) -> &mut LoggedStep {
        self.steps
            .last_mut()
            .expect("a log begins with the start of the system")
    }
}

impl Observer for ExecutionLog {
    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        let choice = match applied {
            Applied::Done(done) => Some(*done),
            Applied::Skipped => None,
        };
        self.steps.push(LoggedStep {
            choice,
            ..LoggedStep::default()
        });
    }

    fn event(&mut self, event: &Event) {
        let step = self.current_step();
        let line = event.to_string().replace(['\n', '\r'], " ");
        step.events.push(line);
        step.reported.extend(reported_fields(event));

        let is_action = event.report.is_none() && !event.name.starts_with(OBSERVATION);
        step.pending_action = is_action.then(|| event.name.to_string());
    }

    fn visit(&mut self, visit: Visit<'_>) {
        let step = self.current_step();
        step.states.push(visit.to);

        let accepted = step.pending_action.take_if(|name| name == visit.action);
        step.reported.extend(accepted);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_depends_on_choices_events_and_states() {
        let step = LoggedStep {
            choice: Some(Choice::Heal),
            events: vec!["Add()".to_owned()],
            states: vec![7],
            ..LoggedStep::default()
        };
        let hash = |step: LoggedStep| {
            ExecutionLog {
                steps: vec![LoggedStep::default(), step],
            }
            .hash()
        };

        assert_eq!(hash(step.clone()), hash(step.clone()));
        for other in [
            LoggedStep {
                choice: None,
                ..step.clone()
            },
            LoggedStep {
                events: vec!["Sub()".to_owned()],
                ..step.clone()
            },
            LoggedStep {
                states: vec![8],
                ..step.clone()
            },
        ] {
            assert_ne!(hash(step.clone()), hash(other));
        }
    }
}
