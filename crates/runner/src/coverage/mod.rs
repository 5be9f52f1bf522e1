//! `coverage`: reports which states and actions of the spec a corpus reaches.

mod plot;
mod report;
mod statistics;

use std::collections::BTreeMap;
use std::path::Path;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Profile, Target};
use modelfuzz_engine::model::Model;
use modelfuzz_tla::source::Span;
use report::Report;
pub(super) use statistics::Counts;
use statistics::{Samples, SpecCoverage};

use super::random::RandomSchedules;
use super::{Runner, schedule_files as files};
use crate::log;
use crate::{Activity, CommandError, Console, CoverageArgs, Exit, Outcome, ReportFormat, Settings};

/// Runs the command.
pub(super) fn run(target: &dyn Target, args: &CoverageArgs, console: &mut Console<'_>) -> Outcome {
    let samples = match &args.log {
        Some(path) => log::read(path.as_ref())?,
        None => Vec::new(),
    };
    let mut inputs = Inputs::new(target, args)?;
    let out = files::check_out(args.out.as_deref())?;

    let mut report = measure(target, &mut inputs, console)?;
    report.log = samples;

    let text = match args.format {
        ReportFormat::Text => report.document().markdown(),
        ReportFormat::Html => report.document().html(),
        ReportFormat::Json => {
            serde_json::to_string_pretty(&report).expect("all keys are strings") + "\n"
        }
    };
    files::print_or_write(out, &text, console)?;
    Ok(Exit::Success)
}

/// The schedules of a corpus, or random schedules.
struct Inputs {
    settings: Settings,
    profile: Profile,
    count: u64,
    /// The corpus files. Empty when using random schedules.
    files: Vec<String>,
    random: RandomSchedules,
}

impl Inputs {
    fn new(target: &dyn Target, args: &CoverageArgs) -> Result<Inputs, CommandError> {
        let settings = Settings::from_args(target, &args.search)?;
        let profile = files::profile(target, &settings.options)?;

        if !target.defaults().model && profile.api.is_none() {
            return Err(CommandError::usage(format!(
                "coverage requires a spec, but target {} has no spec\n\
                 help: `modelfuzz run {}` counts the calls of each operation",
                target.name(),
                target.name()
            )));
        }
        if target.defaults().model && !settings.options.model {
            return Err(CommandError::usage(
                "the argument '--no-model' cannot be used here: coverage requires the spec",
            ));
        }

        let random = RandomSchedules::new(target, &settings.options, args.seed)?;

        let mut files = Vec::new();
        for path in &args.corpus {
            if Path::new(path).is_file() {
                files.push(path.clone());
                continue;
            }

            let schedules = files::files_in(path)?;
            if schedules.is_empty() {
                return Err(CommandError::usage(format!(
                    "the directory {path} contains no schedules"
                )));
            }
            files.extend(schedules);
        }

        let count = if files.is_empty() {
            args.runs
        } else {
            files.len() as u64
        };
        Ok(Inputs {
            profile,
            settings,
            count,
            files,
            random,
        })
    }

    fn schedule(
        &mut self,
        target: &dyn Target,
        number: u64,
        console: &mut Console<'_>,
    ) -> Result<Schedule, CommandError> {
        if self.files.is_empty() {
            return Ok(self.random.draw(number));
        }

        let file = &self.files[number as usize];
        files::read_schedule(target, file, &self.settings.options, console)
    }
}

/// Runs all schedules and collects the results.
fn measure(
    target: &dyn Target,
    inputs: &mut Inputs,
    console: &mut Console<'_>,
) -> Result<Report, CommandError> {
    let activity = Activity::for_schedules("measuring coverage", inputs.count as usize);
    let mut runner = Runner::new(target, &inputs.settings.options)?;
    let mut counts = Counts::default();
    let mut totals = runner.new_totals();
    let mut samples = Samples::default();
    let mut coverage = SpecCoverage::new(
        runner
            .execution()
            .variables()
            .iter()
            .map(ToString::to_string)
            .collect(),
    );

    let mut schedules = Vec::new();
    for number in 0..inputs.count {
        let schedule = inputs.schedule(target, number, console)?;
        let mut observers = (&mut counts, &mut samples);
        let failure =
            runner.run_counted(&schedule, &mut totals, &mut (&mut observers, &mut coverage))?;
        coverage.end_execution(failure.map(|failure| failure.signature.to_string()));
        schedules.push(schedule);

        activity.set_count(number + 1);
    }

    let conditions = match runner.execution_mut().model_mut() {
        Some(model) => Conditions::new(model, &counts, &samples),
        None => Conditions::default(),
    };
    let mut report = Report::new(
        target,
        inputs,
        runner.execution().model(),
        &counts,
        totals.reached(),
        coverage,
        conditions,
    );
    drop(activity);

    // Invariant evaluations in this second pass must not be counted.
    count_features(&mut runner, &inputs.settings, &schedules, &mut report)?;
    Ok(report)
}

/// Runs the schedules the way a fuzz run loads its corpus, and adds their features to the report.
fn count_features(
    runner: &mut Runner<'_>,
    settings: &Settings,
    schedules: &[Schedule],
    report: &mut Report,
) -> Result<(), CommandError> {
    let mut search = runner.new_search(settings.coverage);
    let activity = Activity::for_schedules("counting features", schedules.len());
    let count = schedules.len() as u64;
    let mut next_point = 1;

    for (done, schedule) in (1..).zip(schedules) {
        // The report already has the failures.
        runner.run_with(|execution| search.add(execution, schedule, &mut |_, _| {}))?;
        report.features = search.statistics().features as u64;

        // The points are evenly spaced on a logarithmic axis.
        if done == next_point || done == count {
            report.growth.push([done, report.features]);
            next_point = done + (done / 12).max(1);
        }
        activity.set_count(done);
    }
    Ok(())
}

/// The conditions of all actions that were taken, omitting those that no sample reaches.
#[derive(Default)]
struct Conditions {
    count: usize,
    /// Conditions that were never false, as `[action, location, source text]`.
    never_false: Vec<[String; 3]>,
}

impl Conditions {
    /// Evaluates the conditions of sampled events in sampled states. Most events happened in
    /// another state, so a condition that is never false does not restrict the system.
    fn new(model: &mut Model, counts: &Counts, samples: &Samples) -> Conditions {
        // For each action, the conditions that were evaluated, and whether they were ever false.
        let mut evaluated: BTreeMap<String, BTreeMap<Span, bool>> = BTreeMap::new();
        for event in samples.events.iter() {
            let was_false = evaluated.entry(event.name.to_string()).or_default();
            for state in samples.states.iter() {
                for (span, is_false) in model.evaluated_conditions(event, state) {
                    *was_false.entry(span).or_default() |= is_false;
                }
            }
        }

        let mut result = Conditions::default();
        for (action, conditions) in model.conditions() {
            if !counts.actions.contains_key(&action) {
                continue;
            }
            // The sample may contain no events for a rare action.
            let Some(was_false) = evaluated.get(&action) else {
                continue;
            };

            for condition in conditions {
                let Some(was_false) = was_false.get(&condition.span) else {
                    continue;
                };
                result.count += 1;
                if !was_false {
                    result
                        .never_false
                        .push([action.clone(), condition.place, condition.text]);
                }
            }
        }
        result
    }
}
