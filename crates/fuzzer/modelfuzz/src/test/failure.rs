//! Minimises, stores and explains test failures.

use std::path::{Path, PathBuf};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::minimize::{self, FailedRun};
use modelfuzz_engine::observer::Observer;
use modelfuzz_engine::regression::Recorder;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::{
    ExecutionLog, Explanation, Recording, ReproFile, Subject, file_name, html, text,
};

use super::determinism::DETERMINISM_HELP;
use super::{TestError, stored};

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
    runner: &mut Runner<'_>,
    found: &Found<'_>,
    directory: Option<&Path>,
) -> Result<TestError, TestError> {
    let format = runner.execution().text_format().clone();
    let limit = minimize::default_limit(runner.target().description().runtime);
    let minimized = minimize::minimize(&mut Minimizer { runner }, found.schedule, &format, limit)?;
    let schedule = minimized
        .as_ref()
        .map_or(found.schedule, |minimized| &minimized.schedule);

    let mut recorder = Recorder::default();
    let mut log = ExecutionLog::default();
    let explanation = explain(runner, schedule, &mut (&mut log, &mut recorder))?;
    let failure = explanation.failure.as_ref().unwrap_or(&found.failure);
    let mut report = format!(
        "modelfuzz found a failure in {} on run {}",
        runner.target().name(),
        found.executions
    );
    if explanation.failure.is_some() {
        let choices = schedule.0.len();
        report += &format!(", and minimised its schedule to length {choices}:\n\n");
        report += &describe(&explanation, schedule);
    } else {
        report += &format!(
            ":\n\n{failure}\nThe failure did not reproduce, so the system is not deterministic.\n\
             {DETERMINISM_HELP}\n"
        );
    }

    if minimized
        .as_ref()
        .is_some_and(|minimized| !minimized.complete)
    {
        report += "note: the minimiser reached its limit; `modelfuzz minimize` can continue\n";
    }

    if let Some(directory) = directory {
        let mut file = ReproFile::new(runner.target(), runner.options(), schedule);
        file.nodes = Some(runner.execution().nodes().to_string());
        if explanation.failure.is_some() {
            file.script = Some(recorder.into_script(schedule));
            file = file.with_execution(&log, Some(failure));
        }
        report += &store(directory, &file.with_signature(&failure.signature));
    }

    Ok(TestError::Failure {
        signature: failure.signature.to_string(),
        explanation: report,
    })
}

/// Describes a mismatch that may or may not be a bug. Its schedule is no regression test, so it is
/// stored next to the test binary.
pub fn report_undecided(runner: &Runner<'_>, (mismatch, schedule): &(Failure, Schedule)) -> String {
    let file = ReproFile::new(runner.target(), runner.options(), schedule).text();
    let place = match write_beside_binary(schedule, "txt", &file) {
        Ok(path) => path.display().to_string(),
        Err(_) => format!("\n{file}"),
    };
    format!("\n{}\nschedule: {place}\n\n", mismatch.reason)
}

/// Stores a schedule, and returns the report line that points to it.
fn store(directory: &Path, file: &ReproFile) -> String {
    match stored::store(directory, file) {
        Ok(path) => format!(
            "schedule: {} (commit this file to keep it as a regression test)",
            path.display()
        ),
        Err(error) => format!(
            "could not store the schedule in {}: {error}\n{}",
            directory.display(),
            file.text()
        ),
    }
}

/// Reports a failing stored schedule. `verdict` is empty or ends with a line break.
pub fn report_stored(
    explanation: &Explanation,
    schedule: &Schedule,
    verdict: &str,
    path: &Path,
) -> String {
    format!(
        "a stored schedule for {} fails with {} nodes:\n\n{}{verdict}schedule: {}",
        explanation.subject.target,
        explanation.subject.nodes,
        describe(explanation, schedule),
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
    Ok(explanation)
}

/// Formats the steps and the failure, followed by the path of the HTML report.
fn describe(explanation: &Explanation, schedule: &Schedule) -> String {
    let mut description = text(explanation) + "\n";

    // The text report is enough on its own, so a read-only directory is not an error.
    if let Ok(page) = write_beside_binary(schedule, "html", &html(explanation)) {
        description += &format!("diagram: {}\n", page.display());
    }
    description
}

/// Writes a file about a schedule next to the test binary, where `cargo clean` will remove it.
fn write_beside_binary(
    schedule: &Schedule,
    extension: &str,
    text: &str,
) -> std::io::Result<PathBuf> {
    let name = format!(
        "modelfuzz-{:.16}.{extension}",
        file_name(&schedule.to_bytes())
    );
    let path = std::env::current_exe()?.with_file_name(name);

    std::fs::write(&path, text)?;
    Ok(path)
}

struct Minimizer<'r, 't> {
    runner: &'r mut Runner<'t>,
}

impl minimize::Runner for Minimizer<'_, '_> {
    type Error = TestError;

    fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, TestError> {
        Ok(self.runner.failed_run(schedule)?)
    }

    fn run_choices(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, TestError> {
        Ok(self.runner.failed_choices(schedule)?)
    }

    fn max_choices(&self) -> usize {
        self.runner.options().max_choices
    }
}
