//! Connects events to the TLA+ evaluator.
//!
//! Conformance checking and the history checker both convert event values to TLA+ values, expose
//! spec states to observers, and quote the spec in their reports. This crate holds that shared code,
//! so that `modelfuzz-core` and `modelfuzz-tla` need not know about each other.

mod source;
mod state;
mod values;

pub use source::{one_line, place};
pub use state::ModelState;
pub use values::{
    NODE_SEQUENCE, NULLS, UnknownConstant, convert, convert_or, named_constants, node_value,
};
