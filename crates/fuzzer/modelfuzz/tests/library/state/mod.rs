//! Tests state matching: nodes report their state, and modelfuzz infers the spec steps.

mod brute_force;
mod byzantine;
mod costly_mismatch;
mod debug_messages;
mod differences;
mod first_lines;
mod goals;
mod ignored_message;
mod journal;
mod messages;
mod outboxes;
mod phantom_message;
mod power_failures;
mod reports;
mod requests;
mod resends;
mod silence;
mod start_up;
mod walks;
mod work;
