//! A wait's goals other than calls: after-healing conditions, spec requirements and streams.

use modelfuzz_conformance::{Model, failures};
use modelfuzz_core::CheckError;
use modelfuzz_core::system::Time;

use super::StablePhase;
use crate::failure::Failure;
use modelfuzz_history::Call;

/// The number of rounds for which `P` must hold to satisfy `<>[]P`.
const LASTING_ROUNDS: usize = 16;
const LASTING_ROUNDS_OF_SERVERS: usize = 2;

/// Where a wait falls within its stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Moment {
    BeforeCalls,
    AtEnd,
}

/// A goal that is not met.
pub(super) enum Unmet {
    /// A condition of `Simulation::after_healing`.
    Condition(CheckError),
    /// The spec's `AfterHealing` predicate.
    Predicate,
    /// A stream that lacks items.
    Stream(Box<Call>),
    /// A fairness condition or a property.
    Requirement,
}

/// The progress of one wait.
///
/// Executions are finite, but temporal formulas describe infinite behaviours. The wait therefore
/// assumes that a suffix of the execution repeats forever, and tries several such loops.
pub(super) struct Goals {
    moment: Moment,
    /// The indices of the requirements that no loop has satisfied.
    open: Vec<usize>,
    /// The model's position when the wait began.
    start: usize,
    /// The model's position before the rounds in which `<>[]P` must hold.
    lasting_since: usize,
}

impl Goals {
    pub fn new(phase: &StablePhase<'_>, moment: Moment) -> Goals {
        let model = phase.execution.checked_model();
        let start = model.map_or(0, Model::position);

        let mut open = Vec::new();
        if let Some(model) = model {
            open = model.requirements_without(&phase.outage.nodes());
            // Probing for withheld steps injects new faults, so it must come last.
            open.retain(|index| moment == Moment::AtEnd || !model.is_fairness(*index));
        }

        Goals {
            moment,
            open,
            start,
            lasting_since: start,
        }
    }

    /// Checks the goals after `round` rounds of the wait.
    pub fn first_unmet(
        &mut self,
        phase: &mut StablePhase<'_>,
        round: usize,
    ) -> Result<Option<Unmet>, Failure> {
        // A node with corrupted files may stop serving at any time.
        let missing = phase.missing_nodes();
        if missing != phase.outage.nodes()
            && let Some(model) = phase.execution.checked_model()
        {
            let required = model.requirements_without(&missing);
            self.open.retain(|index| required.contains(index));
        }
        self.check_requirements(phase, round)?;

        // The remaining goals require all nodes.
        if missing.is_empty() {
            let execution = &mut *phase.execution;
            if let Err(error) = execution.system.check_healed() {
                return Ok(Some(Unmet::Condition(error)));
            }
            if let Some(model) = execution.checked_model_mut()
                && !model.is_healed()?
            {
                return Ok(Some(Unmet::Predicate));
            }
            if self.moment == Moment::AtEnd
                && let Some(calls) = &mut execution.calls
                && let Some(stream) = calls.incomplete_stream()?
            {
                return Ok(Some(Unmet::Stream(Box::new(stream))));
            }
        }

        Ok((!self.open.is_empty()).then_some(Unmet::Requirement))
    }

    fn check_requirements(
        &mut self,
        phase: &mut StablePhase<'_>,
        round: usize,
    ) -> Result<(), Failure> {
        if self.open.is_empty() {
            return Ok(());
        }

        let lasting_rounds = match phase.execution.system.status().time {
            _ if self.moment == Moment::BeforeCalls => None,
            // Without timers, the nodes stay as they are until the scheduler disturbs them.
            Time::Timers { waiting, .. } if waiting.is_empty() => None,
            Time::Timers { .. } | Time::Ticks => Some(LASTING_ROUNDS),
            Time::ClusterTicks(_) => Some(LASTING_ROUNDS_OF_SERVERS),
        };
        // The wait must have room for a second attempt.
        let lasting_rounds = lasting_rounds.map(|rounds| rounds.min(phase.limit / 2));
        let has_lasted =
            round > 0 && lasting_rounds.is_some_and(|rounds| round.is_multiple_of(rounds));

        let model = phase.execution.checked_model_mut();
        let model = model.expect("the requirements belong to the model");
        let now = model.position();

        for index in std::mem::take(&mut self.open) {
            let is_fulfilled = if lasting_rounds.is_some() && model.must_last(index) {
                has_lasted && model.fulfils(index, self.lasting_since)?
            } else {
                model.fulfils(index, now)? || model.fulfils(index, self.start)?
            };
            if !is_fulfilled {
                self.open.push(index);
            }
        }

        if has_lasted {
            self.lasting_since = now;
        }
        Ok(())
    }

    /// Ends a wait that has an unmet goal. `wait` describes how the cluster ran.
    ///
    /// # Errors
    ///
    /// Fails unless the only open goals are fair actions that the simulation has withheld.
    pub fn blame(
        self,
        phase: &mut StablePhase<'_>,
        unmet: Unmet,
        wait: &str,
    ) -> Result<(), Failure> {
        let has_stalled = phase.rounds.has_stalled();
        let with_help = |mut failure: Failure| {
            if !has_stalled && !failure.is_setup_error() {
                failure.reason += &failures::more_time();
            }
            failure
        };

        // A fair action that never happens is the likely cause of all other unmet goals.
        let mut suspects = Vec::new();
        let mut property = None;
        if let Some(model) = phase.execution.checked_model_mut() {
            for index in self.open {
                if model.is_fairness(index) {
                    suspects.push((index, model.explain_requirement(index, wait)));
                } else if property.is_none() {
                    property = Some(with_help(model.explain_requirement(index, wait)));
                }
            }
        }

        let other = match unmet {
            Unmet::Condition(error) => Some(explain_condition(error.message(), wait)),
            Unmet::Predicate => {
                let model = phase.execution.checked_model_mut();
                let model = model.expect("the model has the predicate");
                Some(with_help(model.explain_unhealed(wait)))
            }
            Unmet::Stream(call) => Some(explain_stream(&call, wait)),
            Unmet::Requirement => property,
        };

        phase.remove_withheld(&mut suspects)?;
        let fairness = suspects.into_iter().next().map(|(_, failure)| failure);
        match fairness.or(other) {
            Some(failure) => Err(failure),
            None => Ok(()),
        }
    }
}

/// Converts a condition's error message to a failure. The first line is the signature.
fn explain_condition(message: &str, wait: &str) -> Failure {
    let (detail, explanation) = message.split_once('\n').unwrap_or((message, ""));
    let reason = format!("{wait}, but the condition stayed false\n{explanation}");
    Failure::of_liveness(detail, reason)
}

fn explain_stream(call: &Call, wait: &str) -> Failure {
    let last = match call.items.last() {
        Some(item) => format!(
            "the last of its {} items is {}",
            call.items.len(),
            item.value
        ),
        None => "it has no items".to_owned(),
    };
    let reason = format!(
        "{wait}, but the open stream of call {} is still missing an item\n    {}\n{last}",
        call.number,
        call.request()
    );
    Failure::of_liveness("a stream lacks an item", reason)
}
