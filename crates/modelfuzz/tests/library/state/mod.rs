//! Tests state matching: nodes report their state, and modelfuzz infers the spec steps.

mod journal;
mod messages;
mod reports;
mod silence;
mod start_up;
mod walks;
