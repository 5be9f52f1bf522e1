//! Reads the lines of logs whose events have no actions yet.

use std::rc::Rc;

use modelfuzz_bridge::convert;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, Spec, State};

use crate::entry::{Entry, Interpreter};
use crate::format::LogFormat;
use crate::lines::{InputError, Lines};
use crate::source::{ByTime, LogReader, Source};
use crate::validator::{Log, compare_state};

/// A line with an event.
#[derive(Clone, Debug)]
pub struct LogLine {
    /// The event name.
    pub event: String,
    /// The arguments available to an operator, by parameter name.
    pub fields: Vec<(String, Value)>,
    entry: Entry,
}

/// A log reader that accepts any event name, but otherwise behaves like
/// [`Validator`](crate::Validator).
#[derive(Debug)]
pub struct LineReader(Interpreter);

impl LineReader {
    /// Creates a reader for a spec's logs.
    pub fn new(spec: &mut Spec, format: &LogFormat) -> LineReader {
        let mut interpreter = Interpreter::new(spec, Rc::new(format.clone()));
        interpreter.keeps_fields = true;
        LineReader(interpreter)
    }

    /// Returns the first `limit` events of one run. Several logs are merged by time.
    ///
    /// # Errors
    ///
    /// Fails if a line has the wrong syntax, or if a log has no events.
    pub fn read(
        &self,
        spec: &Spec,
        logs: Vec<Log<'_>>,
        limit: usize,
    ) -> Result<Vec<LogLine>, InputError> {
        let is_merged = logs.len() > 1;
        let mut readers = Vec::new();
        for log in logs {
            let lines = Lines::new(&log.name, log.text);
            readers.push(LogReader::new(lines, &self.0, is_merged));
        }

        let mut source: Box<dyn Source> = match readers.len() {
            1 => Box::new(readers.remove(0)),
            _ => Box::new(ByTime::new(readers)?),
        };

        let mut lines = Vec::new();
        while lines.len() < limit
            && let Some(record) = source.next()?
        {
            let mut entry = record.entry;
            let mut fields = Vec::new();
            for (name, value) in std::mem::take(&mut entry.event.fields) {
                // The log format may name a constant that the spec does not have.
                if let Ok(value) = convert(&value, spec) {
                    fields.push((name.into_owned(), value));
                }
            }

            let event = entry.event.name.to_string();
            lines.push(LogLine {
                event,
                fields,
                entry,
            });
        }
        Ok(lines)
    }

    /// Returns whether the variables that a line mentions have the same values in a state.
    pub fn matches(
        &self,
        line: &LogLine,
        spec: &Spec,
        evaluator: &mut Evaluator,
        state: &State,
    ) -> bool {
        compare_state(&self.0, &line.entry, spec, evaluator, state).is_empty()
    }
}
