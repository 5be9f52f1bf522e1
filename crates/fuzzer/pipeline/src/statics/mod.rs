//! Finds the statics of this program, and checks the results that may depend on their sharing.
//!
//! [`modelfuzz_core::statics`] then gives each life its own values.

#[cfg(target_os = "linux")]
mod classes;
#[cfg(target_os = "linux")]
mod symbols;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::statics::{self, Class, Mode};
use modelfuzz_core::{INVARIANT_PREFIX, Target};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;
use modelfuzz_tla::hash::stable64;

/// Once the process has grown, kept values are checked in this many executions, and then ever more rarely.
const SAMPLES: u64 = 64;

/// One in this many passing schedules is repeated with its stable phase.
const PHASE_INTERVAL: u64 = 4;

/// One in this many passing schedules is repeated with shared statics, if there are invariants.
const LOOSE_INTERVAL: u64 = 8;

/// Gives each life of the target's nodes its own statics, from now on. Only Linux supports this.
///
/// # Errors
///
/// Fails if the executable has no symbols, or if the target names a static that does not exist.
///
/// # Safety
///
/// This process must run only one simulation at a time, and nothing else that uses the system's statics.
pub unsafe fn isolate(target: &dyn Target) -> Result<(), SetUpError> {
    let Some(owners) = target.description().statics else {
        return Ok(());
    };

    // The other sanitizers keep data about each byte, which a copy would not move.
    #[cfg(all(target_os = "linux", any(address_sanitized, not(sanitized))))]
    if !statics::are_isolated() {
        let program = symbols::Program::read().map_err(SetUpError::Options)?;
        let found = classes::select(&program, owners).map_err(SetUpError::Options)?;

        // SAFETY: the symbols are in writable sections. The rest is guaranteed by the caller.
        unsafe { statics::isolate(found, program.addresses, modelfuzz_engine::leaks::growth) };
        return Ok(());
    }
    drop(owners);
    Ok(())
}

/// Returns warnings about the statics that have slowed the search down, or may have hidden a failure.
pub fn warnings_about_statics() -> Vec<String> {
    let (doubtful, unchecked) = (statics::changed(Class::Doubtful), statics::unchecked());
    let help = "pass them to `.private_statics` if they are the system's, or to `.shared_statics`";

    let mut warnings = Vec::new();
    if !doubtful.is_empty() {
        warnings.push(format!(
            "schedules ran twice, because nodes change statics that may be the test's: {}; {help}; \
             the test itself sees such changes only with `.jobs(0)`",
            doubtful.join(", ")
        ));
    }
    if !unchecked.is_empty() {
        warnings.push(format!(
            "nodes have shared these statics or kept them across crashes, because they seem constant: {}; \
             pass them to `.shared_statics` if they are, and otherwise move their data into the nodes",
            unchecked.join(", ")
        ));
    }
    warnings
}

/// Repeats the executions whose nodes have shared statics, with private ones.
#[derive(Debug, Default)]
pub(crate) struct SecondOpinion {
    /// The number of executions with kept values.
    count: u64,
    /// Whether the system cannot run at all if its nodes share their statics.
    needs_private_statics: bool,
}

impl SecondOpinion {
    /// Returns what to make of the last execution, which has ended with this failure or passed.
    pub fn check(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        failure: Option<Failure>,
    ) -> Result<Option<Failure>, SetUpError> {
        let sharing = statics::sharing();
        let failure = self.check_strictly(runner, schedule, failure, &sharing)?;
        if sharing.has_changed_private && !self.needs_private_statics {
            self.check_loosely(runner, schedule, failure.as_ref())?;
        }
        Ok(failure)
    }

    /// An invariant sees only one node's statics, so it must not rely on one that collects notes from all nodes.
    fn check_loosely(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        failure: Option<&Failure>,
    ) -> Result<(), SetUpError> {
        let is_of_invariant = |it: &Failure| it.signature.detail.starts_with(INVARIANT_PREFIX);
        let is_sample = || stable64(&schedule.to_bytes()).is_multiple_of(LOOSE_INTERVAL);
        if !runner.execution().profile().has_invariants
            || !failure.map_or_else(is_sample, is_of_invariant)
        {
            return Ok(());
        }

        let loose = statics::in_mode(Mode::Loose, || runner.run(schedule, &mut ()));
        match (failure, loose) {
            (Some(failure), Ok(None)) => ambiguous(failure, PRIVATE, Class::Private),
            (None, Ok(Some(loose)))
                if is_of_invariant(&loose) && runner.run(schedule, &mut ())?.is_none() =>
            {
                ambiguous(&loose, SHARED, Class::Private)
            }
            (_, loose) => {
                self.needs_private_statics = loose.is_err();
                Ok(())
            }
        }
    }

    fn check_strictly(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        failure: Option<Failure>,
        sharing: &statics::Sharing,
    ) -> Result<Option<Failure>, SetUpError> {
        self.count += u64::from(sharing.has_kept);

        // Each strict execution initialises the constants again, and leaks them.
        let is_sample = self.count <= SAMPLES || self.count.is_power_of_two();
        if !sharing.matters() || failure.is_none() && !sharing.has_changed && !is_sample {
            return Ok(failure);
        }

        if failure.is_none() {
            let has_phase = stable64(&schedule.to_bytes()).is_multiple_of(PHASE_INTERVAL);
            if statics::in_mode(Mode::Strict, || runner.failed_run(schedule, has_phase))?.is_none()
            {
                return Ok(None);
            }
        }

        let strict = statics::in_mode(Mode::Strict, || runner.run(schedule, &mut ()))?;
        if strict.is_some() == failure.is_some() {
            return Ok(failure);
        }

        // The search may have skipped the stable phase, or a constant may point to data that changes.
        statics::stop_keeping();
        match (runner.run(schedule, &mut ())?, strict) {
            (None, None) if sharing.has_kept => Ok(None),
            (None, None) => Ok(failure),
            (usual @ Some(_), Some(_)) => Ok(usual),
            (Some(it), None) => ambiguous(&it, SHARED, Class::Doubtful).map(|()| Some(it)),
            (None, Some(it)) => ambiguous(&it, PRIVATE, Class::Doubtful).map(|()| Some(it)),
        }
    }
}

const SHARED: &str = "all nodes and lives share";
const PRIVATE: &str = "each life of each node has its own copy of";

/// Fails with the statics of a class. Without any, the system is just not deterministic.
fn ambiguous(failure: &Failure, condition: &str, class: Class) -> Result<(), SetUpError> {
    let names = statics::changed(class);
    if names.is_empty() {
        return Ok(());
    }
    Err(SetUpError::Options(format!(
        "a schedule fails only if {condition} these statics, which may belong to the system or to its test: {}\n\
         {failure}\
         help: if they are the system's, call `.private_statics(&{names:?})`\n\
         help: if they are the test's, call `.shared_statics(&{names:?})`, and reset them when the first node starts",
        names.join(", ")
    )))
}
