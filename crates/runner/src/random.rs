//! The random schedules of `coverage` and `check-target`.

use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::{Options, Target};
use modelfuzz_engine::scheduler::{Allowed, Calls, Kinds, Random, Scheduler};
use modelfuzz_tla::hash::stable64;

use crate::{CommandError, schedule_files as files};

/// The percentage of draws that are macros.
const MACRO_PERCENT: u8 = 10;

/// Random schedules. Each one depends only on its number, the seed and the options.
pub(crate) struct RandomSchedules {
    seed: u64,
    scheduler: Box<dyn Scheduler>,
    choices: usize,
}

impl RandomSchedules {
    /// Creates the scheduler.
    ///
    /// # Errors
    ///
    /// Returns an error if the options do not fit the target.
    pub(crate) fn new(
        target: &dyn Target,
        options: &Options,
        seed: u64,
    ) -> Result<Self, CommandError> {
        let description = target.description();
        let profile = files::profile(target, options)?;
        let unused = profile.not_drawn();
        let kinds = Kinds::new(description.faults, &unused);
        let calls = Calls::new(profile.operations, &unused)
            .with_recovery(description.runtime.ticks_deliver_messages());

        let random = Random::with_macros(MACRO_PERCENT).with_faults(&kinds);
        let scheduler = calls.add_to_scheduler(Box::new(random));
        Ok(RandomSchedules {
            seed,
            scheduler: Allowed::scheduler(scheduler, &profile.left_out),
            choices: options.choices,
        })
    }

    /// Draws the schedule with this number.
    pub(crate) fn draw(&mut self, number: u64) -> Schedule {
        let key = [self.seed.to_le_bytes(), number.to_le_bytes()].concat();
        self.scheduler
            .schedule(&mut Rng::new(stable64(&key)), self.choices)
    }
}
