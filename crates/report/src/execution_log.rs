//! Records an execution's observable behaviour, so that two executions can be compared.

use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::Applied;
use modelfuzz_core::trace::Event;
use modelfuzz_engine::execution::{Observer, Visit};
use modelfuzz_engine::regression::reported_fields;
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
    /// The [`reported_fields`] of these events.
    pub reported: Vec<String>,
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
        self.current_step().reported.extend(reported_fields(event));
        let line = event.to_string().replace(['\n', '\r'], " ");
        self.current_step().events.push(line);
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.current_step().states.push(visit.to);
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
