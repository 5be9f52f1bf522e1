//! Prints the results of `modelfuzz validate` as text, JSON or an HTML page.

use std::collections::BTreeMap;
use std::fmt::Write;

use modelfuzz_cli::{Block, CommandError, Console, Document, Exit, escape};
use modelfuzz_validate::{LogReport, Rejection, Verdict};
use serde_json::json;

use super::{Format, ValidateArgs, write_result};

/// The version of the JSON. It changes if a field changes its meaning or is removed.
const SCHEMA: &str = "modelfuzz-validate/1";

/// The results for all logs so far.
pub(super) struct Results<'a> {
    args: &'a ValidateArgs,
    reports: Vec<LogReport>,
    /// The text that goes to a file.
    text: String,
}

impl<'a> Results<'a> {
    pub(super) fn new(args: &'a ValidateArgs) -> Results<'a> {
        Results {
            args,
            reports: Vec::new(),
            text: String::new(),
        }
    }

    /// Adds the result of a log. Prints text at once.
    pub(super) fn add(
        &mut self,
        report: LogReport,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        // An error of a single log is printed at the end.
        let is_error = self.args.logs.len() == 1 && matches!(report.verdict, Verdict::Invalid(_));
        if self.args.format == Format::Text && !is_error {
            self.text
                .push_str(&format!("{}: {}\n", report.log, report.summary()));
            if self.args.out.is_none() {
                console
                    .out
                    .write_all(std::mem::take(&mut self.text).as_bytes())?;
                console.out.flush()?;
            }
        }
        self.reports.push(report);
        Ok(())
    }

    /// Prints the rest: everything that concerns all logs.
    ///
    /// `missing_actions` returns the actions that never occurred.
    pub(super) fn finish(
        &mut self,
        missing_actions: impl FnOnce(&[LogReport]) -> Vec<String>,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        let missing = match self
            .reports
            .iter()
            .all(|report| report.verdict == Verdict::Accepted)
        {
            true => missing_actions(&self.reports),
            false => Vec::new(),
        };
        let text = match self.args.format {
            Format::Text => std::mem::take(&mut self.text) + &self.text(&missing),
            Format::Json => {
                let logs: Vec<_> = self.reports.iter().map(LogReport::to_json).collect();
                format!(
                    "{:#}\n",
                    json!({"schema": SCHEMA, "logs": logs, "missing_actions": missing})
                )
            }
            Format::Html => self.document(&missing).html(),
        };
        write_result(self.args, &text, console)?;
        // An error is no result, so it also goes to standard error.
        match self.reports.as_slice() {
            [
                LogReport {
                    verdict: Verdict::Invalid(error),
                    ..
                },
            ] => Err(CommandError::usage(error.to_string())),
            _ => Ok(()),
        }
    }

    /// Returns the exit code. A log that could not be checked is more important than a rejected one.
    pub(super) fn exit(&self) -> Exit {
        let has = |matches: fn(&Verdict) -> bool| {
            self.reports.iter().any(|report| matches(&report.verdict))
        };
        if has(|verdict| matches!(verdict, Verdict::Invalid(_))) {
            Exit::Usage
        } else if has(|verdict| matches!(verdict, Verdict::Rejected(_))) {
            Exit::Failure
        } else {
            Exit::Success
        }
    }

    fn text(&self, missing: &[String]) -> String {
        let mut text = String::new();
        match self.reports.as_slice() {
            [
                LogReport {
                    verdict: Verdict::Rejected(rejection),
                    ..
                },
            ] => return rejection.to_string(),
            [
                LogReport {
                    verdict: Verdict::Invalid(_),
                    ..
                },
            ] => return text,
            [_] => {}
            all => {
                let count = |matches: fn(&Verdict) -> bool| {
                    all.iter().filter(|report| matches(&report.verdict)).count()
                };
                let accepted = count(|verdict| matches!(verdict, Verdict::Accepted));
                let rejected = count(|verdict| matches!(verdict, Verdict::Rejected(_)));
                let _ = writeln!(
                    text,
                    "{} logs: {accepted} accepted, {rejected} rejected, {} not checked",
                    all.len(),
                    all.len() - accepted - rejected
                );
                if rejected > 0 {
                    text.push_str("help: check a rejected log alone to see its last lines and the state of the spec\n");
                }
            }
        }
        for (title, counts) in [
            ("actions", self.actions()),
            ("compared variables", self.compared()),
        ] {
            if !counts.is_empty() {
                let counts: Vec<String> = counts
                    .iter()
                    .map(|(name, count)| format!("{name} {count}"))
                    .collect();
                let _ = writeln!(text, "{title}: {}", counts.join(", "));
            }
        }
        if !missing.is_empty() {
            let _ = writeln!(text, "actions that never occurred: {}", missing.join(", "));
        }
        text
    }

    /// Returns the number of steps of each action in all logs.
    fn actions(&self) -> BTreeMap<&str, u64> {
        sum(self.reports.iter().map(|report| &report.actions))
    }

    /// Returns the number of comparisons of each variable in all logs.
    fn compared(&self) -> BTreeMap<&str, u64> {
        sum(self.reports.iter().map(|report| &report.compared))
    }

    fn document(&self, missing: &[String]) -> Document {
        let title = match self.reports.as_slice() {
            [report] => format!("{}: {}", report.log, report.summary()),
            all => format!("{} logs", all.len()),
        };
        let mut document = Document {
            title,
            blocks: Vec::new(),
        };
        if self.reports.len() > 1 {
            let row = |report: &LogReport| vec![report.log.clone(), report.summary()];
            document.table(&["log", "result"], self.reports.iter().map(row).collect());
        }
        for report in &self.reports {
            match &report.verdict {
                Verdict::Accepted => {}
                Verdict::Rejected(rejection) => add_rejection(rejection, &mut document),
                Verdict::Invalid(error) => {
                    document.heading(format!("{} was not checked", report.log));
                    document.blocks.push(Block::List(
                        error.to_string().lines().map(str::to_owned).collect(),
                    ));
                }
            }
        }
        document.heading("Coverage");
        let rows = |counts: BTreeMap<&str, u64>| -> Vec<Vec<String>> {
            counts
                .into_iter()
                .map(|(name, count)| vec![name.to_owned(), count.to_string()])
                .collect()
        };
        let mut actions = rows(self.actions());
        actions.extend(
            missing
                .iter()
                .map(|name| vec![name.clone(), "never".to_owned()]),
        );
        document.table(&["action", "events"], actions);
        if !self.compared().is_empty() {
            document.table(
                &["variable", "comparisons with the log"],
                rows(self.compared()),
            );
        }
        document
    }
}

fn sum<'r>(all: impl Iterator<Item = &'r BTreeMap<String, u64>>) -> BTreeMap<&'r str, u64> {
    let mut sum = BTreeMap::new();
    for (name, count) in all.flatten() {
        *sum.entry(name.as_str()).or_default() += count;
    }
    sum
}

/// Adds the lines before a violation, the reason and the state.
fn add_rejection(rejection: &Rejection, document: &mut Document) {
    document.heading(format!(
        "The spec does not allow {}:{}",
        rejection.log, rejection.line
    ));
    let lines: String = rejection
        .explain(usize::MAX)
        .lines()
        .map(|line| escape(line) + "\n")
        .collect();
    document
        .blocks
        .push(Block::Figure(format!("<pre>{lines}</pre>"), String::new()));
    document.heading("State of the spec before this line");
    let rows = rejection
        .state
        .iter()
        .map(|(name, value)| vec![name.clone(), value.clone()]);
    document.table(&["variable", "value"], rows.collect());
}
