//! Checks assertions in the code under test.
//!
//! Go programs and servers report assertions as events. The macros for Rust and C cannot reach the
//! trace, so the execution collects their outcomes after each choice.

use modelfuzz_core::assertion::{self, Assertion};
use modelfuzz_core::trace::{Event, Value};

use super::{Execution, Observer};
use crate::failure::{ASSERTION, Failure, Signature};

impl Execution {
    /// Checks the assertions that the macros have evaluated since the last call.
    pub(super) fn check_recorded_assertions(
        &self,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        for outcome in self.assertions.take() {
            let event = assertion::outcome_event(outcome);
            observer.event(&event);
            check(&event)?;
        }
        Ok(())
    }
}

/// Returns a failure if an event reports a false `always` or a reached `unreachable`.
pub(super) fn check(event: &Event) -> Result<(), Failure> {
    let Some(assertion) = Assertion::from_event(event).filter(Assertion::is_violated) else {
        return Ok(());
    };

    let mut reason = match assertion.claim {
        assertion::Claim::Unreachable => "the system reached an `unreachable` assertion",
        _ => "an `always` assertion failed",
    }
    .to_owned();
    for (name, value) in assertion::further_fields(event) {
        reason += &match value {
            Value::Str(text) => format!("\n{name}: {text}"),
            _ => format!("\n{name}: {value}"),
        };
    }

    // A signature is a single line.
    let signature = Signature {
        oracle: ASSERTION,
        detail: assertion.name.replace(char::is_control, " "),
    };
    Err(Failure::new(signature, event.to_string(), reason))
}
