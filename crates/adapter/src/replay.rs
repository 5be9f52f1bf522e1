//! An execution from which a target writes a script.

use crate::schedule::Choice;
use crate::trace::Event;

/// The choices, events and failure of one execution: see [`Target::script`](crate::Target::script).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Replay {
    /// The events before the first choice.
    pub start: Vec<Event>,
    /// The choices that had an effect, as the system applied them.
    pub steps: Vec<ReplayStep>,
    /// The class of the failure, such as `invariant: OneLeader`.
    pub failure: Option<String>,
}

/// A choice and its events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayStep {
    /// The choice.
    pub choice: Choice,
    /// Whether modelfuzz made the choice after the schedule, to heal the cluster.
    pub is_healing: bool,
    /// The events, up to the failure.
    pub events: Vec<Event>,
}
