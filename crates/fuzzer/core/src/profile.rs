//! Target properties that depend on the options.

use std::collections::BTreeMap;
use std::path::PathBuf;

use modelfuzz_assert::recording::Declared;

use crate::obligation::{Obligation, Waiver};
use crate::observation::Observe;
use crate::operation::Operations;
use crate::schedule::ChoiceKind;
use crate::state::Matching;
use crate::{Api, Description, Disabled, KnownFailure, Liveness, TargetOption};

/// The result of [`Target::profile`](crate::Target::profile).
#[derive(Clone, Debug, Default)]
pub struct Profile {
    /// What the target reads at run time: its cluster files with their variables, or its shared library.
    /// A campaign discards its evidence when this changes.
    pub source: Vec<u8>,
    /// The node count, if a cluster file sets it.
    pub fixed_nodes: Option<u8>,
    /// The operations that clients can call.
    pub operations: Operations,
    /// The settings that a cluster file leaves to the schedule, as [varying](TargetOption::varying)
    /// options.
    pub settings: Vec<TargetOption>,
    /// The API spec that call results are checked against.
    pub api: Option<Api>,
    /// The function that translates events for the oracles that need no spec.
    pub observe: Option<Observe>,
    /// The names of events that need no action in the spec. Any other event without an action is an
    /// error in the target.
    pub ignored_events: Vec<&'static str>,
    /// The event fields that need no parameter in their action. `None` allows any field, which suits
    /// targets whose events are built by modelfuzz.
    pub ignored_fields: Option<Vec<String>>,
    /// How state reports relate to the spec.
    pub matching: Matching,
    /// The failures that a run counts instead of reporting.
    pub known_failures: Vec<KnownFailure>,
    /// The parent of the `findings` directory, which holds the stored failures for known bugs.
    /// Defaults to the current directory.
    pub directory: PathBuf,
    /// The liveness guarantees for the stable phase.
    pub liveness: Liveness,
    /// The actions and `sometimes` assertions that a run must reach to avoid the verdict "unknown".
    pub required: Vec<String>,
    /// The obligations of the checks that the system carries out itself.
    pub obligations: Vec<Obligation>,
    /// The text that defines each check, so that a weaker check cannot pass for a fix. A key is
    /// `condition/NAME` or [`Profile::CLUSTER_FILE`].
    pub definitions: BTreeMap<String, String>,
    /// The obligations that a run may leave unchecked.
    pub waivers: Vec<Waiver>,
    /// All `always` and `sometimes` assertions, or `None` if they are only
    /// discovered at run time.
    pub assertions: Option<Vec<Declared>>,
    /// Whether the spec is modelfuzz's own and only guides the search, in which case a run does not
    /// list unreached actions.
    pub has_generic_spec: bool,
    /// The names that the user has given to the nodes, and to any clients and jobs after them.
    pub machine_names: Vec<Option<String>>,
    /// The choices that the user has disabled. Executions skip them, and reports warn about them.
    pub disabled: Disabled,
    /// The choice kinds that have no effect on the system, so that schedulers need not waste time
    /// on them.
    pub unused: Vec<ChoiceKind>,
    /// Whether each execution needs a new thread, because the system may have thread-local seeds.
    pub needs_new_threads: bool,
    /// Whether the user has written a condition over all nodes that must hold after every choice.
    pub has_invariants: bool,
    /// Whether only some nodes may be down at once.
    pub has_fault_budget: bool,
    /// The name of the function with which a node tells clients not to call it, such as
    /// `Node::accepts_call`. `None` if the user cannot write one.
    pub call_filter: Option<&'static str>,
}

impl Profile {
    /// The [definition](Profile::definitions) with everything in a cluster file that is not part of the system.
    pub const CLUSTER_FILE: &str = "cluster-file";

    /// Lists the options that a schedule's configuration chooses.
    pub fn varying_options(&self, description: &Description) -> Vec<TargetOption> {
        [description.varying_options(), self.settings.clone()].concat()
    }

    /// Lists the choice kinds that schedulers never draw.
    pub fn not_drawn(&self) -> Vec<ChoiceKind> {
        let mut kinds = self.unused.clone();
        kinds.extend(&self.disabled.kinds);
        kinds
    }

    /// Returns whether schedulers draw calls.
    pub fn draws_calls(&self) -> bool {
        !self.operations.is_empty() && !self.not_drawn().contains(&ChoiceKind::Call)
    }
}
