//! Assertions in the code of a system, and the events that report them.

pub use modelfuzz_assert::recording::{self, Claim};

use crate::trace::{Event, Text, Value};

/// The name of the events that report assertions.
pub const EVENT: &str = "observe Assertion";

/// The fields that each event of an assertion may have.
const FIELDS: [&str; 3] = ["claim", "name", "holds"];

/// An assertion that a system has evaluated or declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assertion {
    /// The claim.
    pub claim: Claim,
    /// The text that identifies the assertion.
    pub name: Text,
    /// The value of the condition, or `None` if the system only declares that it has the assertion.
    /// An `Unreachable` that the system has reached has `Some(false)`.
    pub holds: Option<bool>,
}

impl Assertion {
    /// Returns whether the outcome is a failure: a false `Always`, or a reached `Unreachable`.
    pub fn is_violated(&self) -> bool {
        self.claim != Claim::Sometimes && self.holds == Some(false)
    }

    /// Returns the event for the assertion. Further fields of the event appear in reports.
    pub fn to_event(&self) -> Event {
        let event = Event::new(EVENT)
            .with("claim", self.claim.word())
            .with("name", Value::Str(self.name.clone()));

        match self.holds {
            Some(holds) => event.with("holds", holds),
            None => event,
        }
    }

    /// Reads an event of [`Assertion::to_event`]. Returns `None` for all other events.
    pub fn from_event(event: &Event) -> Option<Assertion> {
        if event.name != EVENT {
            return None;
        }

        let (Value::Str(word), Value::Str(name)) = (event.field("claim")?, event.field("name")?)
        else {
            return None;
        };
        let holds = match event.field("holds") {
            Some(Value::Bool(holds)) => Some(*holds),
            Some(_) => return None,
            None => None,
        };

        Some(Assertion {
            claim: Claim::ALL.into_iter().find(|claim| claim.word() == word)?,
            name: name.clone(),
            holds,
        })
    }
}

/// Returns the event for an outcome of the macros for Rust and C.
pub fn outcome_event(outcome: recording::Outcome) -> Event {
    let assertion = Assertion {
        claim: outcome.claim,
        name: outcome.name.into(),
        holds: Some(outcome.holds),
    };

    if outcome.details.is_empty() {
        assertion.to_event()
    } else {
        assertion.to_event().with("details", outcome.details)
    }
}

/// Returns the fields of an event that [`Assertion`] does not have.
pub fn further_fields(event: &Event) -> impl Iterator<Item = &(Text, Value)> {
    let fields = event.fields.iter();
    fields.filter(|(name, _)| !FIELDS.contains(&&**name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_assertion_can_be_read_from_its_event() {
        for claim in Claim::ALL {
            for holds in [None, Some(false), Some(true)] {
                let name = "the log has an entry".into();
                let assertion = Assertion { claim, name, holds };
                assert_eq!(
                    Assertion::from_event(&assertion.to_event()),
                    Some(assertion)
                );
            }
        }
    }
}
