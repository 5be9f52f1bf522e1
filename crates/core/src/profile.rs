//! The facts about a target that depend on options.

use std::path::PathBuf;

use crate::observation::Observe;
use crate::operation::Operations;
use crate::schedule::ChoiceKind;
use crate::{Api, Disabled, KnownFailure, Liveness};

/// The result of [`Target::profile`](crate::Target::profile).
#[derive(Clone, Debug, Default)]
pub struct Profile {
    /// The operations that clients can call.
    pub operations: Operations,
    /// The spec against which executions check the results of all calls.
    pub api: Option<Api>,
    /// The function that translates events for the oracles that need no spec.
    pub observe: Option<Observe>,
    /// The names of events that need no action in the spec. Any other event without an action is an
    /// error in the target.
    pub ignored_events: Vec<&'static str>,
    /// The failures that a run counts instead of reporting.
    pub known_failures: Vec<KnownFailure>,
    /// The directory that contains `findings`, the stored failures of known bugs. The default is the
    /// current directory.
    pub directory: PathBuf,
    /// The promises about the stable phase.
    pub liveness: Liveness,
    /// The actions and the assertions `sometimes` that must happen in a run. Otherwise, the verdict
    /// is "unknown".
    pub required: Vec<String>,
    /// The names of all assertions `sometimes`, or `None` if only executions show them.
    pub sometimes: Option<Vec<&'static str>>,
    /// Whether the spec belongs to modelfuzz and only guides the search. A run then does not list
    /// the actions that never happened.
    pub has_generic_spec: bool,
    /// The choices that the user has left out. Executions skip them, and reports warn about them.
    pub disabled: Disabled,
    /// The kinds of choice that have no effect on the system. Schedulers save their time.
    pub unused: Vec<ChoiceKind>,
    /// Whether each execution needs a new thread, because the system may have thread-local seeds.
    pub needs_new_threads: bool,
}

impl Profile {
    /// Lists the kinds of choice that schedulers do not draw.
    pub fn not_drawn(&self) -> Vec<ChoiceKind> {
        let mut kinds = self.unused.clone();
        kinds.extend(&self.disabled.kinds);
        kinds
    }
}
