//! What a searching process stores, and what it tells its parent or, without one, the user.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use modelfuzz_core::Runtime;
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::search::{Plan, Search, Statistics};
use modelfuzz_pipeline::{
    Budget, Found, Input, Outcome, Reporter, Session, bottleneck, explain_requirements,
};
use modelfuzz_report::ReproFile;
use modelfuzz_runner::child::{self, Message, has_parent, send_error};
use modelfuzz_runner::edges::Edges;
use modelfuzz_runner::fuzz::flags::{CommandLine, timeout_seconds};
use modelfuzz_runner::fuzz::journal::Journal;
use modelfuzz_runner::fuzz::keep_going::FailureSampler;
use modelfuzz_runner::fuzz::overview::Overview;
use modelfuzz_runner::fuzz::seeds::Seeds;
use modelfuzz_runner::fuzz::verdict::Evidence;
use modelfuzz_runner::fuzz::{fork, jobs, shutdown};
use modelfuzz_runner::json::FailureEntry;
use modelfuzz_runner::log::{Log, Sample};
use modelfuzz_runner::{CommandError, Exit, print_message, warn};

use crate::panic_handlers::exit_without_failure;
use crate::{input_recorder, report};

/// The shortest times between two messages. They grow with the run, because all messages stay on disk.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);
const EVIDENCE_INTERVAL: Duration = Duration::from_secs(30);

/// The time by which an execution may exceed `--seconds`. libFuzzer keeps starting new ones for a second.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

pub(crate) struct Job {
    pub line: &'static CommandLine,
    pub seeds: Seeds,
    /// The warnings about inputs that did not run.
    pub skipped_inputs: BTreeSet<String>,
    /// Takes the parent's place, if there is none.
    overview: Option<Overview<'static>>,
    log: Option<Log>,
    journal: Option<Journal>,
    /// The failures so far, or `None` if the first failure ends the run.
    failures: Option<FailureSampler>,
    start: Instant,
    /// The values of `--runs` and `--seconds`. libFuzzer checks them only between executions.
    limits: (Option<u64>, Option<Duration>),
    /// Whether the time limit may end an execution, once the run has failed anyway.
    may_interrupt: bool,
    next_progress: Duration,
    next_evidence: Duration,
    next_work: u64,
}

impl Job {
    #[expect(clippy::disallowed_methods, reason = "progress is sent at intervals")]
    pub fn new(
        line: &'static CommandLine,
        runtime: Runtime,
        log: Option<Log>,
        seeds: Seeds,
    ) -> Result<Job, CommandError> {
        let time = (line.seconds()).map(|seconds| Duration::from_secs(seconds.into()));

        Ok(Job {
            overview: (!has_parent()).then(|| Overview::new(line)),
            journal: line.journal.as_deref().map(Journal::create).transpose()?,
            failures: (line.keep_going).then(|| FailureSampler::new(line.artifacts.clone())),
            start: Instant::now(),
            limits: (line.number("runs"), time),
            may_interrupt: runtime == Runtime::Processes || line.is_fork_child(),
            next_progress: Duration::ZERO,
            next_evidence: EVIDENCE_INTERVAL,
            next_work: 0,
            line,
            seeds,
            skipped_inputs: BTreeSet::new(),
            log,
        })
    }

    /// A job that cannot report has no reason to go on, so it exits.
    fn send(&mut self, message: Message) {
        if let Some(overview) = &mut self.overview {
            overview.receive(1, message);
            overview.show_status(0);
        } else if let Err(error) = child::send(&message) {
            print_message(format_args!("error: {error}\n"));
            exit_without_failure(error.exit());
        }
    }

    /// Puts a passing input on record for a campaign's merge. That includes a loaded one without new
    /// features, so that the merge can prune it.
    pub fn note_passed(
        &mut self,
        input: &[u8],
        is_loaded: bool,
        search: &Search,
        edges: &Edges,
    ) -> Result<(), CommandError> {
        match &mut self.journal {
            Some(journal) if (is_loaded || search.has_new_feature()) && !input.is_empty() => {
                let features = edges.with(search.features());
                journal.add(self.start.elapsed(), input, search.work(), &features)
            }
            _ => Ok(()),
        }
    }

    /// Does whatever is due.
    pub fn after_input(&mut self, session: &mut Session<'_>) {
        // libFuzzer may exit now. An exit handler cannot run the system, because thread-local variables
        // are gone by then.
        let (inputs, time) = (report::INPUTS.load(Ordering::Relaxed), self.start.elapsed());
        if self.limits.0.is_some_and(|it| inputs >= it)
            || self.limits.1.is_some_and(|it| time >= it)
        {
            self.gather_evidence(session);
        }

        if session.has_finished() {
            self.finish(session);
            exit_without_failure(Exit::Success)
        }

        let work = session.runner.work();
        if work >= self.next_work {
            self.next_work = work + work / 8 + 1;
            self.send(Message::Searched(work));
        }

        // A campaign counts the evidence even if the job is killed later.
        if time >= self.next_evidence {
            self.send_evidence(session);
            self.line.warn_about_directories();

            // Warn early if no calls succeed, rather than after hours of fuzzing.
            if self.next_evidence == EVIDENCE_INTERVAL {
                warn_about_totals(session);
            }
            self.next_evidence = time + EVIDENCE_INTERVAL.max(time / 8);
        }
    }

    /// Runs the schedules that only the verdict needs. Their time counts towards the last input's timeout.
    fn gather_evidence(&mut self, session: &mut Session<'_>) {
        let (start, before) = (self.start, self.start.elapsed());
        let timeout = self.line.number("timeout").filter(|&seconds| seconds > 0);
        let timeout = timeout.unwrap_or(timeout_seconds(session.runner.target()));
        let limit = Duration::from_secs(timeout.into()) / 2;
        let must_stop = || shutdown::is_requested() || start.elapsed() - before > limit;

        let budget = Budget {
            executions: Some(0),
            ..Budget::default()
        };
        while let Some(found) = session
            .search(budget, 0, &must_stop, None, self)
            .transpose()
        {
            self.handle(session, found);
        }
        input_recorder::end();
    }

    /// Runs a negative control, which libFuzzer must not take for an input.
    pub fn run_control(&mut self, session: &mut Session<'_>, mut plan: Plan) {
        match session.run(Input::Planned(&mut plan), &mut |_, _| {}, self) {
            Ok(Outcome::Passed | Outcome::Ignored) => {}
            Ok(Outcome::Failed(found)) => self.handle(session, Ok(found)),
            Err(error) => self.handle(session, Err(error)),
        }
    }

    /// Acts on the failure of a schedule that libFuzzer knows nothing about.
    fn handle(&mut self, session: &mut Session<'_>, found: Result<Box<Found>, SetUpError>) {
        let found = found.map_err(CommandError::from);
        let result = found.and_then(|it| self.fail(session, &it, &it.file.schedule.to_bytes()));
        if let Err(error) = result {
            self.stop(session, &error);
        }
    }

    /// Stores and reports a failure, and exits unless `--keep-going` is set.
    pub fn fail(
        &mut self,
        session: &mut Session<'_>,
        found: &Found,
        input: &[u8],
    ) -> Result<(), CommandError> {
        let failure = &found.failure;
        if let Some(failures) = &mut self.failures
            && failures.contains(&failure.signature)
        {
            return failures.add_further(found);
        }

        // A system that serves no calls even without faults usually has a mistake in its adapter.
        let is_fuzz_run = self.line.scope.is_some() && self.line.directories.is_some();
        let has_never_worked = failure.is_lack_of_success() && !session.totals.has_success();
        if input.is_empty() && is_fuzz_run && has_never_worked {
            session.totals.rule_out_calls();
            self.send(Message::Summary(format!("{}\n", failure.reason)));
            self.finish(session);
            exit_without_failure(Exit::Success)
        }

        let record = session.record(found);
        if let Ok(second) = &record
            && let Some(warning) = repetition_warning(failure, second.failure.as_ref())
        {
            warn(warning);
        }

        let Some(failures) = &mut self.failures else {
            self.summarize(session);
            report::fail(
                failure,
                input,
                record.as_ref().map_or(&found.file, |it| &it.file),
            )
        };
        let added = failures.add_first(failure, &record?);
        added.inspect_err(|_| print_message(format_args!("\n{failure}")))?;
        (self.next_progress, self.next_work) = (Duration::ZERO, 0);

        if failure.choice.is_none() || found.file.schedule.0.is_empty() {
            self.summarize(session);
            warn(jobs::EMPTY_SCHEDULE_WARNING);
            self.send(Message::Done);
            exit_without_failure(Exit::Success)
        }

        // Until now, cutting an execution short could have turned a failing run into a pass.
        if let Some(limit) = self.limits.1.filter(|_| self.may_interrupt) {
            let start = self.start;
            let is_late = move || start.elapsed() > limit + GRACE_PERIOD;
            session.runner.interrupt_when(Some(Box::new(is_late)));
        }
        Ok(())
    }

    /// Exits after an error that is not a failure of the system under test.
    pub fn stop(&mut self, session: &mut Session<'_>, error: &CommandError) -> ! {
        self.summarize(session);
        if !send_error(error.exit(), format_args!("{error}")) {
            print_message(format_args!("error: {error}\n"));
            report::alert("error: the target cannot be tested");
        }
        exit_without_failure(error.exit())
    }

    /// Ends a search that no failure has cut short, and exits if its verdict is "unknown".
    pub fn finish(&mut self, session: &mut Session<'_>) {
        session.report_undecided(self);
        explain_requirements(&mut session.runner, &mut session.totals);

        // With `-fork` and `-merge`, only child processes execute inputs.
        let has_unchecked = self.seeds.unchecked.unknown().is_some();
        if session.totals.ledger().executions > 0 || has_parent() || has_unchecked {
            self.send_evidence(session);
        }
        fork::report(|| fork::Report::Evidence(self.evidence(session)));
        if let Some(overview) = &self.overview {
            overview.print_missing();
        }
        self.summarize(session);
        self.line.warn_about_directories();
        self.send(Message::Done);

        // An interrupted run's exit code already shows that it is incomplete.
        let unknown = self.overview.as_ref().and_then(Overview::unknown);
        if let Some(reason) = unknown.filter(|_| !shutdown::is_requested()) {
            print_message(reason);
            report::alert(report::UNKNOWN);
            exit_without_failure(Exit::Unknown);
        }
    }

    /// Reports the final statistics, and stops the system.
    pub fn summarize(&mut self, session: &mut Session<'_>) {
        self.seeds.copies = None;
        let statistics = session.search.statistics();
        if let Some(log) = &mut self.log {
            log.add(statistics);
        }

        if statistics.executions > 0 {
            warn_about_totals(session);
            if let Some(Err(error)) = self.failures.as_mut().map(FailureSampler::flush) {
                warn(error);
            }
            let slow = bottleneck(&session.runner).map(|line| format!("modelfuzz: {line}\n"));
            let summary = session.totals.text() + &slow.unwrap_or_default();
            self.send(Message::Summary(summary));
            self.send(Message::Progress(Sample::new(
                statistics,
                self.start.elapsed(),
            )));
            self.send(Message::Searched(session.runner.work()));
        }
        if let Some(overview) = &mut self.overview {
            overview.print_totals();
        }

        // Waiting for the servers lets `time` and batch systems count their CPU time.
        if session.runner.target().description().runtime == Runtime::Processes {
            session.runner.shut_down();
        }
    }

    fn send_evidence(&mut self, session: &mut Session<'_>) {
        self.send(Message::Evidence(self.evidence(session)));
    }

    fn evidence(&self, session: &mut Session<'_>) -> Box<Evidence> {
        let mut evidence = Evidence::new(session);
        evidence.skipped_inputs.clone_from(&self.skipped_inputs);
        evidence.unchecked.clone_from(&self.seeds.unchecked);
        Box::new(evidence)
    }
}

fn repetition_warning(first: &Failure, second: Option<&Failure>) -> Option<String> {
    let result = match second {
        Some(second) if second.signature == first.signature => return None,
        Some(second) => format!("failed with `{}`", second.signature),
        None => "passed".to_owned(),
    };

    Some(format!(
        "a schedule failed with `{}`, but its second execution {result}; run \
         `modelfuzz check-target` to see whether the target is deterministic",
        first.signature
    ))
}

fn warn_about_totals(session: &Session<'_>) {
    for warning in session.totals.warnings() {
        warn(warning);
    }
}

impl Reporter for Job {
    fn starting(&mut self, plan: &Plan, _: u64) {
        if plan.is_control() {
            input_recorder::end();
        } else {
            input_recorder::begin(&plan.schedule().to_bytes());
        }
    }

    fn choosing(&mut self, index: usize) {
        input_recorder::CHOICE.store(index, Ordering::Relaxed);
    }

    fn searched(&mut self, statistics: Statistics) {
        if let Some(log) = &mut self.log {
            log.tick(statistics);
        }

        let time = self.start.elapsed();
        if time >= self.next_progress {
            self.next_progress = time + PROGRESS_INTERVAL.max(time / 500);
            self.send(Message::Progress(Sample::new(statistics, time)));
        }
    }

    fn reached(&mut self, destination: &str, file: &ReproFile) {
        let place = match self.line.artifacts.add_reached(file) {
            Ok(path) => format!("the schedule is in {path}"),
            Err(error) => error.to_string(),
        };
        print_message(format_args!("reached: {destination}\nnote: {place}\n"));
    }

    fn undecided(&mut self, Found { failure, file }: Found) {
        let saved = self.line.artifacts.add_undecided(&file);
        if self.line.prints_json {
            let path = saved.as_deref().ok();
            let entry = FailureEntry::new(&failure, &file.schedule, &file.text_format, path);
            self.send(Message::Undecided(Box::new(entry)));
        }

        let place = match saved {
            Ok(path) => format!("the schedule is in {path}"),
            Err(error) => error.to_string(),
        };
        warn(format_args!("{}\nnote: {place}", failure.reason));
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_engine::failure::wrong;

    use super::*;

    #[test]
    fn an_unreproducible_failure_causes_a_warning() {
        let (lost, stale) = (wrong("lost"), wrong("stale"));
        let warning = |second| repetition_warning(&lost, second);

        assert_eq!(warning(Some(&lost)), None);
        assert!(warning(None).unwrap().contains("passed"));
        assert!(warning(Some(&stale)).unwrap().contains("stale"));
    }
}
