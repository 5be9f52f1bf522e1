//! Reads events from one log, or from several merged by timestamp.

use std::rc::Rc;

use modelfuzz_core::trace::Event;
use serde_json::Value as Json;

use crate::entry::{Interpreter, find};
use crate::fields::Fields;
use crate::lines::{InputError, LineError, Lines};
use crate::time::parse_time;

/// A line with an event, a state or both.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub log: Rc<str>,
    pub line: u64,
    pub text: String,
    pub event: Event,
    /// The timestamp in billionths of the log's time unit, if several logs are merged.
    pub time: Option<i128>,
    /// The messages that the line sends and receives, if several logs are merged.
    pub sent: Vec<String>,
    pub received: Vec<String>,
}

/// The number of lines that were read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LineCount {
    pub events: u64,
    pub ignored: u64,
}

/// The events from one log or several merged logs.
pub(crate) trait Source {
    /// Returns the next event, or `None` at the end.
    fn next(&mut self) -> Result<Option<Record>, InputError>;

    /// Returns the number of lines so far.
    fn count(&self) -> LineCount;
}

/// The events of one log.
pub(crate) struct LogReader<'r, 'i> {
    lines: Lines<'r>,
    interpreter: &'i Interpreter,
    /// The node that wrote the log, if the file is named after one.
    node: Option<String>,
    /// Whether to read the time and the messages.
    is_merged: bool,
    count: LineCount,
}

impl<'r, 'i> LogReader<'r, 'i> {
    pub fn new(
        lines: Lines<'r>,
        interpreter: &'i Interpreter,
        is_merged: bool,
    ) -> LogReader<'r, 'i> {
        // The log `logs/n1.2024.log` belongs to the node n1.
        let file = lines
            .log
            .rsplit(['/', '\\'])
            .next()
            .expect("a split has a part");
        let stem = file.split('.').next().expect("a split has a part");
        let values = &interpreter.values;
        let node = values
            .node_name(&Json::from(stem))
            .filter(|node| values.is_constant(node));

        LogReader {
            lines,
            interpreter,
            node,
            is_merged,
            count: LineCount::default(),
        }
    }

    /// Converts the last line. Returns `None` if the format ignores its event.
    fn record(&self, text: String, fields: &Fields) -> Result<Option<Record>, LineError> {
        let Some(event) = self.interpreter.entry(fields, self.node.as_deref())? else {
            return Ok(None);
        };

        let mut record = Record {
            log: self.lines.log.clone(),
            line: self.lines.number,
            text,
            event,
            time: None,
            sent: Vec::new(),
            received: Vec::new(),
        };

        // A single log has an order already, so its times may have any format.
        if self.is_merged {
            let format = &self.interpreter.format;
            record.time = find(fields, &format.time).map(parse_time).transpose()?;
            record.sent = messages(find(fields, &format.sent));
            record.received = messages(find(fields, &format.received));
        }
        Ok(Some(record))
    }

    /// Reports a log without events. Every spec would accept this log.
    fn check_end(&self) -> Result<(), InputError> {
        if self.count.events > 0 {
            return Ok(());
        }

        let log = &self.lines.log;
        if self.count.ignored == 0 {
            let help = "check that the system writes its events to this log";
            Err(InputError::new(log, "the log is empty", help))
        } else {
            let help = "check the patterns and the ignored names in the log format";
            Err(InputError::new(log, "all lines are ignored", help))
        }
    }
}

impl Source for LogReader<'_, '_> {
    fn next(&mut self) -> Result<Option<Record>, InputError> {
        while let Some(line) = self.lines.next()? {
            let text = line.text.to_owned();
            let record = match self.interpreter.split(line) {
                Ok(Some(fields)) => self.record(text, &fields),
                Ok(None) => Ok(None),
                Err(error) => Err(error),
            };

            if let Some(record) = record.map_err(|error| self.lines.error(error))? {
                self.count.events += 1;
                return Ok(Some(record));
            }
            self.count.ignored += 1;
        }

        self.check_end()?;
        Ok(None)
    }

    fn count(&self) -> LineCount {
        self.count
    }
}

/// Merges several logs by time. Lines of one log keep their order.
pub(crate) struct ByTime<'r, 'i> {
    logs: Vec<LogReader<'r, 'i>>,
    /// The next event of each log.
    heads: Vec<Option<Record>>,
}

impl<'r, 'i> ByTime<'r, 'i> {
    /// Starts to merge logs.
    ///
    /// # Errors
    ///
    /// Fails if the first line of a log is invalid.
    pub fn new(logs: Vec<LogReader<'r, 'i>>) -> Result<ByTime<'r, 'i>, InputError> {
        let mut merged = ByTime {
            heads: vec![None; logs.len()],
            logs,
        };

        for position in 0..merged.logs.len() {
            merged.advance(position)?;
        }
        Ok(merged)
    }

    /// Replaces the next event of a log, and returns the old one.
    fn advance(&mut self, position: usize) -> Result<Option<Record>, InputError> {
        let log = &mut self.logs[position];
        let next = log.next()?;

        if let Some(record) = &next
            && record.time.is_none()
        {
            let message = format!("the line has no field `{}`", log.interpreter.format.time);
            let help = "set the timestamp field in a log format (--log-format=FILE): time = \
                \"FIELD\"\n      or use --order=causal, which needs no timestamps";
            return Err(log.lines.error(LineError::new(message, help)));
        }

        Ok(std::mem::replace(&mut self.heads[position], next))
    }
}

impl Source for ByTime<'_, '_> {
    fn next(&mut self) -> Result<Option<Record>, InputError> {
        let times = self
            .heads
            .iter()
            .enumerate()
            .filter_map(|(position, head)| Some((head.as_ref()?.time, position)));

        // Ties are broken by log order.
        match times.min() {
            Some((_, position)) => self.advance(position),
            None => Ok(None),
        }
    }

    fn count(&self) -> LineCount {
        LineCount {
            events: self.logs.iter().map(|log| log.count.events).sum(),
            ignored: self.logs.iter().map(|log| log.count.ignored).sum(),
        }
    }
}

/// Returns the names of messages: one value, or several in an array.
fn messages(value: Option<&Json>) -> Vec<String> {
    match value {
        None | Some(Json::Null) => Vec::new(),
        Some(Json::Array(items)) => items.iter().map(ToString::to_string).collect(),
        Some(other) => vec![other.to_string()],
    }
}
