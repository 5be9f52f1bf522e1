//! Random schedules for `coverage` and `check-target`.

use modelfuzz_core::schedule::{Choice, Configuration, Rng, Schedule};
use modelfuzz_core::{Options, Target, TargetOption};
use modelfuzz_engine::scheduler::Factory;
use modelfuzz_tla::hash::stable64;

use crate::CommandError;

/// Random schedules. Each one depends only on its number, the seed and the options.
pub(crate) struct RandomSchedules {
    seed: u64,
    factory: Factory,
    options: Options,
    /// The options that a schedule can choose.
    varying: Vec<TargetOption>,
}

impl RandomSchedules {
    /// Prepares a target's schedules.
    pub(crate) fn new(
        target: &dyn Target,
        options: &Options,
        seed: u64,
    ) -> Result<Self, CommandError> {
        let profile = target.profile(options)?;
        let description = target.description();
        Ok(RandomSchedules {
            seed,
            factory: Factory::new(target, &profile),
            options: options.clone(),
            varying: profile.varying_options(&description),
        })
    }

    /// Draws the schedule with this number.
    pub(crate) fn draw(&mut self, number: u64) -> Schedule {
        let key = [self.seed.to_le_bytes(), number.to_le_bytes()].concat();
        let rng = &mut Rng::new(stable64(&key));
        let mut schedule = self
            .factory
            .random_schedule(rng, self.options.usual_choices());

        let (varying, percents) = (&self.varying, Configuration::FEW_OPTIONS);
        let mut configuration = Configuration::draw(varying, &self.options, percents, rng);

        // The cluster sizes take turns.
        let sizes = self.options.sizes();
        if let position @ 1.. = number as usize % sizes.len() {
            configuration.get_or_insert_default().nodes = Some(sizes[position]);
        }

        if let Some(first) = schedule.0.first_mut()
            && let Some(configuration) = configuration
        {
            *first = Choice::Configure(configuration);
        }
        schedule
    }
}
