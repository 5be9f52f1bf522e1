//! A system for the schedulers' tests.

use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Trace;

/// Three nodes that are always up, and never send a message.
pub struct Idle;

impl System for Idle {
    fn nodes(&self) -> u8 {
        3
    }

    fn reset(&mut self, _: &mut Trace) {}

    fn apply(&mut self, _: Choice, _: &mut Trace) -> Applied {
        Applied::Skipped
    }
}
