//! Checks logs with a trace spec, which reads the log itself.
//!
//! The checker explores the trace spec. If no behaviour explains the whole log, the furthest state
//! says which entry of the log comes next, and this module finds the line of that entry.

use std::fs;
use std::path::Path;

use modelfuzz_checker::{LastState, LineCounter, TraceVerdict, Verdict as Stopped, check_trace};
use modelfuzz_conformance::failures;
use modelfuzz_core::trace::Event;
use modelfuzz_spec::Spec;
use modelfuzz_tla::source::FileId;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{FailedCondition, State, state_changes};

use crate::lines::{InputError, Lines};
use crate::report::{AcceptedLine, LogReport, Rejection, Verdict};
use crate::validator::{MAX_CONTEXT, MAX_VALUE, describe_state};

/// Checks a log with a trace spec that was loaded for this log. `print` receives the lines that the
/// spec prints.
pub fn check_log(spec: &Spec, log: &Path, print: &dyn Fn(&str)) -> LogReport {
    let name = log.display().to_string();
    let mut report = LogReport::new(name.clone());

    let entries = Entries::find(spec);
    let result = check_trace(spec, entries.counter(), print);

    let text = match read_text(log, &name) {
        Ok(text) => text,
        Err(error) => {
            report.verdict = Verdict::Invalid(error);
            return report;
        }
    };
    let lines: Vec<LogLine<'_>> = log_lines(&text).collect();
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
            "add a property such as `Explained == <>(l > Len(Log))` to the trace spec, and \
             `PROPERTY Explained` to the configuration",
        ),
        TraceVerdict::Stopped(verdict) => trace.stopped(verdict),
    };
    report
}

/// Reads a whole log.
fn read_text(log: &Path, name: &str) -> Result<String, InputError> {
    let bytes = fs::read(log).map_err(|error| InputError::unreadable(name, &error))?;
    let error = match String::from_utf8(bytes) {
        Ok(text) => return Ok(text),
        Err(error) => error,
    };

    // `Lines` reports the offending line and the likely encoding.
    let mut lines = Lines::new(name, Box::new(error.as_bytes()));
    while lines.next()?.is_some() {}
    unreachable!("a log that is not UTF-8 has a line that is not UTF-8")
}

/// A line of the log that is not blank.
struct LogLine<'l> {
    /// The line number, starting at 1.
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
    /// Finds the sequence that the spec applies to a variable, as in `Log[l]`, or else the last
    /// sequence whose length the spec uses, as in `Len(Log)`.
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
        Verdict::Invalid(InputError::new(self.log, message, help))
    }

    /// Describes a log of which only the first part is explained.
    fn incomplete(&self, furthest: &[LastState]) -> Verdict {
        let Some(last) = furthest.first() else {
            return self.invalid(
                "no state satisfies the initial predicate",
                "fix the trace spec",
            );
        };

        let conditions: Vec<FailedCondition> = furthest
            .iter()
            .filter_map(|last| last.condition.clone())
            .collect();
        let mut failure = failures::forbidden(
            &Event::new("the trace spec"),
            &conditions,
            self.spec.sources(),
        );

        // If no condition of an action was false, an action constraint is the likely cause.
        let constraints = self.spec.action_constraints();
        if conditions.is_empty() && !constraints.is_empty() {
            let names: Vec<&str> = constraints.iter().map(|(name, _)| &**name).collect();
            failure.reason = format!(
                "no step of the spec satisfies the action constraint {}",
                names.join(", ")
            );
            failure.signature.detail = failure.reason.clone();
        }

        self.reject(
            &last.path,
            last.level,
            failure.signature.detail,
            failure.reason,
        )
    }

    /// Describes a search that ended early.
    fn stopped(&self, verdict: &Stopped) -> Verdict {
        let (signature, path) = match verdict {
            Stopped::Invariant { name, path } => (format!("the invariant {name} is false"), path),
            Stopped::Property { name, path } => (format!("the property {name} is false"), path),
            Stopped::Error { .. } if self.lines.is_empty() => {
                let help = "check that the system writes its log to this file";
                return self.invalid("the log is empty", help);
            }
            Stopped::Error { error, .. } => {
                let message = error.to_diagnostic().describe(self.spec.sources());
                let message = message.trim_end();
                return self.invalid(message, "fix the trace spec, or the value in the log");
            }
            Stopped::Assumption { index } => {
                let (_, assumption) = self.spec.assumptions()[*index];
                let span = self.spec.expression_place(assumption).0;
                let text = self.spec.sources().text(span);
                return self.invalid(
                    &format!("this assumption is false: {text}"),
                    "fix the trace spec or the log",
                );
            }
            _ => {
                return self.invalid(
                    "the search ended early",
                    "please report this bug together with the spec",
                );
            }
        };

        let mut why = String::new();
        if let Some((invariant, state)) = verdict.false_invariant(self.spec) {
            why = format!(
                "\n{}",
                failures::describe_invariant(self.spec, invariant, state).text
            );
        }

        if path.len() == 1 {
            let reason = format!("{signature} in the initial state{why}");
            return self.reject(path, 1, signature, reason);
        }

        // The last step caused the violation, so the line of this step is not accepted.
        let path = &path[..path.len() - 1];

        // Each line lies between two states, so the context needs one more state than lines.
        let last = &path[path.len().saturating_sub(MAX_CONTEXT + 1)..];
        self.reject(last, path.len(), signature.clone(), signature + &why)
    }

    /// Describes the line that follows the last state of a path. `level` is the number of states on
    /// the whole path.
    fn reject(&self, path: &[State], level: usize, signature: String, reason: String) -> Verdict {
        let variables = self.spec.variables();
        let last = path.last().expect("a path starts with an initial state");
        // `path` is only the end of the whole path, and levels start at 1.
        let first_level = level + 1 - path.len();

        let mut accepted = Vec::new();
        for (pair, level) in path.windows(2).zip(first_level..) {
            let (line, text) = self.next_line(&pair[0], level);
            accepted.push(AcceptedLine {
                log: self.log.to_owned(),
                line,
                text,
                changes: state_changes(variables, &pair[0], &pair[1]),
            });
        }

        let (line, text) = self.next_line(last, level);
        let help =
            "the trace spec decides which steps a line allows; `modelfuzz check` shows its states";
        Verdict::Rejected(Box::new(Rejection {
            log: self.log.to_owned(),
            line,
            event: text.clone(),
            text,
            signature,
            reason: reason.trim_end().to_owned(),
            state: describe_state(variables, last),
            possible: Vec::new(),
            accepted,
            history: None,
            help: help.to_owned(),
        }))
    }

    /// Returns the number and text of the line that follows a state.
    fn next_line(&self, state: &State, level: usize) -> (u64, String) {
        // Without a counter, assume that each step reads one entry.
        let counter = self.entries.counter();
        let counted = counter.and_then(|counter| counter.next_line(state));
        let number = counted.unwrap_or(level as i64);

        // The counter of the spec may start at 0.
        self.find_line(number.max(1) as usize - 1)
    }

    /// Returns the number and text of the line that an entry came from.
    fn find_line(&self, index: usize) -> (u64, String) {
        let entries = &self.entries.values;
        let Some(entry) = entries.get(index) else {
            // The entries are unknown, or the spec has read all of them.
            return match self.lines.get(index).or(self.lines.last()) {
                Some(line) => (line.number, line.text.to_owned()),
                None => (0, String::new()),
            };
        };

        // The spec may skip lines, but the nth copy of an entry comes from the nth copy of its
        // line.
        let copies = entries[..index].iter().filter(|other| *other == entry);
        let mut lines = self.lines.iter().filter(|line| self.has_entry(line, entry));
        match lines.nth(copies.count()) {
            Some(line) => (line.number, line.text.to_owned()),
            // No line equals the entry, so the report shows the entry itself.
            None => (index as u64 + 1, entry.brief(MAX_VALUE).to_string()),
        }
    }

    /// Returns whether a line, or one of its fields, equals an entry.
    fn has_entry(&self, line: &LogLine<'_>, entry: &Value) -> bool {
        match self.spec.json(line.text) {
            Ok(Value::Record(record)) if record.values().contains(entry) => true,
            Ok(value) => value == *entry,
            Err(_) => false,
        }
    }
}

/// Returns the names directly before each occurrence of a string, such as `Log` for `[l]` in
/// `Log[l]`.
fn names_before<'t>(text: &'t str, after: &'t str) -> impl Iterator<Item = &'t str> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(after)
        .filter_map(move |(at, _)| text[..at].rsplit(|c| !is_name(c)).next())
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
    use crate::tests::{invalid, rejection};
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

    fn check(log: &[u8]) -> LogReport {
        check_with(MODULE, "PROPERTY Explained", log)
    }

    fn check_with(module: &str, config: &str, log: &[u8]) -> LogReport {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log.ndjson");
        fs::write(&path, log).unwrap();

        let loader = Memory::new(vec![
            ("Trace.tla".into(), module.into()),
            ("Trace.cfg".into(), format!("INIT Init NEXT Add {config}")),
        ]);
        let inputs = Inputs::new(vec![directory.path().into()])
            .with_variable("JSON", path.to_str().unwrap());
        let spec = Spec::load_with_inputs(&loader, "Trace.tla", "Trace.cfg", inputs).unwrap();

        check_log(&spec, &path, &|_| {})
    }

    fn steps(counts: &[u8]) -> String {
        let line = |count| format!("{{\"kind\": \"step\", \"count\": {count}}}\n");
        counts.iter().map(line).collect()
    }

    #[test]
    fn the_first_line_that_no_behaviour_explains_is_reported() {
        let mut log = "{\"kind\": \"start\"}\n\n".to_owned() + &steps(&[1, 2, 0, 1]);
        assert_eq!(check(log.as_bytes()).verdict, Verdict::Accepted);

        log += &steps(&[0, 1]);
        let rejection = rejection(check(log.as_bytes()));
        assert_eq!(rejection.line, 7);
        assert_eq!(rejection.text, steps(&[0]).trim());
        assert_eq!(rejection.accepted.last().unwrap().line, 6);
        assert!(rejection.reason.contains("Log[l].count"), "{rejection}");
    }

    #[test]
    fn the_first_line_that_is_not_text_is_found() {
        let error = invalid(check(b"\xff\xfe{\0}\0"));
        assert_eq!(error.line, Some(1));
        assert_eq!(error.message, "the file is not UTF-8 but probably UTF-16");

        let error = invalid(check(b"{}\n{\"\xe9\"}\n"));
        assert_eq!(error.line, Some(2));
        assert_eq!(error.message, "byte 3 of this line is not valid UTF-8");
    }

    #[test]
    fn false_invariants_and_properties_reject_the_log() {
        let module = MODULE.replace(
            "====",
            "Small == count < 2\nPositive == count > 0\n\
             Grows == [][count' > count]_count\n====",
        );
        let log = steps(&[1, 2, 0, 1]);

        for (config, signature, line) in [
            ("INVARIANT Small", "the invariant Small is false", 2),
            ("INVARIANT Positive", "the invariant Positive is false", 1),
            ("PROPERTY Grows", "the property Grows is false", 3),
        ] {
            let config = format!("PROPERTY Explained {config}");
            let report = check_with(&module, &config, log.as_bytes());
            let rejection = rejection(report);
            assert_eq!(
                (rejection.signature.as_str(), rejection.line),
                (signature, line)
            );
            assert_eq!(rejection.accepted.len() as u64, line - 1);
            assert_eq!(
                rejection.reason.contains("    count = "),
                signature.contains("invariant")
            );
        }
    }

    #[test]
    fn an_error_for_an_empty_log_names_this_cause() {
        let module = MODULE.replace("count = 0", "count = Log[1].count");
        let report = check_with(&module, "PROPERTY Explained", b"");
        assert_eq!(invalid(report).message, "the log is empty");
    }

    #[test]
    fn a_false_condition_explains_more_than_an_action_constraint() {
        let module = MODULE.replace("====", "Small == count' < 2\n====");
        let config = "PROPERTY Explained ACTION_CONSTRAINT Small";
        let signature =
            |counts| rejection(check_with(&module, config, steps(counts).as_bytes())).signature;

        assert!(signature(&[1, 0]).contains("Log[l].count"));
        assert!(signature(&[1, 2]).contains("the action constraint Small"));
    }

    #[test]
    fn the_line_is_found_for_each_way_to_read_the_log() {
        let log = r#"{"kind": "start"}
            {"kind": "step", "count": 1}
            {"kind": "step", "count": 0}"#;
        let derived = |entry: &str, count: &str| {
            let entries = format!("Entries == [i \\in 1..Len(Log) |-> {entry}]\nVARIABLES");
            MODULE
                .replace("VARIABLES", &entries)
                .replace("Log[l].count", count)
        };

        let cases = [
            // The spec has no visible counter.
            (MODULE.replace("Log[l]", "Log[l + 0]"), 3),
            // The spec takes a step that reads no line.
            (
                MODULE.replace("l = 1", "l = 0").replace(
                    "Add == /\\",
                    "Add == IF l = 0 THEN l' = 1 /\\ count' = count ELSE\n       /\\",
                ),
                3,
            ),
            // An entry is a field of its line.
            (derived("Log[i].count", "Entries[l]"), 3),
            // No line contains the entry, so the report shows the number of the entry.
            (derived("<<Log[i].count>>", "Entries[l][1]"), 2),
        ];
        for (module, line) in cases {
            let rejection = rejection(check_with(&module, "PROPERTY Explained", log.as_bytes()));
            assert_eq!(rejection.line, line, "{module}");
            assert_eq!(rejection.accepted.last().unwrap().line, line - 1);
            assert!(!rejection.text.is_empty());
        }
    }

    #[test]
    fn a_false_assumption_is_quoted() {
        let module = MODULE.replace("====", "ASSUME Len(Log) > 1\n====");

        let report = check_with(&module, "PROPERTY Explained", steps(&[1]).as_bytes());
        assert!(invalid(report).message.ends_with("Len(Log) > 1"));
    }
}
