//! The stable phase: after the schedule, the cluster runs without new faults and must make progress.
//!
//! The phase has one or two stages. If the schedule left an [outage](outage) that the target
//! tolerates, the first stage keeps it in place. The final stage runs with all nodes. Each stage
//! waits for three things in turn:
//!
//! 1. The after-healing conditions and the spec's properties hold. These come before each operation, because a new
//!    call could repair a lost update.
//! 2. Client [calls](calls) succeed.
//! 3. The conditions hold again, no fair action stays enabled, and streams have all their items.
//!
//! In the final stage, servers also undergo their [checks without a spec](system_checks): they
//! compare their replicas before the calls, must answer after them, and restart at the very end.

mod attempts;
mod calls;
mod expected_errors;
mod goals;
mod livelock;
mod outage;
mod rounds;
mod shortened;
mod system_checks;
mod withheld;

use modelfuzz_conformance::Model;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{PendingLinks, StableCheck, Time};
use modelfuzz_core::trace::Text;
use modelfuzz_core::{Disabled, Runtime};

use super::{Execution, Observer};
use crate::failure::{Failure, LIVENESS};
use crate::verdict::obligations::{MINORITY, stable_call};
use attempts::Attempts;
use goals::{Goals, Moment};
use livelock::{Cut, Exchange};
use outage::Outage;
use rounds::Rounds;

pub(super) use calls::select_operations;
pub use shortened::ShortPhase;

/// The safety factor applied to the expected length of a wait, to avoid blaming a slow system.
const PATIENCE: usize = 4;

/// The default expected length of a wait, in rounds.
const ROUNDS_OF_TICKS: usize = 200;
const ROUNDS_OF_TIMERS: usize = 500;

/// One minute at a cluster file's default tick length.
const ROUNDS_OF_SERVERS: usize = 15;

/// The result of a wait that would prove nothing, and of the rest of its stage.
const EXCUSED: Checked = Checked::Skipped(Text::Borrowed(
    "the system does not promise progress after the schedule's faults",
));

/// The result of a wait in which a call got an expected error that may be an outage.
const MAYBE_UNAVAILABLE: Checked =
    Checked::Skipped(Text::Borrowed("an expected error may have been an outage"));

/// The advice for a server that fails a check in the empty schedule.
const SUSPECT_SETUP: &str = "help: this happens without any fault, so suspect the cluster file first: \
    the requests, their `result` filters and error patterns, and the `[check]` table";

/// Makes and checks the choices that follow the schedule.
struct StablePhase<'a> {
    execution: &'a mut Execution,
    observer: &'a mut dyn Observer,
    /// The index of the next choice. Only choices with an effect count.
    index: usize,
    /// The choices disabled for schedules. The phase may still need some of them.
    disabled: Disabled,
    /// The number of rounds that a wait should take at most.
    expected: usize,
    /// The number of rounds after which a wait fails.
    limit: usize,
    outage: Outage,
    rounds: Rounds,
    attempts: Attempts,
    exchange: Exchange,
    cut: Cut,
    /// A buffer for the links that have messages.
    links: PendingLinks,
}

impl Execution {
    /// Returns whether a stable phase would check anything.
    pub(crate) fn has_stable_phase(&self) -> bool {
        self.has_liveness_goal() && self.selection.has(OracleKind::Liveness)
    }

    /// Like [`Execution::has_stable_phase`], but ignores whether the oracle is enabled.
    pub(crate) fn has_liveness_goal(&self) -> bool {
        self.profile.liveness.has_conditions
            || !self.stable_operations.is_empty()
            || self
                .calls
                .as_ref()
                .is_some_and(|calls| calls.awaits_streams)
            || self.checked_model().is_some_and(Model::has_liveness)
    }

    /// Returns whether the options turn off the stable phase, or the spec's part in it.
    pub(crate) fn lacks_liveness_oracle(&self) -> bool {
        !self.selection.has(OracleKind::Liveness) || self.has_spec && self.checked_model().is_none()
    }

    /// Returns whether the stable phase waits for anything during an outage.
    pub(crate) fn has_goal_in_outage(&self) -> bool {
        let has_property = self.checked_model().is_some_and(Model::has_liveness);
        self.has_stable_phase() && (has_property || !self.stable_operations.is_empty())
    }

    /// Returns whether some operation must succeed after healing.
    pub fn has_stable_calls(&self) -> bool {
        self.has_stable_phase() && !self.stable_operations.is_empty()
    }

    /// Returns whether a search may skip some stable phases.
    ///
    /// A library's stable phase takes longer than its schedule, and a spec catches most bugs in
    /// individual steps. Without a spec, the phase is often the main check. For servers it is
    /// cheap.
    pub fn may_skip_stable_phase(&self) -> bool {
        self.checked_model().is_some() && self.runtime != Runtime::Processes
    }

    /// Runs the stable phase after a schedule of `count` choices. Returns the number of its choices.
    pub(super) fn run_stable_phase(
        &mut self,
        count: usize,
        observer: &mut dyn Observer,
    ) -> Result<usize, Failure> {
        self.run_part(count, observer, |phase| phase.run())
    }

    /// Like [`Execution::run_stable_phase`], but stops before the first call, and does nothing if the schedule has left an
    /// outage. Most stalls show here, because a call or an election would end them. The whole phase begins with the same
    /// choices, so it has the same failure.
    pub(crate) fn run_first_wait(
        &mut self,
        count: usize,
        observer: &mut dyn Observer,
    ) -> Result<usize, Failure> {
        self.run_part(count, observer, |phase| {
            if phase.execution.has_stable_calls() && phase.select_outage()?.is_empty() {
                phase.repair()?;
                phase.wait_for_goals(Moment::BeforeCalls)?;
            }
            Ok(())
        })
    }

    fn run_part(
        &mut self,
        count: usize,
        observer: &mut dyn Observer,
        part: fn(&mut StablePhase<'_>) -> Result<(), Failure>,
    ) -> Result<usize, Failure> {
        if !self.has_stable_phase() {
            return Ok(0);
        }

        let expected = self.expected_rounds();
        let mut limit = expected.saturating_mul(PATIENCE);
        if let Some(short) = self.short_phase {
            limit = short.limit(limit);
        }

        let mut phase = StablePhase {
            disabled: self.profile.disabled.clone(),
            expected: expected.min(limit),
            limit,
            execution: self,
            observer,
            index: count,
            outage: Outage::default(),
            rounds: Rounds::default(),
            attempts: Attempts::default(),
            exchange: Exchange::default(),
            cut: Cut::Unused,
            links: PendingLinks::default(),
        };

        let result = part(&mut phase);
        if let Some(processes) = phase.execution.system.processes() {
            processes.report_spinning_thread(result.is_err());
        }

        if let Err(mut failure) = result {
            phase.exchange.explain(&mut failure);
            let mut failure = phase.execution.with_notes(failure);
            if !failure.signature.needs_stable_phase() {
                failure.obligation.get_or_insert(LIVENESS.into());
            }

            let is_about_replies =
                !failure.is_setup_error() && !failure.signature.is_server_crash();
            if count == 0 && is_about_replies && phase.execution.runtime == Runtime::Processes {
                failure.reason = format!("{}\n{SUSPECT_SETUP}", failure.reason.trim_end());
            }

            // Failures name the last choice of the schedule, because the later choices are not stored.
            (failure.choice, failure.is_in_stable_phase) = (count.checked_sub(1), true);
            return Err(failure);
        }
        Ok(phase.index - count)
    }

    fn expected_rounds(&self) -> usize {
        let of_spec = self.checked_model().and_then(Model::stable_rounds);
        let default = match self.system.status().time {
            Time::Ticks => ROUNDS_OF_TICKS,
            Time::Timers { .. } => ROUNDS_OF_TIMERS,
            Time::ClusterTicks(_) => ROUNDS_OF_SERVERS,
        };
        of_spec.or(self.profile.liveness.rounds).unwrap_or(default)
    }

    /// Returns the model if its states are reliable. Without the `conformance` oracle, the model
    /// may have stopped at an earlier event.
    fn checked_model(&self) -> Option<&Model> {
        self.model()
            .filter(|_| self.selection.has(OracleKind::Conformance))
    }

    fn checked_model_mut(&mut self) -> Option<&mut Model> {
        let is_checked = self.selection.has(OracleKind::Conformance);
        self.model_mut().filter(|_| is_checked)
    }
}

impl StablePhase<'_> {
    fn run(&mut self) -> Result<(), Failure> {
        let outage = self.select_outage()?;
        if !outage.is_empty() {
            let checked = self.run_stage(outage)?;
            if self.execution.has_goal_in_outage() {
                self.observer.checked(MINORITY, &checked);
            }
        }
        let checked = self.run_stage(Outage::default())?;
        self.observer.checked(LIVENESS, &checked);

        self.wait_for_check(StableCheck::Availability)?;
        if checked == Checked::Held {
            self.wait_for_listeners()?;
        }
        self.wait_for_check(StableCheck::Test)?;
        if self
            .execution
            .short_phase
            .is_none_or(|short| short.has_restart_check)
        {
            self.wait_for_check(StableCheck::Restart)?;
        }
        Ok(())
    }

    fn run_stage(&mut self, outage: Outage) -> Result<Checked, Failure> {
        self.outage = outage;
        self.rounds = Rounds::default();
        self.repair()?;

        let operations = self.execution.stable_operations.clone();
        if !operations.is_empty()
            && let skipped @ Checked::Skipped(_) = self.wait_for_goals(Moment::BeforeCalls)?
        {
            return Ok(skipped);
        }

        if self.outage.is_empty() {
            self.wait_for_check(StableCheck::Replicas)?;
        }

        for (position, operation) in operations.into_iter().enumerate() {
            if position > 0
                && let skipped @ Checked::Skipped(_) = self.wait_for_goals(Moment::BeforeCalls)?
            {
                return Ok(skipped);
            }

            let checked = self.wait_for_calls(operation)?;
            if checked != Checked::Held {
                return Ok(checked);
            }

            if self.outage.is_empty() {
                let name = stable_call(&self.execution.operations()[operation].name);
                let reason = "`ServingNodes` is empty";
                let checked = Checked::held_if(self.attempts.is_served(), reason);
                self.observer.checked(&name, &checked);
            }
        }

        self.wait_for_goals(Moment::AtEnd)
    }

    /// Lets the cluster run until all goals are met.
    ///
    /// # Errors
    ///
    /// Fails if a goal is still open at the limit or when the nodes are idle, or if another check
    /// fails before that.
    fn wait_for_goals(&mut self, moment: Moment) -> Result<Checked, Failure> {
        self.restore_cut();
        let start = self.now();
        let mut goals = Goals::new(self, moment);

        for round in 0.. {
            let Some(unmet) = goals.first_unmet(self, round)? else {
                break;
            };

            let is_over = match self.is_over(round) {
                Ok(is_over) => is_over || self.rounds.is_idle(),
                Err(skipped) => return Ok(skipped),
            };
            if self.is_excused(round, is_over)? {
                return Ok(EXCUSED);
            }
            if is_over {
                goals.blame(self, unmet, &self.describe_wait(start))?;
                break;
            }
            self.pass_round()?;
        }
        Ok(Checked::Held)
    }

    /// Retries an operation on all reachable nodes until it succeeds.
    fn wait_for_calls(&mut self, operation: usize) -> Result<Checked, Failure> {
        self.restore_cut();
        let start = self.now();
        self.attempts = Attempts::new(operation);

        for round in 0.. {
            if !self.make_due_calls(round)? {
                return Ok(Checked::Undecided(
                    "the execution ran out of call numbers".into(),
                ));
            }
            let Some(missing) = self.missing_call()? else {
                break;
            };

            let is_over = match self.is_over(round) {
                Ok(is_over) => is_over,
                Err(skipped) => return Ok(skipped),
            };
            if self.is_excused(round, is_over)? {
                return Ok(EXCUSED);
            }
            if is_over {
                if self.report_unusual_error(missing) {
                    return Ok(MAYBE_UNAVAILABLE);
                }
                return Err(self.explain_missing_call(missing, &self.describe_wait(start)));
            }
            self.pass_round()?;
        }
        Ok(Checked::Held)
    }

    /// Returns whether the system no longer guarantees progress. Evaluating the spec is slow, so
    /// most rounds skip this check.
    fn is_excused(&mut self, round: usize, is_over: bool) -> Result<bool, Failure> {
        if !is_over && !round.is_power_of_two() {
            return Ok(false);
        }

        // Call the other nodes even if they cannot guarantee progress without the corrupted node,
        // because their reads can reveal data loss.
        let nodes = if is_over || round >= self.expected {
            self.missing_nodes()
        } else {
            self.outage.nodes()
        };
        Ok(!self.tolerates(&nodes)?)
    }

    /// Applies a choice even if it is disabled. Returns whether it had an effect.
    fn apply(&mut self, choice: Choice) -> Result<bool, Failure> {
        if self
            .execution
            .must_stop
            .as_ref()
            .is_some_and(|must_stop| must_stop())
        {
            return Err(Failure::interruption());
        }

        let own = &mut (&mut self.attempts, &mut self.exchange);
        // A report has no use for a million further deliveries.
        let outer: &mut dyn Observer = match self.cut {
            Cut::Lifted(_) => &mut (),
            _ => &mut *self.observer,
        };
        let has_effect = self
            .execution
            .force(self.index, choice, &mut (own, outer))?;
        self.examine_results();

        if has_effect {
            self.index += 1;
            self.rounds.wake();
        }
        Ok(has_effect)
    }
}
