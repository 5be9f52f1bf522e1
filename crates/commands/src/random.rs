//! `random`: runs random schedules without libFuzzer, or writes them as seeds.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::{Options, Target};
use modelfuzz_cli::{
    CommandError, Console, Exit, Outcome, Progress, RandomArgs, ScheduleSource, shell_command,
};
use modelfuzz_engine::failure::{Class, Failure};
use modelfuzz_engine::scheduler::{
    Allowed, Calls, Chooser, Kinds, NoveltyScheduler, Outages, Random, Rounds, Scheduler, Swarm,
    SystemScheduler, corpus,
};
use modelfuzz_engine::search::Statistics;
use modelfuzz_engine::state_counter::StateCounter;
use modelfuzz_tla::hash::stable64;

use super::{Runner, next_commands, schedule_files as files};
use crate::Settings;
use crate::log::Log;
use crate::runner::with_watchdog;

/// The number of executions that `random` has started. It is printed if the system ends the
/// process.
pub static STARTED: AtomicU64 = AtomicU64::new(0);

/// The name of the default scheduler.
const DEFAULT_SCHEDULER: &str = "random";

/// The percentage of draws that are macros in the default scheduler.
const MACRO_PERCENT: u8 = 10;

/// Random schedules. Each one depends only on its number, the seed and the options, unless the
/// scheduler learns.
pub(crate) struct RandomSchedules {
    source: ScheduleSource,
    scheduler: Box<dyn Scheduler>,
    choices: usize,
}

impl RandomSchedules {
    /// Creates the scheduler that the user names.
    ///
    /// # Errors
    ///
    /// Returns an error if the scheduler does not exist or the options do not fit the target.
    pub(crate) fn new(
        target: &dyn Target,
        options: &Options,
        source: &ScheduleSource,
    ) -> Result<Self, CommandError> {
        let scheduler = create_scheduler(target, options, &source.scheduler)?;
        Ok(RandomSchedules {
            source: source.clone(),
            scheduler,
            choices: options.choices,
        })
    }

    /// Draws the schedule with this number.
    pub(crate) fn draw(&mut self, number: u64) -> Schedule {
        let key = [self.source.seed.to_le_bytes(), number.to_le_bytes()].concat();
        self.scheduler
            .schedule(&mut Rng::new(stable64(&key)), self.choices)
    }

    /// Returns the arguments of `random` that run a schedule again, in a run that began with the
    /// schedule `first`.
    fn arguments(&self, number: u64, first: u64) -> Vec<String> {
        // A scheduler that learns depends on all schedules before.
        let first = if self.scheduler.learns() {
            first
        } else {
            number
        };
        let runs = number.wrapping_sub(first).saturating_add(1);

        let ScheduleSource { seed, scheduler } = &self.source;
        let mut arguments = vec![
            format!("--runs={runs}"),
            format!("--seed={seed}"),
            format!("--first={first}"),
        ];
        if scheduler != DEFAULT_SCHEDULER {
            arguments.push(format!("--scheduler={scheduler}"));
        }
        arguments
    }
}

fn create_scheduler(
    target: &dyn Target,
    options: &Options,
    name: &str,
) -> Result<Box<dyn Scheduler>, CommandError> {
    let description = target.description();
    let profile = files::profile(target, options)?;
    let unused = profile.not_drawn();
    let kinds = Kinds::new(description.faults, &unused);
    let calls = Calls::new(profile.operations, &unused)
        .with_recovery(description.runtime.ticks_deliver_messages());
    let left_out = profile.left_out;
    if name == DEFAULT_SCHEDULER {
        let random = Random::with_macros(MACRO_PERCENT).with_faults(&kinds);
        let scheduler = calls.add_to_scheduler(Box::new(random));
        return Ok(Allowed::scheduler(scheduler, &left_out));
    }

    // A chooser looks at a running system, so it gets a system of its own.
    let system = target
        .system(options)
        .map_err(|error| CommandError::usage(error.to_string()))?;
    let chooser: Box<dyn Chooser> = match name {
        "outages" => Box::new(Outages::new(&kinds)),
        "rounds" => Box::new(Rounds::new(system.nodes(), &kinds)),
        "swarm" => Box::new(Swarm::new(system.nodes(), &kinds)),
        "novelty" => Box::new(NoveltyScheduler::new(&kinds)),
        _ => {
            return Err(CommandError::usage(format!(
                "invalid value '{name}' for '--scheduler': expected random, swarm, rounds, outages \
                 or novelty"
            )));
        }
    };
    let chooser = Allowed::chooser(calls.add_to_chooser(chooser), &left_out);
    Ok(Box::new(Watched(SystemScheduler::new(system, chooser))))
}

/// A scheduler that runs the system while it draws, so the watchdog must detect hangs.
struct Watched<S>(S);

impl<S: Scheduler> Scheduler for Watched<S> {
    fn schedule(&mut self, rng: &mut Rng, choices: usize) -> Schedule {
        with_watchdog(|| self.0.schedule(rng, choices))
    }

    fn learns(&self) -> bool {
        self.0.learns()
    }
}

/// Runs the command.
#[expect(
    clippy::disallowed_methods,
    reason = "the user sets a limit in seconds"
)]
pub(super) fn run(target: &dyn Target, args: &RandomArgs, console: &mut Console<'_>) -> Outcome {
    let start = Instant::now();
    if let Some(folder) = &args.seeds {
        return write_seeds(target, args, folder, console);
    }

    let settings = Settings::from_args(target, &args.execution)?;
    let mut schedules = RandomSchedules::new(target, &settings.options, &args.source)?;
    let mut log = args.log.as_deref().map(Log::append).transpose()?;
    let out = args.out.as_deref().map(files::create_folder).transpose()?;

    let mut runner = Runner::new(target, &settings.options)?;
    let mut states = StateCounter::default();
    let mut totals = runner.new_totals();
    // Random schedules need no features, and computing them would take time.
    let logged = |executions| Statistics {
        executions,
        checked: if settings.options.model {
            executions
        } else {
            0
        },
        ..Statistics::default()
    };

    let mut failures = Failures::default();
    let mut progress = Progress::new();
    let mut done = 0;
    while done < args.runs && !failures.are_enough(args) && !is_time_up(args, start, done) {
        let number = args.first.wrapping_add(done);
        // The system may already end the process while the scheduler draws.
        STARTED.store(done + 1, Ordering::Relaxed);
        let schedule = schedules.draw(number);

        // Only the first failure of each class is printed.
        if let Some(failure) = runner.run_counted(&schedule, &mut totals, &mut states)?
            && !totals.count_if_ignored(&failure)
            && failures.add(&failure, number)
        {
            progress.clear();
            write!(console.out, "{failure}")?;

            let options = settings.to_args(target);
            if let Some(folder) = &out {
                let file = runner.repro_file(&settings, &schedule)?;
                let path = files::write_failure(folder, &file)?;
                let commands = next_commands(target.name(), &path.to_string_lossy(), &options);
                writeln!(console.out, "{commands}")?;
            } else {
                let options = [schedules.arguments(number, args.first), options].concat();
                let command = shell_command(&["random", target.name()], &options);
                writeln!(console.out, "  replay: {command}\n")?;
            }
        }

        done += 1;
        if let Some(log) = &mut log {
            log.tick(logged(done));
        }
        progress.count(done, || summary(done, &states, failures.count));
    }

    progress.clear();
    if let Some(log) = &mut log {
        log.add(logged(done));
    }

    write!(console.out, "{}", totals.text())?;
    for warning in totals.warnings() {
        writeln!(console.err, "warning: {warning}")?;
    }
    for (class, (count, first)) in &failures.classes {
        writeln!(console.out, "{count} times, first in run {first}: {class}")?;
    }
    writeln!(console.out, "{}", summary(done, &states, failures.count))?;

    Ok(if failures.count == 0 {
        Exit::Success
    } else {
        Exit::Failure
    })
}

fn is_time_up(args: &RandomArgs, start: Instant, executions: u64) -> bool {
    let Some(seconds) = args.seconds else {
        return false;
    };

    // Reading the clock takes time, so most executions skip it.
    executions > 0
        && executions.is_multiple_of(16)
        && start.elapsed() >= Duration::from_secs(seconds)
}

fn summary(executions: u64, states: &StateCounter, failures: u64) -> String {
    format!(
        "{executions} executions, {} spec states, {failures} failures",
        states.distinct()
    )
}

/// Writes random schedules to a folder, as the start of a corpus.
fn write_seeds(
    target: &dyn Target,
    args: &RandomArgs,
    folder: &str,
    console: &mut Console<'_>,
) -> Outcome {
    let options = Settings::from_args(target, &args.execution)?.options;
    let mut scheduler = create_scheduler(target, &options, &args.source.scheduler)?;
    let count = usize::try_from(args.runs).unwrap_or(usize::MAX);

    let path = files::create_folder(folder)?;
    let written = corpus::write(
        &path,
        &mut *scheduler,
        args.source.seed,
        count,
        options.choices,
    );
    let corpus::Written { new, present } =
        written.map_err(|error| CommandError::usage(error.to_string()))?;

    writeln!(
        console.out,
        "wrote {new} schedules of {} choices to {folder}; {present} existed",
        options.choices
    )?;
    Ok(Exit::Success)
}

/// The failures of a run.
#[derive(Default)]
struct Failures {
    count: u64,
    /// For each class the number of failures and the number of the first schedule.
    classes: BTreeMap<Class, (u64, u64)>,
}

impl Failures {
    /// Returns whether `--max-failures` or `--until` ends the run.
    fn are_enough(&self, args: &RandomArgs) -> bool {
        for text in &args.until {
            if self
                .classes
                .keys()
                .any(|class| class.to_string().contains(text))
            {
                return true;
            }
        }
        args.max_failures.is_some_and(|max| self.count >= max)
    }

    /// Counts a failure. Returns whether it is the first one of its class.
    fn add(&mut self, failure: &Failure, number: u64) -> bool {
        self.count += 1;
        let (count, _) = self
            .classes
            .entry(failure.class.clone())
            .or_insert((0, number));
        *count += 1;
        *count == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::toy::Toy;

    #[test]
    fn the_watchdog_is_on_while_a_scheduler_draws() {
        struct Probe {
            was_watched: bool,
        }

        impl Scheduler for Probe {
            fn schedule(&mut self, _: &mut Rng, _: usize) -> Schedule {
                self.was_watched |= crate::CURRENT_EXECUTION.load(Ordering::Relaxed) != 0;
                Schedule::default()
            }
        }

        // The runner blocks the executions of other tests. Their schedulers can still reset the
        // number, so the test draws several times.
        let _runner = Runner::new(&Toy, &Toy.defaults()).unwrap();
        let mut scheduler = Watched(Probe { was_watched: false });
        for _ in 0..10 {
            scheduler.schedule(&mut Rng::new(0), 0);
        }
        assert!(scheduler.0.was_watched);
    }
}
