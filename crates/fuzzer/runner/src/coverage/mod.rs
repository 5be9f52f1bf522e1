//! `coverage`: reports which properties hold, and which parts of the spec and the code a corpus reaches.

mod functions;
mod goals;
mod library;
mod report;
mod source;
mod statistics;

use std::collections::BTreeMap;
use std::path::Path;

use functions::Functions;
use library::Library;
use modelfuzz_core::schedule::Configuration;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Profile, Runtime, Target};
use modelfuzz_engine::directed::Direction;
use modelfuzz_engine::directed::GoalCoverage;
use modelfuzz_engine::execution::{Observer, SetUpError};
use modelfuzz_engine::failure::{Failure, KnownFailures, Signature};
use modelfuzz_engine::verdict::{Ledger, Scope};
use modelfuzz_pipeline::corpus::{Contents, Entry, Reader, Unchecked};
use modelfuzz_pipeline::{Input, Session};
use modelfuzz_pipeline::{blocked_actions, explain_requirements};
use modelfuzz_report::join_options;
use modelfuzz_tla::fast::BranchCounts;
use report::Report;
pub(super) use statistics::Counts;
use statistics::SpecCoverage;

use super::random::RandomSchedules;
use crate::error::sanitize;
use crate::schedule_files::list_corpus;
use crate::{
    Activity, CommandError, Console, CoverageArgs, Exit, Outcome, ReportFormat, Settings, log,
    output,
};

/// Runs the command.
pub(super) fn run(target: &dyn Target, args: &CoverageArgs, console: &mut Console<'_>) -> Outcome {
    let samples = match &args.log {
        Some(path) => log::read(path.as_ref())?,
        None => Vec::new(),
    };
    let mut inputs = Inputs::new(target, args)?;
    let out = output::check_out(args.out.as_deref())?;
    let lcov = output::check_out(args.lcov.as_deref())?;
    if lcov.is_some() && target.description().runtime != Runtime::Processes {
        return Err(CommandError::usage(
            "the argument '--lcov' is only for servers\n\
             help: for a library, use `cargo fuzz coverage`",
        ));
    }

    let (mut report, ledger) = measure(target, &mut inputs)?;
    report.log = samples;
    report.library = Library::measure(&args.instrumentation)?;

    let text = match args.format {
        ReportFormat::Text => report.document().markdown(),
        ReportFormat::Html => report.document().html(),
        ReportFormat::Json => output::json(&report),
    };
    output::print_or_write(out, &text, console)?;

    if lcov.is_some() {
        output::print_or_write(lcov, report.functions.lcov()?, console)?;
    }

    let known = KnownFailures::of(&inputs.profile);
    let is_known =
        |text: &String| Signature::parse(text).is_some_and(|it| known.entry(&it).is_some());
    if let Some(signature) = report.failures.keys().find(|it| !is_known(it)) {
        writeln!(console.err, "failure: {}", sanitize(signature))?;
        return Ok(Exit::Failure);
    }
    if let Some(reason) = (inputs.unchecked.unknown()).or_else(|| ledger.unknown(Scope::Sample)) {
        write!(console.err, "{reason}")?;
        return Ok(Exit::Unknown);
    }
    Ok(Exit::Success)
}

/// The schedules of a corpus, or random schedules.
struct Inputs {
    settings: Settings,
    profile: Profile,
    count: u64,
    is_random: bool,
    /// The schedules of the corpus.
    stored: Vec<Schedule>,
    unchecked: Unchecked,
    random: RandomSchedules,
}

impl Inputs {
    fn new(target: &dyn Target, args: &CoverageArgs) -> Result<Inputs, CommandError> {
        let settings = args.search.settings_without_trace(target)?;
        let profile = target.profile(&settings.options)?;

        let has_counters = args.instrumentation.counters.is_some();
        if !target.defaults().model && profile.api.is_none() && !has_counters {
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

        let (mut stored, mut unchecked) = (Vec::new(), Unchecked::default());
        for path in &args.corpus {
            let settings = &settings;
            stored.extend(read(Reader { target, settings }, path, &mut unchecked)?);
        }

        let count = if args.corpus.is_empty() {
            args.runs
        } else {
            stored.len() as u64
        };
        Ok(Inputs {
            profile,
            settings,
            count,
            is_random: args.corpus.is_empty(),
            stored,
            unchecked,
            random,
        })
    }

    fn schedule(&mut self, number: u64) -> Schedule {
        let stored = self.stored.get(number as usize).cloned();
        stored.unwrap_or_else(|| self.random.draw(number))
    }
}

/// Reads a file or a directory. A report describes one setup, so it cannot include a file that asks for another.
fn read(
    reader: Reader<'_>,
    path: &str,
    unchecked: &mut Unchecked,
) -> Result<Vec<Schedule>, CommandError> {
    let entries = if Path::new(path).is_file() {
        vec![Entry::new(path)]
    } else {
        list_corpus(path)?
    };

    let (mut schedules, mut is_empty) = (Vec::new(), true);
    for entry in entries {
        match reader.read(&entry)? {
            Contents::Other => continue,
            Contents::Unusable(reason) => unchecked.add(&entry, &reason),
            Contents::Schedule(ref file) if let Some(own) = &file.own_settings => {
                let options = join_options(&own.to_args(reader.target));
                let reason = format!("needs a report of its own, with {}", sanitize(&options));
                unchecked.add(&entry, &reason);
            }
            Contents::Schedule(file) => schedules.push(file.schedule),
        }
        is_empty = false;
    }

    if is_empty {
        return Err(CommandError::usage(format!("{path} contains no schedules")));
    }
    Ok(schedules)
}

/// Everything that is collected while the schedules run.
struct Measurements {
    counts: Counts,
    coverage: SpecCoverage,
    failures: BTreeMap<Signature, u64>,
    branches: BranchCounts,
    /// Coverage growth, as `[executions, features]` samples.
    growth: Vec<[u64; 2]>,
}

impl Measurements {
    /// Runs a schedule the way a fuzz run loads its corpus.
    fn run(
        &mut self,
        session: &mut Session<'_>,
        schedule: &Schedule,
        goals: &mut dyn Observer,
    ) -> Result<Option<Failure>, SetUpError> {
        let Session {
            runner,
            search,
            totals,
            ..
        } = session;
        runner.resize(Configuration::of(&schedule.0))?;
        runner.skips_views = false;
        if let Some(model) = runner.execution_mut().model_mut() {
            model.compute_views();
            model.record_steps();
        }

        let observer = &mut (&mut self.counts, &mut self.coverage);
        let observer = &mut (observer, goals);
        search.run(
            runner,
            totals,
            &mut Input::Stored(schedule),
            &mut |_, _| {},
            observer,
        )
    }
}

/// Runs each schedule once and collects the results.
fn measure(target: &dyn Target, inputs: &mut Inputs) -> Result<(Report, Ledger), CommandError> {
    let activity = Activity::for_schedules("measuring coverage", inputs.count as usize);
    let settings = Settings {
        direction: Direction::default(),
        ..inputs.settings.clone()
    };
    let session = &mut Session::new(target, settings)?;
    let execution = session.runner.execution_mut();
    if let Some(processes) = execution.system_mut().processes() {
        processes.trace_functions()?;
    }
    session.totals.sample_states();
    let mut goals = GoalCoverage::new(&inputs.settings.direction, execution)?;

    let variables = execution.variables();
    let mut measured = Measurements {
        counts: Counts::default(),
        coverage: SpecCoverage::new(variables.iter().map(ToString::to_string).collect()),
        failures: BTreeMap::new(),
        branches: BranchCounts::default(),
        growth: Vec::new(),
    };

    let mut next_point = 1;
    for done in 1..=inputs.count {
        let schedule = inputs.schedule(done - 1);
        session.allow(&schedule);

        // Goals belong to the spec for the usual cluster size.
        let has_usual_size = session.runner.nodes_for(&schedule.0) == session.runner.nodes_for(&[]);
        let mut goals = goals.as_mut().filter(|_| has_usual_size);

        let nobody = &mut ();
        let observer = goals.as_mut().map_or(nobody as _, |it| it.begin());
        let failure = measured.run(session, &schedule, observer)?;
        measured.coverage.end_execution();
        if let Some(model) = session.runner.execution_mut().model_mut() {
            model.count_branches(&mut measured.branches);
            goals.map(|goals| goals.end(model)).transpose()?;
        }
        if let Some(failure) = failure {
            *measured.failures.entry(failure.signature).or_default() += 1;
        }

        // The points are evenly spaced on a logarithmic axis.
        if done == next_point || done == inputs.count {
            measured
                .growth
                .push([done, session.search.statistics().features as u64]);
            next_point = done + (done / 12).max(1);
        }
        activity.set_count(done);
    }

    let Session { runner, totals, .. } = session;
    runner.resize(Configuration::default())?;

    // This omits operators that only combine the events' actions for a model checker.
    if let Some(model) = runner.execution_mut().model_mut() {
        let reached = totals.reached();
        let mut actions = reached.missing_actions();
        actions.extend(reached.taken.iter().map(String::as_str));
        model.include_branches(&actions, &mut measured.branches);
    }

    explain_requirements(runner, totals);
    let blocked = blocked_actions(runner, totals);

    let ledger = totals.ledger().clone();
    let mut report = Report::new(
        target,
        inputs,
        runner.execution().model(),
        measured,
        ledger.clone(),
    );
    report.gaps.blocked_actions = blocked.iter().map(Into::into).collect();
    if let Some((goals, model)) = goals.zip(runner.execution().model()) {
        report.goals = goals::rows(goals.finish(model)?, model.spec().sources());
    }
    if let Some(processes) = runner.execution_mut().system_mut().processes() {
        report.functions = Functions(processes.function_coverage());
    }
    Ok((report, ledger))
}
