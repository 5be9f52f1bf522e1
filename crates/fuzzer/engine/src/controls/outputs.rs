//! The controls that show a library's checks something other than what its nodes have done.

use std::sync::Arc;

use modelfuzz_conformance::{action_of, failures};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, Schedule};
use modelfuzz_core::state::Waiting;
use modelfuzz_core::system::{Control, WrongResult};
use modelfuzz_core::trace::{Event, OBSERVATION, Text, Value, call_number};

use super::{Attempt, Trial, counts};
use crate::execution::{Observer, SetUpError};
use crate::failure::Failure;
use crate::runner::Runner;
use crate::totals::is_informative;

/// The distance of an invented number from the real one. No schedule writes a value that far away.
const INVENTED_OFFSET: i64 = 1_000_003;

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

    let tampering = Tampering::Results(WrongResults {
        operation: runner.execution().operations()[at].name.clone(),
        how,
        calls: Vec::new(),
        first: None,
    });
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

    let tampering = Tampering::Reports(Standstill {
        node,
        reports_left: report,
        fields: Vec::new(),
        is_over: false,
    });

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

/// A change to the events, between the system and the checks.
pub(crate) enum Tampering {
    Results(WrongResults),
    Reports(Standstill),
}

impl Tampering {
    /// Changes an event, and returns whether the checks get to see it.
    pub fn apply(&mut self, event: &mut Event) -> bool {
        match self {
            Tampering::Results(results) => {
                results.apply(event);
                true
            }
            Tampering::Reports(standstill) => standstill.apply(event),
        }
    }
}

/// Changes the results of one operation.
pub(crate) struct WrongResults {
    operation: Text,
    how: WrongResult,
    /// The numbers of its calls.
    calls: Vec<u64>,
    first: Option<Value>,
}

impl WrongResults {
    fn apply(&mut self, event: &mut Event) {
        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                if matches!(event.field("operation"), Some(Value::Str(it) | Value::Constant(it)) if *it == self.operation)
                {
                    self.calls.push(call_number(event));
                }
            }
            Some("Returned") if self.calls.contains(&call_number(event)) => {
                let mut fields = event.fields.iter_mut();
                let Some((_, result)) =
                    fields.find(|(name, it)| name == "result" && is_informative(it))
                else {
                    return;
                };

                match self.how {
                    WrongResult::Invented => invent(result),
                    WrongResult::Repeated => {
                        *result = self.first.get_or_insert_with(|| result.clone()).clone()
                    }
                }
            }
            _ => {}
        }
    }
}

fn invent(value: &mut Value) {
    match value {
        Value::Bool(truth) => *truth = !*truth,
        Value::Int(number) => *number = number.wrapping_add(INVENTED_OFFSET),
        Value::Node(node) => *node = NodeId(u8::from(node.0 == 0)),
        Value::Seq(items) | Value::Set(items) => items.iter_mut().for_each(invent),
        Value::Record(fields) => fields.iter_mut().for_each(|(_, it)| invent(it)),
        _ if *value == Value::NIL => {}
        _ => *value = Value::str("invented"),
    }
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

/// Makes a node seem to take its inputs without doing anything, from some report until it stops waiting for its disk.
pub(crate) struct Standstill {
    node: NodeId,
    reports_left: usize,
    /// Its last state before that.
    fields: Vec<(Text, Value)>,
    is_over: bool,
}

impl Standstill {
    fn apply(&mut self, event: &mut Event) -> bool {
        let is_own = event.node == Some(self.node);
        if self.reports_left > 0 {
            if let Some(report) = &event.report {
                self.reports_left -= 1;
                if let (true, [state]) = (is_own, &report.nodes[..]) {
                    self.fields.clone_from(&state.fields);
                }
            }
            return true;
        }

        // Whatever the other nodes do from now on may depend on the step.
        let Some(report) = event.report.as_mut().filter(|_| is_own && !self.is_over) else {
            return false;
        };
        let report = Arc::make_mut(report);
        report.sent.clear();
        for state in &mut report.nodes {
            state.fields.clone_from(&self.fields);
        }

        self.is_over = report.waiting == Waiting::No;
        true
    }
}
