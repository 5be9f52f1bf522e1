//! Runs negative controls, which show that a setup's inputs matter and that its checks are able to fail.
//!
//! A control repeats a passing schedule with a planted defect. There are three ways to notice it:
//!
//! | Control | Noticed if | Module |
//! | --- | --- | --- |
//! | one of a cluster of servers | any check fails | `servers` |
//! | a library loses an input | its correct nodes act differently | `inputs` |
//! | a library's checks see a wrong output | the check for that output fails | `outputs` |

mod inputs;
mod outputs;
mod servers;

use modelfuzz_core::Runtime;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::{Choice, Configuration, NodeRef, Schedule, Unsynced};
use modelfuzz_core::system::{Control, WrongResult};

use crate::execution::{Execution, SetUpError};
use crate::failure::{Failure, KnownFailures};
use crate::panics;
use crate::runner::Runner;
use crate::totals::{Totals, crashes};

/// The number of schedules that a control gets at a time.
pub const ATTEMPTS: usize = 20;

/// The number of further schedules before a library's control counts as missed. They are cheap, and a forgery may
/// rarely matter.
pub const EXTRA_ATTEMPTS: usize = 100;

/// A library's stable phase takes longer than its schedule, so only one in this many attempts has one.
const THOROUGH_INTERVAL: usize = 4;

/// A control with its variants. Noticing one of them is enough.
#[derive(Clone, Debug)]
pub struct Group {
    variants: Vec<Control>,
    /// What holds once it is noticed.
    pub obligation: Obligation,
    /// Whether the system is a library rather than a cluster of servers.
    pub is_of_library: bool,
}

/// One attempt at a control.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trial {
    /// The variant.
    pub control: Control,
    is_thorough: bool,
}

/// The outcome of repeating a schedule with a control.
#[derive(Debug)]
pub enum Attempt {
    /// The defect has had an effect. This names the oracle that has rejected it, or what else has changed.
    Noticed(&'static str),
    /// Nothing has changed, or a known failure has ended the execution.
    Missed,
    /// The defect has caused this setup error.
    Broken(String),
    /// This schedule fails even without the control. It may have more choices than the original.
    Failed(Schedule, Box<Failure>),
}

impl Group {
    fn new(variants: &[Control], execution: &Execution) -> Group {
        let (control, is_of_library) = (variants[0], execution.runtime != Runtime::Processes);
        let claim = if is_of_library && !outputs::is_tampering(control) {
            format!("the nodes act differently if {control}")
        } else {
            format!("a check fails if {control}")
        };

        let (name, help) = (
            control.name(execution.operations()),
            control.help(is_of_library),
        );
        Group {
            variants: variants.to_vec(),
            obligation: Obligation::new(name, Need::Soon, &claim, help),
            is_of_library,
        }
    }

    /// Returns the attempt with this number, counting from 0.
    pub fn trial(&self, number: usize) -> Trial {
        let (round, variant) = (number / self.variants.len(), number % self.variants.len());
        Trial {
            control: self.variants[variant],
            is_thorough: (round + 1).is_multiple_of(THOROUGH_INTERVAL),
        }
    }

    /// Returns whether the control could make a difference in the last execution.
    pub fn is_suited(&self, totals: &Totals) -> bool {
        !self.is_of_library || totals.suits(self.variants[0])
    }

    /// Returns whether the control applies only once some schedule suits it. A library need not store or return anything.
    pub fn is_conditional(&self) -> bool {
        self.is_of_library && matches!(self.variants[0], Control::Wipe | Control::WrongResult(..))
    }
}

/// Derives the controls from a setup.
pub fn list(execution: &mut Execution) -> Vec<Group> {
    let has_stable_calls = execution.has_stable_calls();
    let Some(system) = execution.system_mut().controllable() else {
        return Vec::new();
    };

    let mut controls = system.controls(has_stable_calls);
    if execution.runtime != Runtime::Processes {
        controls.retain(|control| is_enabled(*control, execution));
        controls.extend(of_checks(execution));
    } else if execution.profile().api.is_some() && execution.calls.is_none()
        || !execution.selection.has(OracleKind::Liveness)
    {
        return Vec::new();
    }

    let name = |control: &Control| control.name(execution.operations());
    let groups = controls.chunk_by(|one, other| name(one) == name(other));
    groups
        .map(|variants| Group::new(variants, execution))
        .collect()
}

/// Returns whether schedules have the fault that a library's control is about.
fn is_enabled(control: Control, execution: &Execution) -> bool {
    let (profile, faults) = (execution.profile(), execution.text_format().faults);
    let is_drawn = |word| {
        !profile
            .not_drawn()
            .iter()
            .any(|it| faults.word(*it) == word)
    };

    match control {
        Control::Wipe => crashes(profile),
        Control::NoForgeries => is_drawn("forge"),
        Control::NoEquivocation => is_drawn("twin"),
        _ => true,
    }
}

/// Lists the controls for a library's API spec and its urgent actions.
fn of_checks(execution: &Execution) -> Vec<Control> {
    let (profile, mut controls) = (execution.profile(), Vec::new());
    if let (Some(api), Some(calls)) = (&profile.api, &execution.calls) {
        // One action may ignore its result, such as the revision of a write, but not all of them.
        let ignores_all = !calls.monitor.restricts_results();
        for (at, operation) in profile.operations.iter().enumerate() {
            if calls.monitor.restricts_result(&operation.name)
                || ignores_all && !api.unchecked.contains(&*operation.name)
            {
                let variants = [WrongResult::Invented, WrongResult::Repeated];
                controls.extend(variants.map(|it| Control::WrongResult(at, it)));
            }
        }
    }

    let checks_spec =
        execution.model().is_some() && execution.selection.has(OracleKind::Conformance);
    if checks_spec && !profile.matching.urgent.is_empty() {
        controls.push(Control::WithheldStep);
    }
    controls
}

/// Repeats a schedule with a control.
///
/// # Errors
///
/// Fails like [`Runner::run`] if the setup is invalid even without the control.
pub fn attempt(
    runner: &mut Runner<'_>,
    trial: Trial,
    schedule: &Schedule,
) -> Result<Attempt, SetUpError> {
    // A control belongs to the system of one cluster size.
    runner.resize(Configuration::of(&schedule.0))?;

    if runner.execution().runtime == Runtime::Processes {
        servers::attempt(runner, trial.control, schedule)
    } else if outputs::is_tampering(trial.control) {
        outputs::attempt(runner, trial, schedule)
    } else {
        panics::set_control(Some(trial.control));
        let result = inputs::attempt(runner, trial, schedule);
        panics::set_control(None);
        result
    }
}

/// Calls a function while the system has a control.
fn with_control<T>(
    runner: &mut Runner<'_>,
    control: Control,
    run: impl FnOnce(&mut Runner<'_>) -> T,
) -> T {
    // A system that cannot start again after a panic has no controls.
    let set = |runner: &mut Runner<'_>, control| {
        if let Some(system) = runner.execution_mut().system_mut().controllable() {
            system.set_control(control);
        }
    };

    set(runner, Some(control));
    let result = run(runner);
    set(runner, None);
    result
}

/// Returns whether a search would report a failure.
fn counts(failure: &Failure, runner: &Runner<'_>) -> bool {
    let known = KnownFailures::of(runner.execution().profile());
    !failure.is_interruption() && known.entry(&failure.signature).is_none()
}

/// Returns the choices that take all nodes down, and those that restart them.
fn crashes_and_restarts(execution: &Execution) -> [Vec<Choice>; 2] {
    let power_failure = Choice::Crash {
        node: NodeRef(0),
        unsynced: Unsynced::Lost,
    };
    let unsynced = if execution.profile().disabled.contains(power_failure) {
        Unsynced::Kept
    } else {
        Unsynced::Lost
    };

    let nodes = (0..execution.nodes()).map(|index| NodeRef::to(NodeId(index)));
    let crashes = nodes.clone().map(|node| Choice::Crash { node, unsynced });
    let restarts = nodes.map(|node| Choice::Restart { node });
    [crashes.collect(), restarts.collect()]
}
