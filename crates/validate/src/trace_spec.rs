//! Checks logs with a trace spec, which reads the log itself.
//!
//! The checker explores the trace spec. If no behaviour explains the whole log, the furthest state says which entry of the
//! log comes next, and this module finds the line of that entry.

use std::fs::{self, File};
use std::io::BufReader;
use std::path::Path;

use modelfuzz_adapter::trace::Event;
use modelfuzz_engine::oracle;
use modelfuzz_tla::checker::{
    LastState, LineCounter, TraceVerdict, Verdict as Stopped, check_trace,
};
use modelfuzz_tla::source::FileId;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{FailedCondition, Spec, State, state_changes};

use crate::lines::{InputError, Lines};
use crate::report::{AcceptedLine, LogReport, Rejection, Verdict};
use crate::validator::CONTEXT;

/// The maximum length of a value in a report, in bytes.
const MAX_VALUE: usize = 10_000;

/// Checks a log with a trace spec that was loaded for this log. `print` receives the lines that the spec prints.
pub fn check_log(spec: &Spec, log: &Path, print: &dyn Fn(&str)) -> LogReport {
    let name = log.display().to_string();
    let entries = Entries::find(spec);
    let result = check_trace(spec, entries.counter(), print);
    let text = fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<LogLine<'_>> = log_lines(&text).collect();
    let mut report = LogReport::new(name.clone());
    report.events = lines.len() as u64;
    report.actions = result
        .actions
        .into_iter()
        .filter(|(action, _)| action != "Init")
        .collect();
    let trace = Trace {
        spec,
        log: &name,
        lines: &lines,
        entries: &entries,
    };
    report.verdict = match &result.verdict {
        TraceVerdict::Accepted => Verdict::Accepted,
        TraceVerdict::Incomplete { furthest, .. } => trace.incomplete(furthest),
        TraceVerdict::NoGoal => trace.invalid(
            "the configuration does not say when the whole log is explained",
            "add a property such as `Explained == <>(l > Len(Log))` to the trace spec, and `PROPERTY Explained` to the \
             configuration",
        ),
        TraceVerdict::Stopped(verdict) => trace.stopped(verdict),
    };
    report
}

/// Returns the problem with the first line that is not text, if there is one.
fn first_problem(log: &str) -> Option<InputError> {
    let mut lines = Lines::new(log, Box::new(BufReader::new(File::open(log).ok()?)));
    loop {
        match lines.next() {
            Ok(Some(_)) => {}
            Ok(None) => return None,
            Err(problem) => return Some(problem),
        }
    }
}

/// A line of the log that is not blank.
struct LogLine<'l> {
    /// The number of the line, starting at 1.
    number: u64,
    text: &'l str,
}

fn log_lines(text: &str) -> impl Iterator<Item = LogLine<'_>> {
    let numbered = text
        .lines()
        .zip(1..)
        .map(|(text, number)| LogLine { number, text });
    numbered.filter(|line| !line.text.trim().is_empty())
}

/// The entries of the log as the trace spec reads them.
struct Entries {
    values: Vec<Value>,
    /// The variable that counts the entries.
    variable: Option<usize>,
}

impl Entries {
    /// Finds the sequence that the spec applies to a variable, as in `Log[l]`, or else the last sequence whose length the
    /// spec uses, as in `Len(Log)`.
    fn find(spec: &Spec) -> Entries {
        let sources = (0..).map_while(|id| spec.sources().file(FileId(id)));
        let texts: Vec<&str> = sources
            .filter(|file| !file.is_standard())
            .map(|file| file.text.as_str())
            .collect();
        let sequence = |name: &str| match spec.constant(name) {
            Some(Value::Seq(entries)) if !entries.is_empty() => Some(entries.as_slice().to_vec()),
            _ => None,
        };
        for (variable, name) in spec.variables().iter().enumerate() {
            let applied = format!("[{name}]");
            let mut names = texts.iter().flat_map(|text| names_before(text, &applied));
            if let Some(values) = names.find_map(sequence) {
                return Entries {
                    values,
                    variable: Some(variable),
                };
            }
        }
        // A trace spec may first read a longer log and then select its entries.
        let measured: Vec<&str> = texts.iter().flat_map(|text| names_in_len(text)).collect();
        let values = measured
            .into_iter()
            .rev()
            .find_map(sequence)
            .unwrap_or_default();
        Entries {
            values,
            variable: None,
        }
    }

    fn counter(&self) -> Option<LineCounter> {
        self.variable.map(|variable| LineCounter {
            variable,
            lines: self.values.len(),
        })
    }
}

/// A log and the trace spec that reads it.
struct Trace<'t> {
    spec: &'t Spec,
    log: &'t str,
    lines: &'t [LogLine<'t>],
    entries: &'t Entries,
}

impl Trace<'_> {
    fn invalid(&self, message: &str, help: &str) -> Verdict {
        let (log, message, help) = (self.log.to_owned(), message.to_owned(), help.to_owned());
        Verdict::Invalid(InputError {
            log,
            line: None,
            message,
            help,
        })
    }

    /// Describes a log of which only the first part is explained.
    fn incomplete(&self, furthest: &[LastState]) -> Verdict {
        let Some(last) = furthest.first() else {
            return self.invalid(
                "no state satisfies the initial predicate",
                "correct the trace spec",
            );
        };
        let conditions: Vec<FailedCondition> = furthest
            .iter()
            .filter_map(|last| last.condition.clone())
            .collect();
        let mut failure = oracle::forbidden(
            &Event::new("the trace spec"),
            &conditions,
            self.spec.sources(),
        );
        if conditions.is_empty() && !self.spec.action_constraints().is_empty() {
            let names: Vec<&str> = self
                .spec
                .action_constraints()
                .iter()
                .map(|(name, _)| &**name)
                .collect();
            failure.reason = format!(
                "no step of the spec satisfies the action constraint {}",
                names.join(", ")
            );
            failure.class.detail = failure.reason.clone();
        }
        self.reject(&last.path, last.level, failure.class.detail, failure.reason)
    }

    /// Describes a search that ended early.
    fn stopped(&self, verdict: &Stopped) -> Verdict {
        let (what, path) = match verdict {
            Stopped::Invariant { name, path } => (format!("the invariant {name} is false"), path),
            Stopped::Property { name, path } => (format!("the property {name} is false"), path),
            Stopped::Error { error, .. } => {
                if self.lines.is_empty() {
                    let empty = || {
                        self.invalid(
                            "the log is empty",
                            "check that the system writes its log to this file",
                        )
                    };
                    return first_problem(self.log).map_or_else(empty, Verdict::Invalid);
                }
                let message = error.to_diagnostic().render(self.spec.sources());
                let message = message.trim_end().trim_start_matches("error: ");
                return self.invalid(message, "correct the trace spec, or the value in the log");
            }
            Stopped::Assumption { index } => {
                let assumption = self
                    .spec
                    .assumptions()
                    .get(*index)
                    .map(|(_, id)| self.spec.expression_place(*id).0);
                let text = assumption.map_or("", |span| self.spec.sources().text(span));
                return self.invalid(
                    &format!("this assumption is false: {text}"),
                    "correct the trace spec, or the log",
                );
            }
            _ => {
                return self.invalid(
                    "the search ended early",
                    "please report this bug together with the spec",
                );
            }
        };
        let last = path
            .get(path.len().saturating_sub(CONTEXT + 1)..)
            .unwrap_or_default();
        self.reject(last, path.len(), what.clone(), what)
    }

    /// Describes the line that follows the last state of a path. `level` is the number of states on the whole path.
    fn reject(&self, path: &[State], level: usize, cause: String, reason: String) -> Verdict {
        let variables = self.spec.variables();
        let entry = |state: &State, level: usize| {
            let counted = self
                .entries
                .counter()
                .and_then(|counter| counter.next_line(state));
            self.find(counted.unwrap_or(level as i64))
        };
        let first_level = level.saturating_sub(path.len().saturating_sub(1));
        let steps = path.windows(2).zip(first_level..);
        let accepted = steps.filter_map(|(pair, level)| {
            let [before, after] = pair else { return None };
            let (line, text) = entry(before, level);
            Some(AcceptedLine {
                log: self.log.to_owned(),
                line,
                text,
                changes: state_changes(variables, before, after),
            })
        });
        let accepted = accepted.collect();
        let (line, text) = path
            .last()
            .map(|state| entry(state, level))
            .unwrap_or_default();
        let state = path
            .last()
            .into_iter()
            .flat_map(|state| variables.iter().zip(state.values()));
        Verdict::Rejected(Box::new(Rejection {
            log: self.log.to_owned(),
            line,
            event: text.clone(),
            text,
            cause,
            reason: reason.trim_end().to_owned(),
            state: state.map(|(name, value)| (name.to_string(), value.brief(MAX_VALUE).to_string())).collect(),
            possible: Vec::new(),
            accepted,
            help: "the trace spec decides which steps a line allows; `modelfuzz check` shows its states".to_owned(),
        }))
    }

    /// Returns the number and the text of the line of an entry. Equal lines are equal entries, in the same order.
    fn find(&self, number: i64) -> (u64, String) {
        let entries = &self.entries.values;
        let index = usize::try_from(number.saturating_sub(1)).unwrap_or_default();
        let Some(entry) = entries.get(index) else {
            let line = self.lines.get(index).or(self.lines.last());
            return line.map_or((0, String::new()), |line| {
                (line.number, line.text.to_owned())
            });
        };
        let before = entries
            .iter()
            .take(index)
            .filter(|other| *other == entry)
            .count();
        let matches = |line: &&LogLine<'_>| match self.spec.json(line.text) {
            Ok(Value::Record(record)) if record.values().contains(entry) => true,
            Ok(value) => value == *entry,
            Err(_) => false,
        };
        match self.lines.iter().filter(matches).nth(before) {
            Some(line) => (line.number, line.text.to_owned()),
            None => (index as u64 + 1, entry.brief(MAX_VALUE).to_string()),
        }
    }
}

/// Returns the names directly before each occurrence of a text, such as `Log` for `[l]` in `Log[l]`.
fn names_before<'t>(text: &'t str, after: &'t str) -> impl Iterator<Item = &'t str> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(after)
        .filter_map(move |(at, _)| text.get(..at)?.rsplit(|c| !is_name(c)).next())
}

/// Returns the names in `Len(NAME)`.
fn names_in_len(text: &str) -> impl Iterator<Item = &str> {
    text.split("Len(")
        .skip(1)
        .filter_map(|rest| rest.split_once(')'))
        .map(|(name, _)| name.trim())
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::inputs::Inputs;
    use modelfuzz_tla::loader::Memory;

    const MODULE: &str = r#"---- MODULE Trace ----
EXTENDS Naturals, Sequences, Json, IOUtils
All == ndJsonDeserialize(IOEnv.JSON)
Log == SelectSeq(All, LAMBDA line : line.kind = "step")
VARIABLES l, count
Init == l = 1 /\ count = 0
Add == /\ l <= Len(Log)
       /\ count' = (count + 1) % 3
       /\ count' = Log[l].count
       /\ l' = l + 1
Explained == <>(l > Len(Log))
===="#;

    fn check(test: &str, log: &str) -> LogReport {
        let folder =
            std::env::temp_dir().join(format!("modelfuzz-trace-{test}-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let path = folder.join("log.ndjson");
        fs::write(&path, log).unwrap();
        let files = [
            ("Trace.tla", MODULE),
            ("Trace.cfg", "INIT Init NEXT Add PROPERTY Explained"),
        ];
        let loader = Memory::new(
            files
                .map(|(name, text)| (name.to_owned(), text.to_owned()))
                .to_vec(),
        );
        let inputs =
            Inputs::new(vec![folder.clone()]).with_variable("JSON", path.to_str().unwrap());
        let spec = Spec::load_with_inputs(&loader, "Trace.tla", "Trace.cfg", inputs).unwrap();
        let report = check_log(&spec, &path, &|_| {});
        fs::remove_dir_all(folder).unwrap();
        report
    }

    #[test]
    fn the_first_line_that_no_behaviour_explains_is_reported() {
        let step = |count: u8| format!("{{\"kind\": \"step\", \"count\": {count}}}\n");
        let start =
            "{\"kind\": \"start\"}\n\n".to_owned() + &step(1) + &step(2) + &step(0) + &step(1);
        assert_eq!(check("accepted", &start).verdict, Verdict::Accepted);
        let Verdict::Rejected(rejection) =
            check("rejected", &(start + &step(0) + &step(1))).verdict
        else {
            panic!("the log is accepted");
        };
        assert_eq!(
            (rejection.line, rejection.text.as_str()),
            (7, step(0).trim())
        );
        assert_eq!(rejection.accepted.last().unwrap().line, 6);
        assert!(
            rejection.reason.contains("Log[l].count"),
            "{}",
            rejection.reason
        );
    }

    #[test]
    fn the_first_line_that_is_not_text_is_found() {
        let path = std::env::temp_dir().join(format!("modelfuzz-not-text-{}", std::process::id()));
        let problem = |bytes: &[u8]| {
            fs::write(&path, bytes).unwrap();
            first_problem(path.to_str().unwrap()).map(|problem| (problem.line, problem.message))
        };
        let utf16 = "the file is not UTF-8 but probably UTF-16".to_owned();
        assert_eq!(problem(b"\xff\xfe{\0}\0"), Some((Some(1), utf16)));
        let latin1 = "byte 3 of this line is not valid UTF-8".to_owned();
        assert_eq!(problem(b"{}\n{\"\xe9\"}\n"), Some((Some(2), latin1)));
        assert_eq!(problem(b"{}\n"), None);
        fs::remove_file(&path).unwrap();
    }
}
