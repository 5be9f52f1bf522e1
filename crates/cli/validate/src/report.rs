//! The result for a log, as text and as JSON.

use std::collections::BTreeMap;
use std::fmt;

use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::trace::Event;
use modelfuzz_history::Explanation;
use modelfuzz_tla::shorten;
use serde_json::{Value as Json, json};

use crate::lines::InputError;

/// The result for one log, or for several merged logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogReport {
    /// The log name.
    pub log: String,
    /// Whether the spec allows the log.
    pub verdict: Verdict,
    /// The number of checked lines in a log, or calls in a history.
    pub events: u64,
    /// The number of accepted lines that have a state but no event.
    pub state_lines: u64,
    /// The number of lines that were ignored.
    pub ignored: u64,
    /// The step count per action, or the success count per operation.
    pub actions: BTreeMap<String, u64>,
    /// The number of times that each variable was compared with the log.
    pub compared: BTreeMap<String, u64>,
    /// The outcomes of the calls, if the log is a history.
    pub outcomes: Option<Outcomes>,
    /// The argument by which the history was partitioned and its number of distinct values, or
    /// `None` if all calls were checked together.
    pub separate_keys: Option<(String, usize)>,
}

/// The number of calls with each outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// The calls that took effect and have a result.
    pub succeeded: u64,
    /// The calls that had no effect.
    pub failed: u64,
    /// The calls that may have taken effect.
    pub unknown: u64,
}

/// Whether the spec allows a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The log is a behaviour of the spec.
    Accepted,
    /// The spec does not allow a line.
    Rejected(Box<Rejection>),
    /// The search reached its limit. The log may or may not be valid.
    Unknown(InputError),
    /// The log cannot be read, or the spec cannot be evaluated.
    Invalid(InputError),
}

/// The first line of a log that the spec does not allow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The log name.
    pub log: String,
    /// The line number, starting at 1.
    pub line: u64,
    /// The text of the line.
    pub text: String,
    /// The event of the line, as an action with its arguments.
    pub event: String,
    /// The one-line failure signature, such as an action and its false condition.
    pub signature: String,
    /// An explanation in one or more lines, with values.
    pub reason: String,
    /// The names and values of the variables before the line. If several states match the log, this
    /// is one of them.
    pub state: Vec<(String, String)>,
    /// The actions that the spec allows instead.
    pub possible: Vec<String>,
    /// The preceding lines, oldest first.
    pub accepted: Vec<AcceptedLine>,
    /// What to try if the system is believed to be correct.
    pub help: String,
    /// The explanation, if the log is a history. `accepted` then has the longest order of calls.
    pub history: Option<Explanation>,
}

/// A line that the spec allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcceptedLine {
    /// The log name.
    pub log: String,
    /// The line number, starting at 1.
    pub line: u64,
    /// The text of the line.
    pub text: String,
    /// The changes of the spec state, such as `term[n1]: 1 -> 2`.
    pub changes: Vec<String>,
}

impl LogReport {
    pub(crate) fn new(log: String) -> LogReport {
        LogReport {
            log,
            verdict: Verdict::Accepted,
            events: 0,
            state_lines: 0,
            ignored: 0,
            actions: BTreeMap::new(),
            compared: BTreeMap::new(),
            outcomes: None,
            separate_keys: None,
        }
    }

    /// Counts an accepted line's action, and the variables that were compared.
    pub(crate) fn count(&mut self, line: &Event) {
        if line.name == STATE_EVENT {
            self.state_lines += 1;
        } else {
            increment(&mut self.actions, &line.name);
        }

        for state in line.report.iter().flat_map(|report| &report.nodes) {
            for (name, _) in &state.fields {
                increment(&mut self.compared, name);
            }
        }
    }

    /// Returns the result in one line, without the log name.
    pub fn summary(&self) -> String {
        match &self.verdict {
            Verdict::Accepted => format!("accepted ({})", self.lines()),
            Verdict::Rejected(rejection) => {
                let signature = shorten(&rejection.signature);
                format!(
                    "rejected at {}:{}: {signature}",
                    rejection.log, rejection.line
                )
            }
            Verdict::Unknown(limit) => {
                let message = shorten(limit.message.lines().next().unwrap_or_default());
                match limit.line {
                    Some(line) => format!("unknown at {}:{line}: {message}", limit.log),
                    None => format!("unknown: {message}"),
                }
            }
            Verdict::Invalid(error) => {
                let message = shorten(error.message.lines().next().unwrap_or_default());
                match error.line {
                    Some(line) => format!("not checked: error at line {line}: {message}"),
                    None => format!("not checked: error: {message}"),
                }
            }
        }
    }

    /// Formats the line counts.
    pub fn lines(&self) -> String {
        let plural = if self.events == 1 { "" } else { "s" };
        if let Some(outcomes) = self.outcomes {
            let mut text = format!(
                "{} call{plural}: {} succeeded, {} failed, {} unknown",
                self.events, outcomes.succeeded, outcomes.failed, outcomes.unknown
            );
            if let Some((name, count)) = &self.separate_keys {
                text += &format!("; checked separately for {count} values of `{name}`");
            }
            return text;
        }

        let mut text = match self.state_lines {
            0 => format!("{} event{plural}", self.events),
            states => format!("{} line{plural}, {states} without an event", self.events),
        };
        if self.ignored > 0 {
            text += &format!(", {} other lines ignored", self.ignored);
        }
        text
    }

    /// Returns the result as JSON, with the fields of this type. `verdict` is `accepted`,
    /// `rejected`, `unknown` or `invalid`.
    pub fn to_json(&self) -> Json {
        let (verdict, rejection, error) = match &self.verdict {
            Verdict::Accepted => ("accepted", Json::Null, Json::Null),
            Verdict::Rejected(rejection) => ("rejected", rejection.to_json(), Json::Null),
            Verdict::Unknown(limit) => ("unknown", Json::Null, limit.to_json()),
            Verdict::Invalid(error) => ("invalid", Json::Null, error.to_json()),
        };

        let outcomes = self.outcomes.map(|calls| {
            json!({"succeeded": calls.succeeded, "failed": calls.failed, "unknown": calls.unknown})
        });

        let separate_keys = self.separate_keys.as_ref();
        let separate_keys =
            separate_keys.map(|(name, count)| json!({"argument": name, "values": count}));

        json!({
            "log": self.log,
            "verdict": verdict,
            "events": self.events,
            "state_lines": self.state_lines,
            "ignored": self.ignored,
            "actions": self.actions,
            "compared": self.compared,
            "outcomes": outcomes,
            "separate_keys": separate_keys,
            "rejection": rejection,
            "error": error,
        })
    }
}

fn increment(counts: &mut BTreeMap<String, u64>, name: &str) {
    // `entry` would copy the name for each line.
    if let Some(count) = counts.get_mut(name) {
        *count += 1;
    } else {
        counts.insert(name.to_owned(), 1);
    }
}

impl InputError {
    fn to_json(&self) -> Json {
        json!({"log": self.log, "line": self.line, "message": self.message, "help": self.help})
    }
}

impl AcceptedLine {
    fn to_json(&self) -> Json {
        json!({"log": self.log, "line": self.line, "text": self.text, "changes": self.changes})
    }
}

impl Rejection {
    fn to_json(&self) -> Json {
        let accepted = self.accepted.iter().map(AcceptedLine::to_json);
        json!({
            "log": self.log,
            "line": self.line,
            "text": self.text,
            "event": self.event,
            "signature": self.signature,
            "reason": self.reason,
            "state": self.state.iter().cloned().collect::<BTreeMap<_, _>>(),
            "possible": self.possible,
            "accepted": accepted.collect::<Vec<_>>(),
        })
    }
}

/// How many accepted lines a [`Rejection`] displays, and how many changes per line.
const MAX_SHOWN: usize = 3;

impl Rejection {
    /// Returns the last accepted lines with their changes, then the rejected line with the reason.
    /// `limit` caps both the accepted lines and the changes per line.
    pub fn explain(&self, limit: usize) -> String {
        let mut text = String::new();
        if self.history.is_some() {
            for line in shorten(&self.reason).lines() {
                text += &format!("  {line}\n");
            }
            return text + &format!("help: {}\n", self.help);
        }

        let first = self.accepted.len().saturating_sub(limit);
        for line in &self.accepted[first..] {
            text += &format!("  {}:{}: {}\n", line.log, line.line, shorten(&line.text));
            for change in line.changes.iter().take(limit) {
                text += &format!("      {}\n", shorten(change));
            }
        }

        text += &format!("> {}:{}: {}\n", self.log, self.line, shorten(&self.text));
        for line in shorten(&self.reason).lines() {
            text += &format!("  {line}\n");
        }

        if !self.possible.is_empty() {
            let actions = self.possible.join(", ");
            text += &format!("  the spec allows here: {}\n", shorten(&actions));
        }
        text + &format!("help: {}\n", self.help)
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.explain(MAX_SHOWN))
    }
}
