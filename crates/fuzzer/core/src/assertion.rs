//! Assertions in the system under test, and the events that report them.

pub use modelfuzz_assert::recording::{self, Claim};

use crate::trace::{Event, Text, Value};

/// The name of the events that report assertions.
pub const EVENT: &str = "observe Assertion";

/// The standard fields of an assertion event.
const FIELDS: [&str; 3] = ["claim", "name", "holds"];

/// An assertion that a system has evaluated or declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assertion {
    /// The claim.
    pub claim: Claim,
    /// The name that identifies the assertion.
    pub name: Text,
    /// The condition's value, or `None` if the system is only declaring the assertion. Reaching an
    /// `Unreachable` yields `Some(false)`.
    pub holds: Option<bool>,
}

impl Assertion {
    /// Returns whether the outcome is a failure: a false `Always`, or a reached `Unreachable`.
    pub fn is_violated(&self) -> bool {
        self.claim != Claim::Sometimes && self.holds == Some(false)
    }

    /// Converts the assertion to an event. Any fields added to it appear in reports.
    pub fn to_event(&self) -> Event {
        let event = Event::new(EVENT)
            .with("claim", self.claim.word())
            .with("name", Value::Str(self.name.clone()));

        match self.holds {
            Some(holds) => event.with("holds", holds),
            None => event,
        }
    }

    /// The inverse of [`Assertion::to_event`]. Returns `None` for any other event.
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

/// Converts an outcome recorded by the Rust or C macros to an event.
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

/// Returns the event's extra fields, which are not part of [`Assertion`].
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
