//! The controls that show a library's checks something other than what its nodes have done.

use modelfuzz_conformance::{action_of, failures};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, Schedule};
use modelfuzz_core::system::Control;
use modelfuzz_core::trace::Event;

use super::{Attempt, Trial, counts};
use crate::execution::{Observer, SetUpError, Tampering};
use crate::failure::Failure;
use crate::runner::Runner;

pub(super) fn is_tampering(control: Control) -> bool {
    matches!(control, Control::WrongResult(..) | Control::WithheldStep)
}

pub(super) fn attempt(
    runner: &mut Runner<'_>,
    trial: Trial,
    schedule: &Schedule,
) -> Result<Attempt, SetUpError> {
    let Control::WrongResult(at, how) = trial.control else {
        return withhold_step(runner, &schedule.0);
    };

    let tampering = Tampering::results(runner.execution().operations()[at].name.clone(), how);
    Ok(match run(runner, &schedule.0, Some(tampering), &mut ()) {
        Ok(Some(failure)) if counts(&failure, runner) => Attempt::Noticed(failure.signature.oracle),
        Ok(_) => Attempt::Missed,
        // The checker has read the result, and cannot make sense of it.
        Err(_) => Attempt::Noticed("the result is invalid"),
    })
}

fn withhold_step(runner: &mut Runner<'_>, choices: &[Choice]) -> Result<Attempt, SetUpError> {
    let mut steps = UrgentSteps {
        urgent: runner.execution().profile().matching.urgent.clone(),
        reports: 0,
        latest: None,
        last_step: None,
    };
    run(runner, choices, None, &mut steps)?;
    let Some((report, node)) = steps.last_step else {
        return Ok(Attempt::Missed);
    };

    let tampering = Tampering::standstill(node, report);

    // Any other mismatch would only show that the reports no longer fit together.
    let is_omission = |failure: &Failure| {
        let mut urgent = steps.urgent.iter();
        urgent.any(|name| failure.signature == failures::omitted_action(name))
    };
    Ok(match run(runner, choices, Some(tampering), &mut ()) {
        Ok(Some(failure)) if is_omission(&failure) && counts(&failure, runner) => {
            Attempt::Noticed(failure.signature.oracle)
        }
        _ => Attempt::Missed,
    })
}

/// Runs choices without a stable phase.
fn run(
    runner: &mut Runner<'_>,
    choices: &[Choice],
    tampering: Option<Tampering>,
    observer: &mut dyn Observer,
) -> Result<Option<Failure>, SetUpError> {
    runner.execution_mut().tampering = tampering;
    let result = runner.run_with(Configuration::of(choices), |it| {
        it.begin_with(choices, observer)
    });
    runner.execution_mut().tampering = None;
    result
}

/// Finds the last report in which the spec takes an urgent step.
struct UrgentSteps {
    urgent: Vec<&'static str>,
    /// The number of reports so far, and the node of the latest one.
    reports: usize,
    latest: Option<NodeId>,
    /// The number of reports before that step, and its node.
    last_step: Option<(usize, NodeId)>,
}

impl Observer for UrgentSteps {
    fn event(&mut self, event: &Event) {
        if event.report.is_some() {
            (self.reports, self.latest) = (self.reports + 1, event.node);
        }
    }

    fn inferred(&mut self, action: &str, _: Option<NodeId>) {
        if let Some(node) = self
            .latest
            .filter(|_| self.urgent.contains(&action_of(action)))
        {
            self.last_step = Some((self.reports - 1, node));
        }
    }
}
