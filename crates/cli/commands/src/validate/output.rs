//! Prints the results of `modelfuzz validate` as text, JSON or an HTML report.

use std::collections::BTreeMap;

use modelfuzz_report::{Block, Document, escape, history_html, printable};
use modelfuzz_runner::{CommandError, Console, Exit};
use modelfuzz_validate::{LogReport, Rejection, Verdict};
use serde_json::json;

use super::{Format, ValidateArgs, write_result};

/// The JSON format version. Bump it when a field is removed or changes meaning.
const SCHEMA: &str = "modelfuzz-validate/1";

/// The results for all logs so far.
pub(super) struct Results<'a> {
    args: &'a ValidateArgs,
    reports: Vec<LogReport>,
    /// Buffered output. With `--out`, everything is buffered until the end.
    text: String,
}

/// The number of logs with each verdict.
#[derive(Default)]
struct Totals {
    accepted: usize,
    rejected: usize,
    unknown: usize,
    invalid: usize,
}

impl<'a> Results<'a> {
    pub(super) fn new(args: &'a ValidateArgs) -> Results<'a> {
        Results {
            args,
            reports: Vec::new(),
            text: String::new(),
        }
    }

    /// Adds a log's result, printing it immediately in text format.
    pub(super) fn add(
        &mut self,
        report: LogReport,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        // If there is only one log, its error is printed at the end.
        let is_error =
            self.args.input.logs.len() == 1 && matches!(report.verdict, Verdict::Invalid(_));
        if self.args.format == Format::Text && !is_error {
            self.text += &printable(&format!("{}: {}\n", report.log, report.summary()));
            if self.args.out.is_none() {
                console.out.write_all(self.text.as_bytes())?;
                self.text.clear();
                console.out.flush()?;
            }
        }

        self.reports.push(report);
        Ok(())
    }

    /// Prints the overall summary.
    ///
    /// `missing_actions` returns the actions that never occurred.
    pub(super) fn finish(
        &mut self,
        missing_actions: impl FnOnce(&[LogReport]) -> Vec<String>,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        // If a check stopped early, the other actions may occur in the rest of its log.
        let missing = if self.totals().accepted == self.reports.len() {
            missing_actions(&self.reports)
        } else {
            Vec::new()
        };

        let text = match self.args.format {
            Format::Text => std::mem::take(&mut self.text) + &printable(&self.text(&missing)),
            Format::Json => {
                let logs: Vec<_> = self.reports.iter().map(LogReport::to_json).collect();
                let json = json!({"schema": SCHEMA, "logs": logs, "missing_actions": missing});
                format!("{json:#}\n")
            }
            Format::Html => self.document(&missing).html(),
        };
        write_result(self.args, &text, console)?;

        // If the only log could not be checked, the command ends with this error.
        if let [report] = self.reports.as_slice()
            && let Verdict::Invalid(error) = &report.verdict
        {
            return Err(CommandError::usage(error.to_string()));
        }
        Ok(())
    }

    fn totals(&self) -> Totals {
        let mut totals = Totals::default();
        for report in &self.reports {
            match report.verdict {
                Verdict::Accepted => totals.accepted += 1,
                Verdict::Rejected(_) => totals.rejected += 1,
                Verdict::Unknown(_) => totals.unknown += 1,
                Verdict::Invalid(_) => totals.invalid += 1,
            }
        }
        totals
    }

    /// Returns the exit code. A log that could not be checked outranks a rejection, which outranks
    /// an unknown verdict.
    pub(super) fn exit(&self) -> Exit {
        let totals = self.totals();
        if totals.invalid > 0 {
            Exit::Usage
        } else if totals.rejected > 0 {
            Exit::Failure
        } else if totals.unknown > 0 {
            Exit::Unknown
        } else {
            Exit::Success
        }
    }

    /// Returns the text that follows the summaries of the logs.
    fn text(&self, missing: &[String]) -> String {
        if let [report] = self.reports.as_slice() {
            return match &report.verdict {
                Verdict::Accepted => self.coverage(missing),
                Verdict::Rejected(rejection) => rejection.to_string(),
                Verdict::Unknown(limit) => format!("help: {}\n", limit.help),
                Verdict::Invalid(_) => String::new(),
            };
        }

        let totals = self.totals();
        let unknown = match totals.unknown {
            0 => String::new(),
            count => format!(" {count} unknown,"),
        };
        let mut text = format!(
            "{}: {} accepted, {} rejected,{unknown} {} not checked\n",
            self.count(),
            totals.accepted,
            totals.rejected,
            totals.invalid
        );
        if totals.rejected > 0 && self.args.history.is_on() {
            text += "help: check a rejected history on its own to see the reason\n";
        } else if totals.rejected > 0 {
            text +=
                "help: check a rejected log on its own to see its last lines and the spec state\n";
        }
        text + &self.coverage(missing)
    }

    /// Returns a string such as `3 logs`.
    fn count(&self) -> String {
        let noun = if self.args.history.is_on() {
            "histories"
        } else {
            "logs"
        };
        format!("{} {noun}", self.reports.len())
    }

    /// Lists the actions and variables that the logs contain, and the missing actions.
    fn coverage(&self, missing: &[String]) -> String {
        let actions = if self.args.history.is_on() {
            "successes"
        } else {
            "actions"
        };

        let mut text = String::new();
        for (title, counts) in [
            (actions, self.actions()),
            ("compared variables", self.compared()),
        ] {
            if !counts.is_empty() {
                let counts: Vec<String> = counts
                    .iter()
                    .map(|(name, count)| format!("{name} {count}"))
                    .collect();
                text += &format!("{title}: {}\n", counts.join(", "));
            }
        }

        if !missing.is_empty() {
            text += &format!("actions that never occurred: {}\n", missing.join(", "));
        }
        text
    }

    /// Returns step counts by action, across all logs.
    fn actions(&self) -> BTreeMap<&str, u64> {
        sum(self.reports.iter().map(|report| &report.actions))
    }

    /// Returns comparison counts by variable, across all logs.
    fn compared(&self) -> BTreeMap<&str, u64> {
        sum(self.reports.iter().map(|report| &report.compared))
    }

    fn document(&self, missing: &[String]) -> Document {
        let title = match self.reports.as_slice() {
            // The summary of a rejection names the log.
            [report] if self.totals().rejected == 1 => report.summary(),
            [report] => format!("{}: {}", report.log, report.summary()),
            _ => format!("{} of {} rejected", self.totals().rejected, self.count()),
        };
        let mut document = Document {
            title,
            blocks: Vec::new(),
        };

        // The report starts with the failures.
        let has_several = self.reports.len() > 1;
        for report in &self.reports {
            let Verdict::Rejected(rejection) = &report.verdict else {
                continue;
            };
            let Some(explanation) = &rejection.history else {
                add_rejection(rejection, &mut document);
                continue;
            };

            if has_several {
                document.heading(report.summary());
            }
            let figure = Block::Figure(history_html(explanation), String::new());
            document.blocks.push(figure);
        }

        for report in &self.reports {
            if let Verdict::Unknown(error) | Verdict::Invalid(error) = &report.verdict {
                document.heading(format!("{} has no verdict", report.log));
                let lines = error.to_string().lines().map(str::to_owned).collect();
                document.blocks.push(Block::List(lines));
            }
        }

        if has_several {
            document.heading("Results");
            let row = |report: &LogReport| vec![report.log.clone(), report.summary()];
            document.table(&["log", "result"], self.reports.iter().map(row).collect());
        }

        document.heading("Coverage");
        let mut actions = rows(self.actions());
        for name in missing {
            actions.push(vec![name.clone(), "never".to_owned()]);
        }
        if self.args.history.is_on() {
            document.table(&["operation", "successes"], actions);
        } else {
            document.table(&["action", "events"], actions);
        }

        if !self.compared().is_empty() {
            document.table(
                &["variable", "comparisons with the log"],
                rows(self.compared()),
            );
        }
        document
    }
}

fn rows(counts: BTreeMap<&str, u64>) -> Vec<Vec<String>> {
    counts
        .into_iter()
        .map(|(name, count)| vec![name.to_owned(), count.to_string()])
        .collect()
}

/// Sums the per-log counts by name.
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

    document.heading("Spec state before this line");
    let rows = rejection
        .state
        .iter()
        .map(|(name, value)| vec![name.clone(), value.clone()]);
    document.table(&["variable", "value"], rows.collect());
}
