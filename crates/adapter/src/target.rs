//! A target: an adapter to a system, together with the TLA+ spec of the system.

use std::collections::BTreeMap;

use crate::cluster::System;
use crate::observation::Observe;
use crate::operation::Operations;
use crate::oracle::Selection;
use crate::schedule::Kind;
use crate::schedule::fault::FaultTable;
use crate::{Api, Owner, SpecFiles, TargetError, Variant};

/// The default of [`Options::choices`].
const DEFAULT_CHOICES: usize = 240;

/// The options of an execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// The number of nodes.
    pub nodes: u8,
    /// The maximum number of choices to execute. The rest of a longer schedule is ignored.
    pub choices: usize,
    /// Whether to check executions against the spec.
    pub model: bool,
    /// The oracles that check executions.
    pub oracles: Selection,
    /// The maximum number of model states that may match a trace. The model reports a failure if
    /// more states match.
    pub frontier: usize,
    /// The operator of the root module to use as the view, instead of the view in the
    /// configuration.
    pub view: Option<String>,
    /// Whether views that differ only in the names of nodes count as equal.
    pub symmetry: bool,
    /// Whether to evaluate the spec with both evaluators and compare the results.
    pub compare_evaluators: bool,
    /// The name of the injected bug to enable. Only tests set it.
    pub injected_bug: Option<String>,
    /// Options that only this target has, by name. [`Target::option_help`] describes them.
    pub extra: BTreeMap<String, String>,
}

impl Default for Options {
    /// Returns options for three nodes and 240 choices, which are checked against the spec alone.
    fn default() -> Options {
        Options {
            nodes: 3,
            choices: DEFAULT_CHOICES,
            model: true,
            oracles: Selection::default(),
            frontier: 16,
            view: None,
            symmetry: false,
            compare_evaluators: false,
            injected_bug: None,
            extra: BTreeMap::new(),
        }
    }
}

impl Options {
    /// Returns the value of an option in [`Options::extra`], or `default` if the option is not set.
    pub fn extra_or<'a>(&'a self, name: &str, default: &'a str) -> &'a str {
        self.extra.get(name).map_or(default, String::as_str)
    }

    /// Returns whether an option in [`Options::extra`] has the value `on`.
    ///
    /// # Errors
    ///
    /// Fails if the option is set, but its value is neither `on` nor `off`.
    pub fn is_on(&self, name: &str) -> Result<bool, TargetError> {
        match self.extra_or(name, "off") {
            "on" => Ok(true),
            "off" => Ok(false),
            value => Err(TargetError::invalid_value(name, value, "on or off")),
        }
    }
}

/// An adapter to a system, together with the spec that the system must follow.
///
/// The documentation of the [crate](crate) has a complete example.
pub trait Target {
    /// Returns the name of the target. Its folder under `targets/` and its fuzz target have the
    /// same name.
    fn name(&self) -> &'static str;

    /// Returns the options that apply if the user sets none.
    ///
    /// The keys of [`Options::extra`] are the names of the options that only this target has.
    fn defaults(&self) -> Options {
        Options::default()
    }

    /// Describes each option in [`Options::extra`], as pairs of name and one line of help.
    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns whether the line `# options` of a schedule may set an option of [`Options::extra`].
    ///
    /// Users replay the schedules of strangers. So return `false` for each option that names code
    /// or a file, or that weakens a sandbox. The user must pass these options on the command line.
    ///
    /// By default, a schedule may set `ignore-bug`, `patch-bug`, and the options whose default is
    /// `on`, `off` or a number.
    fn schedule_may_set(&self, option: &str) -> bool {
        let Some(default) = self.defaults().extra.remove(option) else {
            return false;
        };

        matches!(option, "ignore-bug" | "patch-bug")
            || matches!(default.as_str(), "on" | "off")
            || default.parse::<u64>().is_ok()
    }

    /// Returns who is responsible for a panic in the target. Adapters keep the default.
    fn owner(&self) -> Owner {
        Owner::System
    }

    /// Lists the bugs that [`Options::injected_bug`] may name, as pairs of name and description.
    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns the spec for these options.
    ///
    /// # Errors
    ///
    /// Fails if there is no spec for these options, for example for this number of nodes.
    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError>;

    /// Returns the spec of the operations that clients call. Executions then check the results of
    /// all calls, which the system reports with events such as `observe Called`.
    ///
    /// # Errors
    ///
    /// Fails if the spec cannot be read.
    fn api(&self, _: &Options) -> Result<Option<Api>, TargetError> {
        Ok(None)
    }

    /// Lists the names of events that have no action in the spec. The model ignores them.
    ///
    /// Any other event without an action is an error in the target.
    fn ignored_events(&self) -> &'static [&'static str] {
        &[]
    }

    /// Lists the kinds of choice that have no effect on the system. Executions always skip them.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        Vec::new()
    }

    /// Lists the kinds of choice that executions skip because the spec does not describe them, for
    /// example crashes.
    fn left_out_choices(&self, _: &Options) -> Vec<Kind> {
        Vec::new()
    }

    /// Lists the variants of choices that executions skip, for example each loss of power.
    fn left_out_variants(&self, _: &Options) -> Vec<Variant> {
        Vec::new()
    }

    /// Lists known failures, each as a part of its cause, such as `invariant: Durable`.
    ///
    /// Such a failure ends its execution, but the search goes on. `replay` still shows the failure.
    /// An error of the setup or of the spec is never ignored. Neither is a system that hangs or
    /// ends the process of modelfuzz.
    fn ignored_failures(&self, _: &Options) -> Vec<String> {
        Vec::new()
    }

    /// Returns the faults that only this kind of system has. Schedulers draw each fault that is
    /// not unused.
    fn faults(&self) -> FaultTable {
        FaultTable::default()
    }

    /// Returns the operations that clients can call with [`Choice::Call`].
    ///
    /// Schedulers draw calls in the place of writes and reads. If the target has writes or reads,
    /// too, half of them become calls. A [`Cluster`](crate::cluster::Cluster) gets the same
    /// operations with [`with_operations`](crate::cluster::Cluster::with_operations).
    ///
    /// # Errors
    ///
    /// Fails if the declaration of an operation is invalid.
    ///
    /// [`Choice::Call`]: crate::schedule::Choice::Call
    fn operations(&self, _: &Options) -> Result<Operations, TargetError> {
        Ok(Operations::default())
    }

    /// Returns the function that translates events for the oracles that need no spec.
    ///
    /// Without this function, only the spec checks the target.
    fn observe(&self) -> Option<Observe> {
        None
    }

    /// Returns whether a tick lets the whole cluster run and exchange messages.
    ///
    /// If so, the search draws more ticks, and lets crashes and partitions last longer.
    fn ticks_deliver_messages(&self) -> bool {
        false
    }

    /// Returns whether the system takes longer than its model.
    ///
    /// If so, the search computes features after each choice of each schedule, because they take
    /// little of the time.
    fn is_slow(&self) -> bool {
        false
    }

    /// Returns whether the system reports its own hangs as failures.
    ///
    /// If so, libFuzzer and the commands get long timeouts. These timeouts count real time, so a
    /// busy machine could otherwise make a correct system fail.
    fn detects_hangs(&self) -> bool {
        false
    }

    /// Creates a system, such as a [`Cluster`](crate::cluster::Cluster).
    ///
    /// # Errors
    ///
    /// Fails if there is no system for these options.
    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError>;
}

/// Lists the kinds of choice that executions of a target skip or that schedulers do not draw.
pub fn unused(target: &dyn Target, options: &Options) -> Vec<Kind> {
    let mut kinds = target.unused_choices(options);
    kinds.extend(target.left_out_choices(options));

    // The start of an execution reports an error in the operations.
    if !target.operations(options).is_ok_and(|all| !all.is_empty()) {
        kinds.push(Kind::Call);
    }
    kinds
}
