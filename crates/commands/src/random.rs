//! `random`: runs random schedules without libFuzzer, or writes them as seeds.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::{Runner, minimize_command, replay_command, schedule_files as files};
use crate::Settings;
use crate::log::Log;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::{Options, Target};
use modelfuzz_cli::{CommandError, Console, Exit, Outcome, Progress, RandomArgs, ScheduleSource};
use modelfuzz_engine::coverage::{Counters, CoverageObserver, CoverageSource};
use modelfuzz_engine::oracle::{Class, Failure};
use modelfuzz_engine::scheduler::{
    Chooser, NoveltyScheduler, Pct, Random, Scheduler, SystemScheduler, corpus,
};
use modelfuzz_tla::hash::stable64;

/// The number of executions that `random` has started. It is printed if the system ends the process.
pub static STARTED: AtomicU64 = AtomicU64::new(0);

/// The name of the default scheduler.
const DEFAULT_SCHEDULER: &str = "random";

/// The default depth of `pct`.
const PCT_DEPTH: u8 = 3;

/// The percentage of draws that are macros in the default scheduler, as in the mutator.
const MACROS: u8 = 10;

/// Random schedules. Each one depends only on its number, the seed and the options, unless the scheduler learns.
pub struct RandomSchedules {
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
    pub fn new(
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
    pub fn draw(&mut self, number: u64) -> Schedule {
        let key = [self.source.seed.to_le_bytes(), number.to_le_bytes()].concat();
        self.scheduler
            .schedule(&mut Rng::new(stable64(&key)), self.choices)
    }

    /// Returns the arguments of `random` that run a schedule again, in a run that began with the schedule `first`.
    fn arguments(&self, number: u64, first: u64) -> Vec<String> {
        // A scheduler that learns depends on all schedules before.
        let (runs, first) = match self.scheduler.learns() {
            true => (number.wrapping_sub(first).saturating_add(1), first),
            false => (1, number),
        };
        let ScheduleSource { seed, scheduler } = &self.source;
        let mut arguments = vec![
            format!("--runs={runs}"),
            format!("--seed={seed}"),
            format!("--first={first}"),
        ];
        arguments
            .extend((scheduler != DEFAULT_SCHEDULER).then(|| format!("--scheduler={scheduler}")));
        arguments
    }
}

fn create_scheduler(
    target: &dyn Target,
    options: &Options,
    text: &str,
) -> Result<Box<dyn Scheduler>, CommandError> {
    let with_system = |chooser: Box<dyn Chooser>| -> Result<Box<dyn Scheduler>, CommandError> {
        let system = target
            .system(options)
            .map_err(|error| CommandError::Usage(error.to_string()))?;
        Ok(Box::new(SystemScheduler::new(system, chooser)))
    };
    let optional = target.optional_choices(options);
    match text.split_once(':') {
        None if text == DEFAULT_SCHEDULER => {
            return Ok(Box::new(
                Random::with_macros(MACROS).with_optional(optional),
            ));
        }
        None if text == "uniform" => {
            return Ok(Box::new(Random::choices().with_optional(optional)));
        }
        None if text == "novelty" => return with_system(Box::new(NoveltyScheduler::new(optional))),
        None if text == "pct" => {
            return with_system(Box::new(Pct::new(PCT_DEPTH.into(), optional)));
        }
        Some(("pct", depth)) => {
            if let Some(depth) = depth.parse().ok().filter(|depth| *depth <= 100) {
                return with_system(Box::new(Pct::new(depth, optional)));
            }
        }
        _ => {}
    }
    Err(CommandError::usage(format!(
        "invalid value '{text}' for '--scheduler': expected random, uniform, novelty or pct:DEPTH"
    )))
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
    let counters = Counters::new();
    let mut coverage =
        CoverageObserver::with_source(CoverageSource::None, &counters, settings.capacities);
    let mut filter = settings.novelty_filter(CoverageSource::None);
    let (mut failures, mut done, mut progress) = (Failures::default(), 0, Progress::new());
    let most = args.max_failures.unwrap_or(u64::MAX);
    // Looking at the clock takes time, so it is done rarely.
    let is_late = |done: u64| {
        let limit = args.seconds.filter(|_| done > 0 && done.is_multiple_of(16));
        limit.is_some_and(|seconds| start.elapsed() >= Duration::from_secs(seconds))
    };
    while done < args.runs && failures.count < most && !failures.is_last && !is_late(done) {
        let number = args.first.wrapping_add(done);
        let schedule = schedules.draw(number);
        STARTED.store(done + 1, Ordering::Relaxed);
        let is_checked = filter
            .as_mut()
            .map_or(Ok(true), |filter| runner.is_novel(&schedule, filter))?;
        if is_checked && let Some(failure) = runner.run(&schedule, &mut coverage)? {
            failures.is_last = args
                .until
                .iter()
                .any(|text| failure.class.to_string().contains(text));
            if failures.add(&failure, number) {
                progress.clear();
                write!(console.out, "{failure}")?;
                let options = settings.to_args(target);
                match &out {
                    Some(folder) => {
                        let path = files::write_failure(
                            folder,
                            &runner.repro_file(&settings, &schedule)?,
                        )?;
                        let path = path.to_string_lossy();
                        writeln!(
                            console.out,
                            "  replay: {}",
                            replay_command(target.name(), &path, &options)
                        )?;
                        writeln!(
                            console.out,
                            "  minimise: {}\n",
                            minimize_command(target.name(), &path, &options)
                        )?;
                    }
                    None => {
                        let arguments = [schedules.arguments(number, args.first), options]
                            .concat()
                            .join(" ");
                        writeln!(
                            console.out,
                            "  replay: modelfuzz random {} {arguments}\n",
                            target.name()
                        )?;
                    }
                }
            }
        }
        done += 1;
        if let Some(log) = &mut log {
            log.tick(done, &coverage);
        }
        progress.count(done, || summary(done, &coverage, failures.count));
    }
    progress.clear();
    if let Some(log) = &mut log {
        log.end(done, &coverage);
    }
    for (class, (count, first)) in &failures.classes {
        writeln!(console.out, "{count} times, first in run {first}: {class}")?;
    }
    writeln!(console.out, "{}", summary(done, &coverage, failures.count))?;
    Ok(if failures.count == 0 {
        Exit::Success
    } else {
        Exit::Failure
    })
}

fn summary(executions: u64, coverage: &CoverageObserver<'_>, failures: u64) -> String {
    format!(
        "{executions} executions, {}, {failures} failures",
        coverage.statistics()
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
    let corpus::Written { new, present } = written.map_err(CommandError::Usage)?;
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
    /// Whether the user wants to stop at the last failure.
    is_last: bool,
}

impl Failures {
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
    fn schedulers_have_names_and_pct_has_a_depth() {
        let options = Options::default();
        for name in ["random", "uniform", "novelty", "pct", "pct:1"] {
            assert!(create_scheduler(&Toy, &options, name).is_ok(), "{name}");
        }
        for name in ["pct:x", "pct:101", "uniform:3", "pcp", ""] {
            let message = create_scheduler(&Toy, &options, name)
                .map(|_| ())
                .unwrap_err()
                .to_string();
            assert!(
                message.ends_with("expected random, uniform, novelty or pct:DEPTH"),
                "{message}"
            );
        }
    }
}
