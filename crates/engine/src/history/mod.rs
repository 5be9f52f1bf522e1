//! Checks the calls of concurrent clients against an API spec.

mod calls;
mod explanation;

pub use calls::{Call, History, Item, Outcome};
pub use explanation::{Blocked, Condition, Explanation, Ordered, Step, Variables};
pub use modelfuzz_adapter::Consistency;

/// The result of checking a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// An order of the calls explains all results.
    Accepted,
    /// No order explains the results.
    Rejected(Box<Explanation>),
    /// The search reached its limit. The history may be correct or wrong.
    Unknown,
}
