//! Stores and explains test failures.

use std::path::Path;
use std::{fs, io};

use modelfuzz_pipeline::minimize::Executor;
use modelfuzz_pipeline::{Found, Helpers, Minimized, Minimizer, Session};
use modelfuzz_report::{Explanation, ReproFile, SeeAlso, Subject, html, quoted, text};

use super::limit::Limit;
use super::reports::Kind;
use super::{RunningTest, TestError, stored};
use modelfuzz_pipeline::DETERMINISM_HELP;

/// Minimises a new failure, stores the result if there is a directory, and returns its explanation.
/// `origin` says how the test has found it. The candidates run in the `executor`, if there is one.
pub fn report_new(
    test: &mut RunningTest,
    session: &mut Session<'_>,
    found: Found,
    origin: &str,
    mut executor: Option<Executor<'_>>,
    helpers: &mut dyn Helpers,
) -> TestError {
    let mut signature = found.failure.signature.to_string();
    if (test.expected.as_ref()).is_some_and(|text| signature.contains(text)) {
        let explanation = found.failure.to_string();
        return TestError::Failure {
            signature,
            explanation,
        };
    }

    let target = session.runner.target();
    let (elapsed, runtime) = (test.start.elapsed(), target.description().runtime);
    let mut report = format!("modelfuzz found a failure in {} {origin}", target.name());

    let mut minimizer = Minimizer {
        runner: &mut session.runner,
        settings: &session.settings,
        budget: test.limit.for_minimizer(test.start, elapsed, runtime),
        reporter: test,
        executor: executor.as_mut().map(|it| it as Executor<'_>),
        helpers,
        explains: true,
    };
    let result = minimizer.minimize(&found.file.schedule, Some(&found.failure.signature));

    match result {
        Ok(Some(minimized)) if minimized.record.failure.is_some() || minimized.is_fatal => {
            signature = minimized.signature.to_string();
            report += &describe_minimized(test, target.name(), minimized, &found);
        }
        other => {
            let reason = match other {
                Err(error) => format!("It could not be minimised: {error}"),
                Ok(_) => format!(
                    "The failure did not reproduce, so the system is not deterministic.\n\
                     {DETERMINISM_HELP}"
                ),
            };
            report += &format!(":\n\n{}\n{reason}\n", found.failure);
            report.extend(test.original.as_ref().map(|it| place(it, &found.file)));
        }
    }

    TestError::Failure {
        signature,
        explanation: report,
    }
}

/// Stores a minimised failure in place of the `original`, and continues the report's first sentence.
fn describe_minimized(
    test: &mut RunningTest,
    target: &str,
    minimized: Minimized,
    original: &Found,
) -> String {
    let (file, explanation) = (minimized.record.file, minimized.record.explanation);
    let mut report = format!(
        ", and {}minimised its schedule to length {}:\n\n{}",
        if minimized.has_converged {
            ""
        } else {
            "partly "
        },
        file.schedule.0.len(),
        match explanation {
            Some(explanation) => describe(test, explanation),
            // The failure ends its process, so nothing can watch it.
            None => format!(
                "{}\n{}\n{}\n",
                file.text_format.show_schedule(&file.schedule),
                minimized.signature,
                original.failure.reason
            ),
        }
    );
    let (Some(directory), Some(reports)) = (&test.failures, &test.reports) else {
        return report;
    };

    let stored = stored::store(directory, &file);

    // The short schedule may reach the failure by another route, which can have another cause.
    if let Ok(path) = &stored
        && let Ok(kept) = reports.keep_original(path, &original.file.text())
    {
        report += &format!("original schedule: {}\n", kept.display());
        if let Some(Ok(long)) = test.original.take() {
            // A file that remains only makes the test ask for evidence of a fix.
            let _ = fs::remove_file(long);
        }
    }

    report += &place(&stored, &file);
    if let Ok(path) = stored
        && !minimized.has_converged
    {
        report += &how_to_continue(test, target, &path);
    }
    report
}

/// Says where a schedule is stored, or shows it if that has failed.
fn place(stored: &io::Result<impl AsRef<Path>>, file: &ReproFile) -> String {
    match stored {
        Ok(path) => format!(
            "schedule: {} (commit this file to keep it as a regression test)",
            path.as_ref().display()
        ),
        Err(error) => format!("could not store the schedule in {error}\n{}", file.text()),
    }
}

/// Explains how to finish minimising a stored schedule. Each line starts with a line break.
fn how_to_continue(test: &RunningTest, target: &str, path: &Path) -> String {
    let limit = match test.limit {
        Limit::Runs(_) => "its limit",
        Limit::Time(_) => "the test's time limit",
    };

    // The test may run in another directory than the user's shell.
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    format!(
        "\nnote: the schedule is not fully minimised, because the minimiser reached {limit}\n\
         help: delete the file and rerun the test with {}, which finds the same failure\n\
         help: if the test is also a fuzz target, the CLI can continue from here: \
         modelfuzz minimize {target} {}",
        test.limit.larger_setting(test.start.elapsed()),
        quoted(&path.to_string_lossy())
    )
}

/// Adds the first undecided mismatch, if any, to the reason for an "unknown" verdict.
pub fn with_undecided(
    test: &mut RunningTest,
    session: &mut Session<'_>,
    mut reason: String,
) -> String {
    session.report_undecided(test);
    reason.extend(test.undecided.as_ref().map(|it| report_undecided(test, it)));
    reason
}

/// Describes a mismatch that may or may not be a bug. Its schedule is no regression test, so it goes
/// with the reports.
fn report_undecided(test: &RunningTest, Found { failure, file }: &Found) -> String {
    let (file, reports) = (file.text(), test.reports.as_ref());

    let place = match reports.map(|reports| reports.write(Kind::UndecidedSchedule, &file)) {
        Some(Ok(path)) => format!(
            "schedule: {} (not a regression test; the next run replaces it)",
            path.display()
        ),
        Some(Err(error)) => format!("could not write the schedule: {error}\n{file}"),
        None => format!("schedule:\n{file}"),
    };
    format!("\n{}\n{place}\n\n", failure.reason)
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

/// Formats the steps and the failure, followed by the path of the HTML report.
fn describe(test: &RunningTest, mut explanation: Explanation) -> String {
    // Test schedules are already minimised, so the HTML report must not grey out any step.
    explanation.cone.fill(true);
    explanation.see_also = SeeAlso::Nothing;
    explanation.subject.options.clear();

    // The text report is enough on its own, so a read-only directory is not an error.
    let reports = test.reports.as_ref();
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
