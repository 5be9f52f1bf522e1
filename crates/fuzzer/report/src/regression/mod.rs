//! Decides what has become of a stored failure after the code has changed.
//!
//! A choice such as `deliver n1->n2` means something else as soon as n1 sends one more message, so a
//! schedule that passes proves little. [`check`] therefore tries, in order:
//!
//! 1. the schedule as it is written;
//! 2. following its [`Script`], which identifies messages by their contents;
//! 3. following variations of the script;
//! 4. random schedules, if the spec has not yet seen all recorded events again.
//!
//! If nothing fails, "fixed" still needs evidence: the recorded check has run and held with the
//! recorded settings, and the scenario has taken place, with operations that still succeed and nodes that
//! still report the same fields and events. A server must also have changed, and must now serve the call that
//! failed.

mod calls;
mod follower;
mod observed;
mod script;
mod setup;
mod similarity;
mod unrecorded;
mod variations;

use modelfuzz_core::schedule::{Choice, Rng, Schedule};
use modelfuzz_core::{Runtime, without_numbers};

pub use calls::{CallOutcome, RecordedCall};
pub use observed::reported_fields;
pub use script::{Message, Recorder, Script, Step};
pub use setup::{RecordedSetup, check_hashes, is_involved};
pub use unrecorded::Unrecorded;

use calls::Retries;
use follower::{Attempt, Gap, Manner, Missing, follow};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::{CRASH, Failure, KnownFailures, Signature};
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::scheduler::Factory;
use observed::Observed;

/// The start of the line with which a user sets [`StoredFailure::fixed_at`].
pub const FIXED_AT: &str = "# fixed at choice ";

/// A failure that an earlier version of the system had.
#[derive(Clone, Debug)]
pub struct StoredFailure<'a> {
    /// The schedule that failed.
    pub schedule: &'a Schedule,
    /// What its choices acted on.
    pub script: &'a Script,
    /// The failure signature.
    pub signature: &'a str,
    /// See [`Failure::obligation`].
    pub obligation: Option<&'a str>,
    /// The options and settings with which it failed.
    pub setup: RecordedSetup,
    /// The calls that the schedule made, in order.
    pub calls: Vec<RecordedCall<'a>>,
    /// The index of the choice during which the failure occurred, unless it was in the stable phase.
    pub last_choice: Option<usize>,
    /// The [`reported_fields`] and the names of the checked events, if the spec found the failure.
    pub reported: &'a [String],
    /// The 1-based number of the choice that, according to the user, a fix has made impossible.
    pub fixed_at: Option<usize>,
}

/// What has become of a stored failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// An execution fails with the recorded signature.
    StillFails,
    /// No execution has the recorded signature, but one fails with another.
    FailsDifferently,
    /// The recorded scenario still takes place, and neither it nor its variations fail.
    Fixed,
    /// Nothing fails, but the recorded scenario no longer takes place. Either a fix or an unrelated
    /// change can cause this.
    NoLongerApplies,
    /// Nothing fails, but the check that found the failure did not run or reached a limit, or the
    /// settings have changed.
    Unchecked,
}

/// The result of [`check`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The verdict.
    pub verdict: Verdict,
    /// The schedule that fails or, if none does, the one that comes closest to the recording.
    pub schedule: Schedule,
    /// The verdict and its reasons, in one or more lines. It quotes the stored file, so it may
    /// contain control characters.
    pub text: String,
}

/// Tries to reproduce a stored failure. Raises the runner's choice limit if the outcome's schedule
/// needs it.
///
/// # Errors
///
/// Fails like [`Runner::run`].
pub fn check(runner: &mut Runner<'_>, stored: StoredFailure<'_>) -> Result<Outcome, SetUpError> {
    let mut recorder = Recorder::default();
    let mut observed = Observed::default();
    let failure = runner.run(stored.schedule, &mut (&mut recorder, &mut observed))?;
    let now = recorder.into_script(stored.schedule);
    let mut pairs = stored.script.0.iter().zip(&now.0);
    let divergence = pairs.position(|(then, now)| then != now);

    let mut check = Check {
        known: KnownFailures::of(runner.execution().profile()),
        runner,
        stored,
        observed,
        other_failures: Vec::new(),
    };
    let plain = Attempt {
        schedule: check.stored.schedule.clone(),
        failure,
        gap: None,
    };
    let mut outcome = check.run(plain, divergence.is_some())?;

    if let Some(index) = divergence {
        outcome.text = format!(
            "note: the execution diverges from the recording at {}\n{}",
            check.name_choice(index),
            outcome.text
        );
    }

    let lost_report = check.lost_report();
    let (runner, stored) = (check.runner, check.stored);
    runner.allow_choices(outcome.schedule.0.len());

    // No fix can have prevented the scenario in a system that has not changed.
    let needs_evidence = outcome.verdict == Verdict::Fixed
        || outcome.verdict == Verdict::NoLongerApplies && stored.setup.has_same_system;
    if needs_evidence
        && let Some(text) = runner
            .evidence(&outcome.schedule)?
            .unknown_replay(stored.signature, stored.obligation)
            .or_else(|| stored.setup.change(runner, stored.schedule))
            .or(lost_report)
    {
        (outcome.verdict, outcome.text) = (Verdict::Unchecked, text.trim_end().to_owned());
    }
    Ok(outcome)
}

/// Returns how many variations are tried.
fn budget(runtime: Runtime) -> usize {
    if runtime.is_slow() { 30 } else { 100 }
}

struct Check<'a, 't> {
    runner: &'a mut Runner<'t>,
    stored: StoredFailure<'a>,
    known: KnownFailures,
    observed: Observed,
    /// The schedules that failed with a signature that is neither the recorded one nor known.
    other_failures: Vec<Schedule>,
}

impl Check<'_, '_> {
    fn run(&mut self, plain: Attempt, has_diverged: bool) -> Result<Outcome, SetUpError> {
        if self.reproduces(&plain) {
            return Ok(still_fails(plain, "with the stored schedule"));
        }

        let mut followed = Vec::new();
        if has_diverged {
            for delivers_unrecorded in [false, true] {
                let manner = Manner {
                    delivers_unrecorded,
                    runs_stable_phase: true,
                };
                let attempt = follow(self.runner, self.stored.script, manner, &mut self.observed)?;
                if self.reproduces(&attempt) {
                    return Ok(still_fails(
                        attempt,
                        "when the recorded messages are followed",
                    ));
                }
                followed.push(attempt);
            }
        }

        // Search even without a divergence, because the script cannot show a longer timeout.
        let count = budget(self.runner.target().description().runtime);
        if let Some(attempt) = self.search(count)? {
            return Ok(still_fails(
                attempt,
                "in a variation of the stored schedule",
            ));
        }

        if let Some(attempt) = self.look_for_lost_actions(count)? {
            return Ok(still_fails(attempt, "in a random schedule"));
        }

        let progress = |attempt: &Attempt| attempt.gap.as_ref().map_or(usize::MAX, |gap| gap.index);
        let closest = followed.into_iter().max_by_key(progress).unwrap_or(plain);
        let refusal = self.refused_call(&closest.schedule)?;
        Ok(self.conclude(closest, refusal, count))
    }

    /// Returns the first variation that reproduces the failure.
    fn search(&mut self, count: usize) -> Result<Option<Attempt>, SetUpError> {
        let execution = self.runner.execution();
        let faults = execution.text_format().faults;
        let scripts = variations::of(self.stored.script, execution.nodes(), faults, count);
        let runs_stable_phase = Signature::parse(self.stored.signature)
            .is_some_and(|it| it.needs_stable_phase())
            || !execution.may_skip_stable_phase();

        for (index, script) in scripts.iter().enumerate() {
            let manner = Manner {
                delivers_unrecorded: index.is_multiple_of(2),
                runs_stable_phase,
            };
            let attempt = follow(self.runner, script, manner, &mut self.observed)?;
            if self.reproduces(&attempt) {
                return Ok(Some(attempt));
            }
        }
        Ok(None)
    }

    /// Runs random schedules until every recorded event has been checked again, because a fix often
    /// prevents the rejected event in the whole scenario. Returns one that reproduces the failure.
    fn look_for_lost_actions(&mut self, count: usize) -> Result<Option<Attempt>, SetUpError> {
        let factory = Factory::new(self.runner.target(), self.runner.execution().profile());
        let rng = &mut Rng::new(0);

        for _ in 0..count {
            if self.lost_report().is_none() {
                break;
            }

            // The event may depend on an option that varies between schedules.
            let length = self.runner.options().usual_choices();
            let mut schedule = factory.random_schedule(rng, length);
            if let Some(&configure @ Choice::Configure(_)) = self.stored.schedule.0.first() {
                schedule.0.insert(0, configure);
                schedule.0.truncate(length);
            }

            let mut observed = Observed::default();
            let failure = self.runner.run(&schedule, &mut observed)?;
            self.observed.actions.extend(observed.actions);

            let attempt = Attempt {
                schedule,
                failure,
                gap: None,
            };
            if self.reproduces(&attempt) {
                return Ok(Some(attempt));
            }
        }
        Ok(None)
    }

    /// Returns whether an attempt has the recorded failure, and remembers any other new failure.
    fn reproduces(&mut self, attempt: &Attempt) -> bool {
        let Some(failure) = &attempt.failure else {
            return false;
        };
        if has_signature(failure, self.stored.signature) {
            return true;
        }

        if self.known.entry(&failure.signature).is_none() {
            self.other_failures.push(attempt.schedule.clone());
        }
        false
    }

    /// Reaches the verdict once no attempt has reproduced the failure.
    fn conclude(&self, closest: Attempt, refusal: Option<Gap>, variations: usize) -> Outcome {
        // A known failure counts only here, where it may have cut the scenario short.
        if !self.other_failures.is_empty() || closest.failure.is_some() {
            let schedule = self.other_failures.first().unwrap_or(&closest.schedule);
            return Outcome {
                verdict: Verdict::FailsDifferently,
                schedule: schedule.clone(),
                text: format!(
                    "fails differently: the recorded failure was {}",
                    self.stored.signature
                ),
            };
        }

        let searched = format!("the failure does not occur in {variations} variations either");
        let gap = closest.gap.filter(|gap| !self.is_unresolved_panic(gap));
        let (verdict, text) = match gap.or_else(|| self.lost_success()).or(refusal) {
            None => (
                Verdict::Fixed,
                format!("fixed: the recorded scenario passes, and {searched}"),
            ),
            Some(gap)
                if self
                    .stored
                    .fixed_at
                    .is_some_and(|number| number <= gap.index + 1) =>
            {
                (
                    Verdict::Fixed,
                    format!(
                        "fixed: the file confirms that a fix prevents the scenario, and {searched}"
                    ),
                )
            }
            Some(gap) => (Verdict::NoLongerApplies, self.explain(&gap, variations)),
        };
        Outcome {
            verdict,
            schedule: closest.schedule,
            text,
        }
    }

    /// Finds a recorded call whose operation has not succeeded in any attempt. The call itself need not
    /// succeed again, because many fixes delay or refuse it.
    fn lost_success(&self) -> Option<Gap> {
        let mut recorded = self.stored.calls.iter();
        let call = recorded.find(|call| {
            matches!(call.outcome, CallOutcome::Returned { .. })
                && !self.observed.operations.contains(call.operation)
        })?;

        Some(Gap {
            index: call.index,
            missing: Missing::Success(call.operation.to_owned()),
        })
    }

    /// Finds the call with which a server failed, if it now gets no result. An error reply would hide
    /// lost data, or a request that no longer reaches the faulty code.
    fn refused_call(&mut self, schedule: &Schedule) -> Result<Option<Gap>, SetUpError> {
        let is_server = self.runner.target().description().runtime == Runtime::Processes;
        let Some(call) = calls::failed_call(&self.stored).filter(|_| is_server) else {
            return Ok(None);
        };

        let mut retries = Retries::of(call);
        self.runner.allow_choices(schedule.0.len());
        let mut totals = self.runner.new_totals();
        self.runner
            .run_counted(schedule, &mut totals, &mut retries)?;

        // A check that did not run is the better explanation.
        let StoredFailure {
            signature,
            obligation,
            ..
        } = self.stored;
        let is_checked = totals
            .ledger()
            .unknown_replay(signature, obligation)
            .is_none();

        Ok((is_checked && !retries.has_succeeded).then_some(Gap {
            index: call.index,
            missing: Missing::Result,
        }))
    }

    /// Describes a recorded state field or event that has not reached the spec in any attempt. The
    /// spec cannot reject what it no longer sees.
    fn lost_report(&self) -> Option<String> {
        let (fields, actions) = (&self.observed.fields, &self.observed.actions);
        let mut recorded = self.stored.reported.iter();
        let name = recorded.find(|name| !fields.contains(*name) && !actions.contains(*name))?;

        Some(format!(
            "unknown: the recorded failure does not occur, but `{name}` is no longer reported \
             to the spec\n\
             help: report it again, or accept the change by removing it from the file's \
             `# reported` line"
        ))
    }

    /// Returns whether a gap exists only because the system panicked before it could report which
    /// node the last choice acted on.
    fn is_unresolved_panic(&self, gap: &Gap) -> bool {
        gap.missing == Missing::Operand
            && gap.index + 1 == self.stored.script.0.len()
            && self.stored.signature.starts_with(CRASH)
    }

    fn explain(&self, gap: &Gap, variations: usize) -> String {
        let problem = match &gap.missing {
            Missing::Message(message) => format!("finds no message like {message}"),
            Missing::Traffic(link) => format!("no longer delivers any message on {link}"),
            Missing::Success(name) => {
                format!("no longer succeeds, nor does any other call to {name}")
            }
            Missing::Result => "no longer fails a check, but does not succeed either".to_owned(),
            Missing::Effect | Missing::Operand => "is no longer possible".to_owned(),
        };

        format!(
            "no longer applies: {} {problem}\n\
             note: the failure does not occur in {variations} variations, but the bug may remain\n\
             help: if your fix causes this, add the line `{FIXED_AT}{}` to the file; otherwise, \
             remove the file and search for the failure again",
            self.name_choice(gap.index),
            gap.index + 1
        )
    }

    fn name_choice(&self, index: usize) -> String {
        let format = self.runner.execution().text_format();
        format!(
            "choice {} ({})",
            index + 1,
            format.show(self.stored.schedule.0[index])
        )
    }
}

fn still_fails(attempt: Attempt, how: &str) -> Outcome {
    Outcome {
        verdict: Verdict::StillFails,
        schedule: attempt.schedule,
        text: format!("still fails: the recorded failure occurs {how}"),
    }
}

fn has_signature(failure: &Failure, recorded: &str) -> bool {
    let now = failure.signature.to_string();

    // A panic's signature includes its line number, which almost any edit changes.
    if failure.signature.oracle == CRASH {
        without_numbers(now.trim()) == without_numbers(recorded)
    } else {
        now.trim() == recorded
    }
}
