//! Reads the events of one log, or of several logs in the order of time.

use std::rc::Rc;

use serde_json::Value as Json;

use crate::entry::{Entry, Interpreter, find};
use crate::lines::{InputError, Lines, Problem};

/// A line with an event.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub log: Rc<str>,
    pub line: u64,
    pub text: String,
    pub entry: Entry,
    /// The time in billionths of the unit of the log, if several logs are merged.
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

/// The events of one log or of several merged logs.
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
    /// The node of the whole log, if the name of the log is the name of a node.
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
        let file = lines.log.rsplit(['/', '\\']).next().unwrap_or_default();
        let stem = Json::from(file.split('.').next().unwrap_or_default());
        let node = interpreter
            .values
            .node_name(&stem)
            .filter(|node| interpreter.values.is_constant(node));
        LogReader {
            lines,
            interpreter,
            node,
            is_merged,
            count: LineCount::default(),
        }
    }

    /// Returns the meaning of the next line: `None` at the end, `Some(None)` if the line is to be ignored.
    fn read(&mut self) -> Result<Option<Option<Record>>, InputError> {
        let Some(line) = self.lines.next()? else {
            return Ok(None);
        };
        let format = &self.interpreter.format;
        if format
            .ignore_lines
            .iter()
            .any(|pattern| pattern.is_match(line.text))
        {
            return Ok(Some(None));
        }
        let parsed = format.syntax.parse(line, &format.event);
        let entry = parsed.and_then(|fields| {
            let Some(fields) = fields else {
                return Ok(None);
            };
            let Some(entry) = self.interpreter.entry(&fields, self.node.as_deref())? else {
                return Ok(None);
            };
            let (mut time, mut sent, mut received) = (None, Vec::new(), Vec::new());
            if self.is_merged {
                time = find(&fields, &format.time).map(parse_time).transpose()?;
                sent = messages(find(&fields, &format.sent));
                received = messages(find(&fields, &format.received));
            }
            let text = line.text.to_owned();
            Ok(Some(Record {
                log: Rc::from(""),
                line: 0,
                text,
                entry,
                time,
                sent,
                received,
            }))
        });
        match entry {
            Ok(Some(record)) => Ok(Some(Some(Record {
                log: self.lines.log.clone(),
                line: self.lines.number,
                ..record
            }))),
            Ok(None) => Ok(Some(None)),
            Err(problem) => Err(self.lines.error(problem)),
        }
    }

    /// Reports a log without events.
    fn check_end(&self) -> Result<(), InputError> {
        let (message, help) = match self.count {
            LineCount {
                events: 0,
                ignored: 0,
            } => (
                "the log is empty",
                "check that the system writes its events to this log",
            ),
            LineCount { events: 0, .. } => (
                "all lines are ignored",
                "check the patterns and the ignored names in the description of the log",
            ),
            _ => return Ok(()),
        };
        let log = self.lines.log.to_string();
        Err(InputError {
            log,
            line: None,
            message: message.to_owned(),
            help: help.to_owned(),
        })
    }
}

impl Source for LogReader<'_, '_> {
    fn next(&mut self) -> Result<Option<Record>, InputError> {
        loop {
            match self.read()? {
                Some(Some(record)) => {
                    self.count.events += 1;
                    return Ok(Some(record));
                }
                Some(None) => self.count.ignored += 1,
                None => return self.check_end().map(|()| None),
            }
        }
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
    /// Fails if the first line of a log is wrong.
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
        let (Some(log), Some(head)) = (self.logs.get_mut(position), self.heads.get_mut(position))
        else {
            return Ok(None);
        };
        let next = log.next()?;
        if next.as_ref().is_some_and(|next| next.time.is_none()) {
            let message = format!("the line has no field `{}`", log.interpreter.format.time);
            let help = "name the field with the time in a description (--log-format=FILE): time = \"FIELD\"\n      or use \
                        --order=causal, which needs no time";
            return Err(log.lines.error((message, help.to_owned())));
        }
        Ok(std::mem::replace(head, next))
    }
}

impl Source for ByTime<'_, '_> {
    fn next(&mut self) -> Result<Option<Record>, InputError> {
        let times = self
            .heads
            .iter()
            .enumerate()
            .filter_map(|(position, head)| Some((head.as_ref()?.time, position)));
        match times.min() {
            Some((_, position)) => self.advance(position),
            None => Ok(None),
        }
    }

    fn count(&self) -> LineCount {
        let add = |sum: LineCount, log: &LogReader<'_, '_>| LineCount {
            events: sum.events + log.count.events,
            ignored: sum.ignored + log.count.ignored,
        };
        self.logs.iter().fold(LineCount::default(), add)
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

/// The number of parts of a second, or of another unit of time.
const PARTS: i128 = 1_000_000_000;

/// Parses a number, or a date with a time such as `2024-05-01T12:00:00.123Z` or `2024/05/01 12:00:00,123`.
fn parse_time(value: &Json) -> Result<i128, Problem> {
    let time = match value {
        Json::Number(number) => match number.as_i64() {
            Some(number) => Some(i128::from(number) * PARTS),
            None => number
                .as_f64()
                .map(|number| (number * PARTS as f64) as i128),
        },
        Json::String(text) => {
            parse_date(text).or_else(|| Some((text.parse::<f64>().ok()? * PARTS as f64) as i128))
        }
        _ => None,
    };
    time.ok_or_else(|| {
        let help =
            "log a number or a time such as 2024-05-01T12:00:00.123Z, or use --order=causal, which needs no time";
        (format!("the time is {value}, which is not supported"), help.to_owned())
    })
}

fn parse_date(text: &str) -> Option<i128> {
    let number = |range: std::ops::Range<usize>| text.get(range)?.parse::<i64>().ok();
    let (year, month, day) = (number(0..4)?, number(5..7)?, number(8..10)?);
    let (hour, minute, second) = (number(11..13)?, number(14..16)?, number(17..19)?);
    let rest = text.get(19..)?;
    let digits = rest.strip_prefix(['.', ',']).unwrap_or_default();
    let digits = digits.get(
        ..digits
            .find(|c: char| !c.is_ascii_digit())
            .unwrap_or(digits.len()),
    )?;
    let fraction = format!("{digits:0<9}").get(..9)?.parse::<i128>().ok()?;
    // The offset to UTC, as in +02:00 or +0200.
    let zone = rest
        .find(['+', '-'])
        .and_then(|at| rest.get(at..))
        .unwrap_or_default();
    let offset = match (
        zone.get(..1),
        zone.get(1..3),
        zone.get(zone.len().saturating_sub(2)..),
    ) {
        (Some(sign), Some(hours), Some(minutes)) => {
            let seconds = hours.parse::<i64>().ok()? * 3600 + minutes.parse::<i64>().ok()? * 60;
            if sign == "-" { -seconds } else { seconds }
        }
        _ => 0,
    };
    let seconds = days(year, month, day) * 86_400 + hour * 3600 + minute * 60 + second - offset;
    Some(i128::from(seconds) * PARTS + fraction)
}

/// Returns the number of days since 1 March of the year 0 (Gregorian calendar).
fn days(year: i64, month: i64, day: i64) -> i64 {
    // The year starts in March, so that the leap day is the last day.
    let (year, month) = if month > 2 {
        (year, month - 3)
    } else {
        (year - 1, month + 9)
    };
    year * 365 + year / 4 - year / 100 + year / 400 + (month * 153 + 2) / 5 + day - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_the_order_of_the_clock() {
        let times = [
            "2023-12-31T23:59:59Z",
            "2024-01-01T00:00:00+00:00",
            "2024-02-29 12:00:00,5",
            "2024-03-01T01:00:00.25+02:00",
            "2024/03/01 00:00:00.1",
            "2024-03-01T00:00:00.10001Z",
            "2024-03-01T00:00:00-0030",
        ];
        let parsed: Vec<i128> = times
            .iter()
            .map(|time| parse_time(&Json::from(*time)).unwrap())
            .collect();
        assert!(
            parsed.is_sorted() && parsed.windows(2).all(|pair| pair[0] < pair[1]),
            "{parsed:?}"
        );
        assert_eq!(
            parse_time(&Json::from(3)).unwrap(),
            parse_time(&Json::from("3.0")).unwrap()
        );
        assert!(parse_time(&Json::from("noon")).is_err());
    }
}
