//! The random schedules of `coverage` and `check-target`.

use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::{Options, Target};
use modelfuzz_engine::scheduler::Factory;
use modelfuzz_tla::hash::stable64;

use crate::{CommandError, schedule_files as files};

/// Random schedules. Each one depends only on its number, the seed and the options.
pub(crate) struct RandomSchedules {
    seed: u64,
    factory: Factory,
    choices: usize,
}

impl RandomSchedules {
    /// Prepares the schedules of a target.
    ///
    /// # Errors
    ///
    /// Returns an error if the options do not fit the target.
    pub(crate) fn new(
        target: &dyn Target,
        options: &Options,
        seed: u64,
    ) -> Result<Self, CommandError> {
        let profile = files::profile(target, options)?;
        Ok(RandomSchedules {
            seed,
            factory: Factory::new(&target.description(), &profile),
            choices: options.choices,
        })
    }

    /// Draws the schedule with this number.
    pub(crate) fn draw(&mut self, number: u64) -> Schedule {
        let key = [self.seed.to_le_bytes(), number.to_le_bytes()].concat();
        self.factory
            .random_schedule(&mut Rng::new(stable64(&key)), self.choices)
    }
}
