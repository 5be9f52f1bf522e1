//! Stores and explains test failures.

use std::path::Path;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::observer::Observer;
use modelfuzz_engine::regression::Recorder;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::Undecided;
use modelfuzz_report::{
    ExecutionLog, Explanation, Recording, ReproFile, SeeAlso, Subject, html, quoted, text,
};

use super::determinism::DETERMINISM_HELP;
use super::progress::Activity;
use super::reports::Kind;
use super::{RunningTest, TestError, minimizer, stored};

/// A failure found by the search.
pub struct Found<'a> {
    pub failure: Failure,
    pub schedule: &'a Schedule,
    /// The number of schedules it took to find.
    pub executions: u64,
}

/// Minimises a new failure, stores it if there is a directory, and returns its explanation.
///
/// # Errors
///
/// Returns an error if the system cannot be started again.
pub fn report_new(
    test: &RunningTest,
    runner: &mut Runner<'_>,
    found: &Found<'_>,
    directory: Option<&Path>,
) -> Result<TestError, TestError> {
    let minimized = minimizer::minimize(test, runner, found.schedule)?;
    let is_unfinished = minimized.as_ref().is_some_and(|it| !it.complete);
    let schedule = minimized
        .as_ref()
        .map_or(found.schedule, |minimized| &minimized.schedule);

    test.progress.set(Activity::Reporting);
    let mut recorder = Recorder::default();
    let mut log = ExecutionLog::default();
    let explanation = explain(runner, schedule, &mut (&mut log, &mut recorder))?;
    let is_reproduced = explanation.failure.is_some();
    let failure = explanation
        .failure
        .as_ref()
        .unwrap_or(&found.failure)
        .clone();

    let name = runner.target().name();
    let mut report = format!(
        "modelfuzz found a failure in {name} on run {}",
        found.executions
    );
    if is_reproduced {
        let verb = if is_unfinished {
            "partly minimised"
        } else {
            "minimised"
        };
        report += &format!(
            ", and {verb} its schedule to length {}:\n\n",
            schedule.0.len()
        );
        report += &describe(test, explanation);
    } else {
        report += &format!(
            ":\n\n{failure}\nThe failure did not reproduce, so the system is not deterministic.\n\
             {DETERMINISM_HELP}\n"
        );
    }

    if let Some(directory) = directory {
        let mut file = ReproFile::new(runner.target(), runner.options(), schedule);
        file.nodes = Some(runner.execution().nodes().to_string());
        if is_reproduced {
            file.script = Some(recorder.into_script(schedule));
            file = file.with_execution(&log, Some(&failure));
        }
        let file = file.with_signature(&failure.signature);

        match stored::store(directory, &file) {
            Ok(path) => {
                report += &format!(
                    "schedule: {} (commit this file to keep it as a regression test)",
                    path.display()
                );
                if is_unfinished && is_reproduced {
                    report += &how_to_continue(test, name, &path);
                }
            }
            Err(error) => {
                report += &format!(
                    "could not store the schedule in {}: {error}\n{}",
                    directory.display(),
                    file.text()
                );
            }
        }
    }

    Ok(TestError::Failure {
        signature: failure.signature.to_string(),
        explanation: report,
    })
}

/// Explains how to finish minimising a stored schedule. Each line starts with a line break.
fn how_to_continue(test: &RunningTest, target: &str, path: &Path) -> String {
    let limit = match test.budget.minimizer_executions() {
        Some(executions) => format!("its limit of {executions} executions"),
        None => "the test's time limit".to_owned(),
    };

    // The test may run in another directory than the user's shell.
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    format!(
        "\nnote: the schedule is not fully minimised, because the minimiser reached {limit}\n\
         help: delete the file and rerun the test with {}, which finds the same failure\n\
         help: if the test is also a fuzz target, the CLI can continue from here: \
         modelfuzz minimize {target} {}",
        test.budget.larger_setting(test.timer.elapsed()),
        quoted(&path.to_string_lossy())
    )
}

/// Describes a mismatch that may or may not be a bug. Its schedule is no regression test, so it goes
/// with the reports.
pub fn report_undecided(
    test: &RunningTest,
    runner: &Runner<'_>,
    Undecided { schedule, mismatch }: &Undecided,
) -> String {
    let file = ReproFile::new(runner.target(), runner.options(), schedule).text();
    let reports = test.reports.as_ref();

    let place = match reports.map(|reports| reports.write(Kind::UndecidedSchedule, &file)) {
        Some(Ok(path)) => format!(
            "schedule: {} (not a regression test; the next run replaces it)",
            path.display()
        ),
        Some(Err(error)) => format!("could not write the schedule: {error}\n{file}"),
        None => format!("schedule:\n{file}"),
    };
    format!("\n{}\n{place}\n\n", mismatch.reason)
}

/// Reports a failing stored schedule. `verdict` is empty or ends with a line break.
pub fn report_stored(
    test: &RunningTest,
    explanation: Explanation,
    verdict: &str,
    path: &Path,
) -> String {
    let Subject { target, nodes, .. } = explanation.subject.clone();
    format!(
        "a stored schedule for {target} fails with {nodes} nodes:\n\n{}{verdict}schedule: {}",
        describe(test, explanation),
        path.display()
    )
}

/// Runs a schedule and records it for a report.
pub fn explain(
    runner: &mut Runner<'_>,
    schedule: &Schedule,
    observer: &mut dyn Observer,
) -> Result<Explanation, TestError> {
    let mut recording = Recording::new(schedule.0.len(), runner.execution().text_format());
    let failure = runner.run(schedule, &mut (&mut recording, observer))?;

    let nodes = runner.execution().nodes();
    let variables = runner.execution().variables().to_vec();
    let subject = Subject {
        target: runner.target().name().to_owned(),
        options: Vec::new(),
        nodes,
        machine_names: Vec::new(),
        variables,
    };
    let mut explanation = Explanation::new(subject, schedule, recording, failure)
        .with_history(runner.execution().explanation());

    // Test schedules are already minimised, so the HTML report must not grey out any step.
    explanation.cone.fill(true);
    explanation.see_also = SeeAlso::Nothing;
    Ok(explanation)
}

/// Formats the steps and the failure, followed by the path of the HTML report.
fn describe(test: &RunningTest, mut explanation: Explanation) -> String {
    let reports = test.reports.as_ref();

    // The text report is enough on its own, so a read-only directory is not an error.
    let last_line = match reports.map(|reports| reports.write(Kind::Html, &html(&explanation))) {
        Some(Ok(path)) => {
            explanation.see_also = SeeAlso::HtmlReport;

            // A browser needs the whole path.
            let path = std::path::absolute(&path).unwrap_or(path);
            format!("HTML report: {}\n", path.display())
        }
        Some(Err(error)) => format!("could not write the HTML report: {error}\n"),
        None => String::new(),
    };
    format!("{}\n{last_line}", text(&explanation))
}
