//! Plans, which say how a schedule begins and who makes its other choices.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Rng, Schedule};
use modelfuzz_core::system::Control;

use super::stable_share::Due;
use crate::controls::Trial;

/// How a plan runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// With all checks, but without features.
    Checks,
    /// With features.
    Features,
    /// With features and goals, because it comes from a file.
    Stored,
    /// As an attempt of the directed search.
    Attempt,
    /// Like a stored schedule, because the directed search has reached a goal with it.
    Arrival,
    /// With a planted defect, which some check must notice.
    Control(Trial),
}

/// The next schedule. Its length is known, but the execution makes most of its choices.
#[derive(Debug)]
pub struct Plan {
    pub(super) schedule: Schedule,
    /// The number of choices that come from an earlier schedule, and the node with their rarest feature.
    pub(super) repeated: usize,
    pub(super) focus: Option<NodeId>,
    /// The number of choices that are known before the execution.
    pub(super) decided: usize,
    pub(super) mode: Mode,
    /// The position of the stage that has made the plan.
    pub(super) stage: Option<usize>,
    /// The index of the scheduler that makes the other choices.
    pub(super) scheduler: usize,
    /// Whether the stable phase must run, even if the search would skip it to save time.
    pub(super) needs_stable_phase: bool,
    /// What follows the schedule, if that was decided with its ticket.
    pub(super) due: Option<Due>,
    pub(super) skips_restart_check: bool,
    pub(super) has_releases: bool,
    /// Whether it begins with the input that libFuzzer has selected.
    pub(super) is_selected: bool,
    /// Whether it is a part of an undecided schedule.
    pub is_shortening: bool,
    pub(super) rng: Rng,
}

impl Plan {
    /// Creates a plan that needs no scheduler.
    pub(super) fn fixed(choices: Vec<Choice>, mode: Mode) -> Plan {
        Plan {
            repeated: 0,
            focus: None,
            decided: choices.len(),
            schedule: Schedule(choices),
            mode,
            stage: None,
            scheduler: 0,
            needs_stable_phase: false,
            due: None,
            skips_restart_check: false,
            has_releases: false,
            is_selected: false,
            is_shortening: false,
            rng: Rng::new(0),
        }
    }

    /// Creates a plan that checks a schedule without features. Unless it needs a stable phase, it gets one only as
    /// often as other plans.
    pub fn replay(schedule: Schedule, needs_stable_phase: bool) -> Plan {
        Plan {
            needs_stable_phase,
            ..Plan::fixed(schedule.0, Mode::Checks)
        }
    }

    /// Returns whether the plan counts against a limit of runs. The directed search makes many short plans that do not.
    pub fn is_a_run(&self) -> bool {
        matches!(self.mode, Mode::Checks | Mode::Features)
    }

    /// Returns whether the plan is a negative control. Its schedule is no input, since it fails only with the defect.
    pub fn is_control(&self) -> bool {
        self.control().is_some()
    }

    /// Returns the negative control, if the plan is one.
    pub fn control(&self) -> Option<Control> {
        match self.mode {
            Mode::Control(trial) => Some(trial.control),
            _ => None,
        }
    }

    /// Returns whether a scheduler makes the choices, without any from an earlier schedule.
    pub(super) fn is_new(&self) -> bool {
        self.repeated == 0 && self.decided < self.schedule.0.len()
    }

    /// Returns the schedule. Choices that the execution has not made are `heal`.
    pub fn schedule(&self) -> &Schedule {
        &self.schedule
    }
}
