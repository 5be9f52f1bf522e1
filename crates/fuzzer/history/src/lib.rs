//! Checks concurrent client calls against an API spec: a TLA+ spec with one action per operation.
//!
//! In this example, a client reads a stale value after a write has been acknowledged:
//!
//! ```
//! use modelfuzz_core::trace::Event;
//! use modelfuzz_core::{Api, ApiSpec};
//! use modelfuzz_history::{Checker, History, Verdict};
//!
//! let spec = r"---- MODULE Cell ----
//! VARIABLES cell, result
//! Init == cell = 0 /\ result = 0
//! Write(value) == cell' = value
//! Read == result' = cell /\ UNCHANGED cell
//! ====";
//! let mut checker = Checker::new(&Api::new(ApiSpec::module("Cell.tla", spec)))?;
//!
//! let history = History::from_events(&[
//!     Event::new("observe Called").with("call", 1).with("operation", "write").with("value", 7),
//!     Event::new("observe Returned").with("call", 1),
//!     Event::new("observe Called").with("call", 2).with("operation", "read"),
//!     Event::new("observe Returned").with("call", 2).with("result", 0),
//! ]);
//! let Verdict::Rejected(explanation) = checker.check(&history)? else { panic!() };
//! assert_eq!(explanation.signature(), "the API spec needs result' = cell");
//! assert_eq!(explanation.blocked[0].allowed, ["7"]);
//! # Ok::<(), modelfuzz_history::ApiError>(())
//! ```

mod actions;
pub mod built_in;
mod calls;
mod checker;
mod client_order;
mod diagnosis;
mod error;
mod explanation;
mod likely_order;
mod load;
mod monitor;
mod search;
mod serial_start;
mod spec_model;
#[cfg(test)]
mod tests;
mod transactions;

pub use calls::{Call, History, Item, Outcome};
pub use checker::Checker;
pub use error::ApiError;
pub use explanation::{Blocked, CallPart, Condition, Explanation, Ordered, Variables};
pub use modelfuzz_core::Consistency;
pub use monitor::{ApiVisit, Monitor};
pub use search::{DEFAULT_LIMIT, WorkCounter};
pub use transactions::{Access, Anomaly, AnomalyKind, Fact, Statement, Status, Transaction};

/// The result of checking a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// An order of the calls explains all results.
    Accepted,
    /// No order explains the results.
    Rejected(Box<Explanation>),
    /// The search reached its limit. The history may or may not be valid.
    Unknown,
}
