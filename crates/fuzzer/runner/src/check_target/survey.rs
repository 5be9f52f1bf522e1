//! Lists the ways in which a system that reports its state differs from its spec.
//!
//! Real code always differs, so stopping at the first mismatch would show little. The survey starts
//! with short schedules, whose mismatches are the easiest to decide and to read.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::failure::Failure;
use modelfuzz_pipeline::Session;
use modelfuzz_report::counted;
use modelfuzz_tla::shorten;

use super::{CheckResult, Severity};
use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{Failing, Sighting};
use crate::fuzz::artifacts::Artifacts;
use crate::fuzz::flags::artifact_flag;
use crate::json::{self, Details, FailureEntry, title};
use crate::{Activity, CheckTargetArgs, CommandError, Console, Runner, Settings};

/// The rounds use an eighth, a quarter and half of the longest schedule, but at least this many choices.
const MIN_CHOICES: usize = 16;

/// A system with one difference usually has more, so the rounds then get this many times the executions.
const PERSISTENCE: u64 = 15;

/// The number of executions for minimising each difference.
const MINIMIZE_RUNS: u64 = 2_000;

/// The number of differences at which the survey stops.
const MAX_DIFFERENCES: usize = 20;

const HELP: &str = "settle each difference in the code, or in a module that extends the spec\n\
    to accept one instead, add `.known_failure(\"ITS FIRST LINE\", \"REASON\")` to the simulation, or pass\n\
    --known-failure='ITS FIRST LINE -- REASON' to `shared_library`";

/// The executions with one signature, and the shortest of their schedules.
struct Group {
    count: u64,
    failure: Failure,
    schedule: Schedule,
    /// The path of that schedule, if it has been saved.
    file: Option<String>,
    /// Whether the user has seen this signature.
    is_announced: bool,
}

impl Group {
    /// Returns the path of the schedule, and saves it if necessary.
    fn save(
        &mut self,
        runner: &mut Runner<'_>,
        settings: &Settings,
        args: &CheckTargetArgs,
    ) -> Result<String, CommandError> {
        if let Some(path) = &self.file {
            return Ok(path.clone());
        }

        let (target, schedule) = (runner.target(), self.schedule.clone());
        let artifacts = artifacts(target, args)?;
        let path = if self.failure.is_undecided() {
            artifacts.add_undecided(&settings.undecided_file(runner, &schedule))?
        } else {
            let file = settings.template(target).with_schedule(schedule);
            artifacts.add(&file.with_signature(&self.failure.signature))?
        };
        Ok(self.file.insert(path).clone())
    }

    fn announce(&mut self, replay: &str, console: &mut Console<'_>) -> io::Result<()> {
        self.is_announced = true;
        writeln!(console.out, "found   {}", shorten(&title(&self.failure)))?;
        for line in self.failure.details().lines() {
            writeln!(console.out, "          {}", shorten(line))?;
        }
        writeln!(console.out, "          replay: {replay}")
    }
}

/// Creates the directory for the files, which is the one that `run` uses.
fn artifacts(target: &dyn Target, args: &CheckTargetArgs) -> Result<Artifacts, CommandError> {
    let root = args.project.as_deref().unwrap_or(Path::new(""));
    Ok(Artifacts::from_arguments(&[artifact_flag(
        root,
        target.name(),
    )?]))
}

#[derive(Default)]
struct Survey {
    executions: u64,
    /// The groups by signature. An undecided mismatch has one of its own.
    groups: BTreeMap<String, Group>,
    /// Whether an execution has failed, even if with a known failure.
    has_failed: bool,
    /// What the known failures have cost.
    accepted: String,
}

/// Returns `None` unless the system is a library that reports its state.
pub(super) fn survey(
    target: &dyn Target,
    settings: &Settings,
    args: &CheckTargetArgs,
    console: &mut Console<'_>,
) -> Result<Option<CheckResult>, CommandError> {
    if !settings.options.model || target.description().runtime == Runtime::Processes {
        return Ok(None);
    }
    let Some(survey) = Survey::run(target, settings, args, console)? else {
        return Ok(None);
    };

    let count = match survey.groups.len() {
        0 => "none".to_owned(),
        count => count.to_string(),
    };
    let checked = format!("{count} in {} short schedules", survey.executions);
    let mut result = CheckResult::new("differences", checked);
    result
        .notes
        .extend(survey.accepted.lines().map(str::to_owned));
    if survey.groups.is_empty() {
        return Ok(Some(result));
    }

    let (undecided, failed): (Vec<_>, Vec<_>) = survey
        .groups
        .into_values()
        .partition(|group| group.failure.is_undecided());

    result.severity = Severity::Unknown;
    if !failed.is_empty() {
        result.severity = Severity::Failure;
        result.problems =
            describe_failures(target, settings, &failed, &mut artifacts(target, args)?)?;
        result.notes.push(HELP.to_owned());
    }

    let format = settings.template(target).text_format;
    for mut group in undecided {
        let mut runner = Runner::new(target, &settings.options)?;
        let path = group.save(&mut runner, settings, args)?;
        json::add_failure(|| {
            FailureEntry::new(&group.failure, &group.schedule, &format, Some(&path))
        });
        result.problems.push(format!(
            "{}\n{}\n{}\nreplay: {}",
            title(&group.failure),
            counted(group.count as usize, "execution"),
            group.failure.reason,
            crate::command_for(settings, target, "replay", &path)
        ));
    }
    Ok(Some(result))
}

impl Survey {
    fn run(
        target: &dyn Target,
        settings: &Settings,
        args: &CheckTargetArgs,
        console: &mut Console<'_>,
    ) -> Result<Option<Survey>, CommandError> {
        let activity =
            Activity::counting(|done| format!("looking for differences: {done} schedules"));
        let session = &mut Session::new(target, settings.clone())?;
        let mut survey = Survey::default();

        for round in 0..3 {
            let choices = (settings.options.usual_choices() >> (3 - round)).max(MIN_CHOICES);
            let first = survey.executions;

            while survey.executions - first < survey.round_length(args.runs >> round) {
                let seed = args.seed.rotate_left(32) ^ survey.executions;
                let Session {
                    runner,
                    search,
                    totals,
                    ..
                } = session;
                let (schedule, failure) = search.run_next(runner, totals, choices, seed)?;
                if failure.is_none() && totals.uncompared_variables().is_none() {
                    return Ok(None);
                }

                survey.executions += 1;
                survey.has_failed |= failure.is_some();
                activity.set_count(survey.executions);

                let failure = failure.filter(|failure| !totals.count_if_known(failure));
                let undecided = runner.undecided().filter(|it| !totals.ledger().waives(it));
                if let Some(failure) = failure.or(undecided.cloned()) {
                    survey.add(failure, &schedule);
                }

                // The survey and the minimiser can take minutes, which the user need not wait for.
                if totals.uncompared_variables().is_some() {
                    for group in survey.groups.values_mut().filter(|it| !it.is_announced) {
                        let path = group.save(runner, settings, args)?;
                        group.announce(
                            &crate::command_for(settings, target, "replay", &path),
                            console,
                        )?;
                    }
                }
            }
        }

        survey.drop_redundant();
        survey.accepted = session.totals.known_failures_text();
        Ok(session.totals.uncompared_variables().map(|_| survey))
    }

    fn round_length(&self, runs: u64) -> u64 {
        if self.groups.len() >= MAX_DIFFERENCES {
            0
        } else if self.has_failed {
            runs.saturating_mul(PERSISTENCE)
        } else {
            runs
        }
    }

    fn add(&mut self, failure: Failure, schedule: &Schedule) {
        let signature = failure.signature.to_string();
        let old = self.groups.remove(&signature);
        let new = Group {
            count: 0,
            failure,
            schedule: schedule.clone(),
            file: None,
            is_announced: old.as_ref().is_some_and(|old| old.is_announced),
        };

        let length = |group: &Group| (group.failure.is_in_stable_phase, group.failure.choice);
        let count = old.as_ref().map_or(0, |old| old.count) + 1;
        let shortest = old.filter(|old| length(old) <= length(&new)).unwrap_or(new);
        self.groups.insert(signature, Group { count, ..shortest });
    }

    /// Drops the undecided mismatches that look like a decided one. They return if it has another cause.
    fn drop_redundant(&mut self) {
        let failures = self.groups.values().map(|group| &group.failure);
        let decided = failures.filter(|it| !it.is_undecided());
        let decided = Vec::from_iter(decided.map(|it| it.signature.detail.clone()));

        self.groups.retain(|_, Group { failure, .. }| {
            !failure.is_undecided() || !decided.contains(&failure.signature.detail)
        });
    }
}

/// Stores and minimises one schedule for each group, and describes the most frequent group first.
fn describe_failures(
    target: &dyn Target,
    settings: &Settings,
    groups: &[Group],
    artifacts: &mut Artifacts,
) -> Result<Vec<String>, CommandError> {
    let mut policy = Policy {
        writes_pages: true,
        ..Policy::default()
    };
    policy.limits.runs = Some(MINIMIZE_RUNS);

    let mut triage = Triage::new(target, settings, policy);
    let format = &triage.template.text_format;

    let mut sightings = Vec::new();
    for group in groups {
        let failing = Failing::new(&group.schedule, &group.schedule.0, format);
        sightings.push(Sighting {
            count: group.count,
            file: group.file.clone(),
            details: Some(Box::new(Details::new(&group.failure))),
            ..Sighting::new(group.failure.signature.to_string(), failing)
        });
    }
    let store = triage.examine(sightings, artifacts)?;

    let mut texts = Vec::new();
    for bug in store.bugs(&triage.known_bugs) {
        bug.add_to_json(&triage.template.text_format);
        let stored = bug.failures[0];
        let schedule = stored.failing.schedule();
        let mut runner = Runner::new(target, &settings.allowing(&schedule).options)?;
        let details = match runner.run(&schedule, &mut ())? {
            Some(failure) => failure.details(),
            None => "its schedule does not reproduce it".to_owned(),
        };

        let mut text = format!("{}\n", stored.signature);
        push_line!(
            text,
            "{}; {}",
            bug.count_text("execution"),
            counted(schedule.0.len(), "choice")
        );
        push_line!(text, "{}", details.trim_end());
        for line in stored.next_steps(target, settings).lines() {
            push_line!(text, "{}", line.trim_start());
        }
        texts.push(text);
    }
    Ok(texts)
}
