//! Checks recorded client histories against an API spec.

mod edn;
mod jepsen;
mod records;
mod spellings;
#[cfg(test)]
mod tests;
mod whole_calls;

use std::collections::BTreeMap;

use modelfuzz_core::Api;
use modelfuzz_core::trace::Value;
use modelfuzz_history::{
    self as history, ApiError, Call, Checker, Explanation, History, Outcome, WorkCounter,
};

use crate::format::LogFormat;
use crate::lines::{InputError, LineError, Lines};
use crate::report::{AcceptedLine, LogReport, Outcomes, Rejection, Verdict};
use crate::validator::Log;
use jepsen::Jepsen;
use whole_calls::WholeCalls;

/// The name of the argument that holds a call's key.
const KEY: &str = "key";

/// Options for reading and checking histories.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HistorySettings {
    /// Whether each value of a Jepsen history is a key-value pair.
    pub is_independent: bool,
    /// The operations to skip. In a name, `*` is a wildcard.
    pub ignored: Vec<String>,
    /// Overrides the checker's default search step limit.
    pub search_limit: Option<u64>,
}

/// Checks histories against one API spec.
pub struct HistoryValidator {
    checker: Checker,
    settings: HistorySettings,
}

impl HistoryValidator {
    /// Creates a validator.
    ///
    /// # Errors
    ///
    /// Fails if the spec has an error.
    pub fn new(api: &Api, settings: HistorySettings) -> Result<HistoryValidator, ApiError> {
        let mut checker = Checker::new(api)?;
        if let Some(limit) = settings.search_limit {
            checker.set_limit(limit);
        }
        Ok(HistoryValidator { checker, settings })
    }

    /// Returns whether the spec has an action for an operation.
    pub fn has_action(&self, operation: &str) -> bool {
        self.checker.parameters(operation).is_some()
    }

    /// Returns the counter to which all checks add their work.
    pub fn work(&self) -> WorkCounter {
        self.checker.work()
    }

    /// Reads a history and checks it.
    pub fn check(&mut self, log: Log<'_>) -> LogReport {
        let mut report = LogReport::new(log.name.clone());
        let verdict = self.find_verdict(log, &mut report);
        report.verdict = verdict.unwrap_or_else(Verdict::Invalid);
        report
    }

    fn find_verdict(
        &mut self,
        log: Log<'_>,
        report: &mut LogReport,
    ) -> Result<Verdict, InputError> {
        let (calls, lines) = self.read(log, report)?;
        count(&calls, report)?;

        let verdict = self.checker.check(&History { calls });
        let separate_keys = self.checker.separate_keys();
        report.separate_keys = separate_keys.map(|(name, count)| (name.to_owned(), count));

        match verdict {
            Ok(history::Verdict::Accepted) => Ok(Verdict::Accepted),
            Ok(history::Verdict::Unknown) => Ok(unknown(&report.log)),
            Ok(history::Verdict::Rejected(explanation)) => {
                Ok(rejected(&report.log, *explanation, &lines))
            }
            Err(error) => Err(spec_error(&report.log, &error, &lines)),
        }
    }

    fn read(
        &self,
        log: Log<'_>,
        report: &mut LogReport,
    ) -> Result<(Vec<Call>, LineOfCall), InputError> {
        let records = records::read(Lines::new(&log.name, log.text))?;

        let mut format = LogFormat::default();
        format.ignore.clone_from(&self.settings.ignored);
        let mut calls = Calls {
            checker: &self.checker,
            format,
            list: Vec::new(),
            lines: BTreeMap::new(),
            ignored: 0,
        };

        let has_whole_calls = records.first().is_some_and(|first| first.has("operation"));
        let mut whole_calls = WholeCalls::default();
        let mut jepsen = Jepsen::new(self.settings.is_independent);
        for record in records {
            let line = record.line;
            let result = if has_whole_calls {
                whole_calls.add(record, &mut calls)
            } else {
                jepsen.add(record, &mut calls)
            };
            result.map_err(|error| error.at(&log.name, line))?;
        }

        if has_whole_calls {
            whole_calls.finish(&mut calls.list);
        }
        spellings::separate_empty_maps(&mut calls.list);
        report.ignored = calls.ignored;
        Ok((calls.list, calls.lines))
    }
}

/// The line on which each call begins, by call number.
type LineOfCall = BTreeMap<u64, u64>;

/// The calls that are read so far.
struct Calls<'c> {
    checker: &'c Checker,
    /// A format that has only the ignored operations.
    format: LogFormat,
    list: Vec<Call>,
    lines: LineOfCall,
    /// The number of ignored calls and nemesis records.
    ignored: u64,
}

impl Calls<'_> {
    /// Returns the operation for a name in the history, with its action's parameters. Returns
    /// `None` if the user ignores the operation.
    fn operation(&mut self, name: &str) -> Result<Option<(String, Vec<String>)>, LineError> {
        let operation = name.replace('-', "_");
        if self.format.is_ignored(name) || self.format.is_ignored(&operation) {
            self.ignored += 1;
            return Ok(None);
        }

        let Some(parameters) = self.checker.parameters(&operation) else {
            let help = if self.checker.joins_transactions() {
                "select Read, Write, Append, Commit, Abort or Transaction"
            } else {
                "add an action, or select one"
            };
            return Err(LineError::new(
                format!("the spec has no action for the operation `{name}`"),
                format!(
                    "{help} with --action=OPERATION=ACTION; if the operation changes no data, skip \
                     it with --skip-event=OPERATION"
                ),
            ));
        };
        Ok(Some((operation, parameters)))
    }

    /// Adds a call and returns its position. The call number is its line, unless several records
    /// share a line.
    fn push(&mut self, mut call: Call, line: u64) -> usize {
        let previous = self.list.last().map_or(0, |call| call.number);
        call.number = line.max(previous + 1);

        self.lines.insert(call.number, line);
        self.list.push(call);
        self.list.len() - 1
    }
}

fn error_text(error: Option<Value>) -> String {
    match error {
        None => "no reason given".to_owned(),
        Some(Value::Str(text)) => text.into_owned(),
        Some(other) => other.to_string(),
    }
}

/// Counts the calls. Fails if none succeeded, because every spec would accept the history.
fn count(calls: &[Call], report: &mut LogReport) -> Result<(), InputError> {
    let mut outcomes = Outcomes::default();
    for call in calls {
        let successes = report.actions.entry(call.operation.to_string());
        let successes = successes.or_default();
        match call.outcome {
            Outcome::Success(_) => {
                outcomes.succeeded += 1;
                *successes += 1;
            }
            Outcome::Failed(_) => outcomes.failed += 1,
            Outcome::Open | Outcome::Unknown(_) => outcomes.unknown += 1,
        }
    }
    report.events = calls.len() as u64;
    report.outcomes = Some(outcomes);

    if calls.is_empty() {
        let message = "the history has no calls, so nothing was checked";
        let help = "check that the clients record their calls in this file, and check --skip-event";
        return Err(InputError::new(&report.log, message, help));
    }
    if outcomes.succeeded == 0 && calls.iter().all(|call| call.items.is_empty()) {
        let message = "no call in the history succeeded, so nothing was checked";
        let help = "check that the clients can reach the system, and that they record results";
        return Err(InputError::new(&report.log, message, help));
    }
    Ok(())
}

fn unknown(log: &str) -> Verdict {
    Verdict::Unknown(InputError::new(
        log,
        "the search reached its limit, so the history may or may not be valid",
        "raise --max-steps, or record a history in which fewer calls overlap or have unknown outcomes",
    ))
}

/// Adds the call's location to a checker error.
fn spec_error(log: &str, error: &ApiError, lines: &LineOfCall) -> InputError {
    let help = error
        .help
        .as_deref()
        .unwrap_or("fix the spec or the history");

    InputError {
        line: error.call.map(|number| lines[&number]),
        ..InputError::new(log, &error.message, help)
    }
}

fn rejected(log: &str, explanation: Explanation, lines: &LineOfCall) -> Verdict {
    let mut accepted = Vec::new();
    for ordered in &explanation.order {
        let call = &explanation.calls[ordered.step.call];
        accepted.push(AcceptedLine {
            log: log.to_owned(),
            line: lines[&call.number],
            text: call.to_string(),
            changes: Vec::new(),
        });
    }

    let call = &explanation.calls[explanation.blocked[0].step.call];
    let last = explanation.order.last();
    let state = last.map_or(&explanation.initial, |last| &last.state);
    let drawing = match explanation.anomaly {
        Some(_) => "the transactions",
        None => "the calls on a timeline",
    };

    Verdict::Rejected(Box::new(Rejection {
        log: log.to_owned(),
        line: lines[&call.number],
        text: call.to_string(),
        event: call.request(),
        signature: explanation.signature(),
        reason: explanation.to_string(),
        state: state.clone(),
        possible: Vec::new(),
        accepted,
        help: format!("--format=html --out=FILE draws {drawing}"),
        history: Some(explanation),
    }))
}
