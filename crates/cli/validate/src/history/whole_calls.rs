//! Converts records that each describe a whole call, with its times and its outcome.

use modelfuzz_core::trace::Value;
use modelfuzz_history::{Call, Item, Outcome};
use serde_json::Value as Json;

use super::records::{FORMATS, Record};
use super::{Calls, error_text};
use crate::lines::LineError;
use crate::time::{PARTS, parse_time};

/// The fields that other formats use for the outcome.
const OTHER_OUTCOMES: [&str; 4] = ["status", "type", "ok", "success"];

/// Collects calls whose records may appear in any order.
#[derive(Default)]
pub(super) struct WholeCalls {
    /// The recorded timestamps. Until [`WholeCalls::finish`], call times are indices into this
    /// list.
    times: Vec<i128>,
}

impl WholeCalls {
    /// Adds the next record.
    pub fn add(&mut self, mut record: Record, calls: &mut Calls<'_>) -> Result<(), LineError> {
        let Some((operation, parameters)) = calls.operation(&record.take_name("operation")?)?
        else {
            return Ok(());
        };

        let start = self.time(record.take("start"), "start")?;
        let lacks_result = !record.has("result") && calls.checker.restricts_result(&operation);
        let other_outcome = OTHER_OUTCOMES.into_iter().find(|name| {
            record.has(name)
                && !record.has("outcome")
                && !parameters.iter().any(|known| known == name)
        });

        let mut call = Call::new(0, operation, start);
        call.client = record.take("client").filter(|client| *client != Value::NIL);
        if let Some(end) = record.take("end").filter(|end| *end != Value::NIL) {
            call.returned = Some(self.time_after(Some(end), "end", start)?);
        }

        call.outcome = outcome(&mut record, call.returned.is_some())?;
        if let Outcome::Success(_) = call.outcome {
            check_success(lacks_result, other_outcome)?;
        }
        call.items = self.items(record.take("items"), start)?;
        call.arguments = record.fields;
        calls.push(call, record.line);
        Ok(())
    }

    /// Assigns call times that preserve the order of the recorded timestamps.
    pub fn finish(self, calls: &mut [Call]) {
        let mut sorted = self.times.clone();
        sorted.sort_unstable();

        // Explanations show the times, so natural numbers stay as they are.
        let is_natural = |time: &i128| time % PARTS == 0 && u64::try_from(time / PARTS).is_ok();
        let are_natural = sorted.iter().all(is_natural);
        let rank = |index: u64| {
            let time = self.times[index as usize];
            if are_natural {
                (time / PARTS) as u64
            } else {
                sorted.partition_point(|other| *other < time) as u64
            }
        };

        for call in calls {
            call.called = rank(call.called);
            call.returned = call.returned.map(rank);
            for item in &mut call.items {
                item.time = rank(item.time);
            }
        }
    }

    /// Stores the time in the `name` field, and returns its index.
    fn time(&mut self, value: Option<Value>, name: &str) -> Result<u64, LineError> {
        let time = match &value {
            Some(Value::Int(number)) => parse_time(&Json::from(*number)).ok(),
            Some(Value::Str(text) | Value::Constant(text)) => parse_time(&Json::from(&**text)).ok(),
            _ => None,
        };
        let Some(time) = time else {
            let found = value.map_or("missing".to_owned(), |value| value.to_string());
            return Err(LineError::new(
                format!("the field `{name}` is {found}"),
                "write a number or a time such as 2024-05-01T12:00:00.123Z",
            ));
        };

        self.times.push(time);
        Ok(self.times.len() as u64 - 1)
    }

    /// Like [`WholeCalls::time`] for a time that must not be before the time at `earlier`.
    fn time_after(
        &mut self,
        value: Option<Value>,
        name: &str,
        earlier: u64,
    ) -> Result<u64, LineError> {
        let index = self.time(value, name)?;
        if self.times[index as usize] < self.times[earlier as usize] {
            return Err(LineError::new(
                format!("the field `{name}` goes back in time"),
                "take all times from one monotonic clock",
            ));
        }
        Ok(index)
    }

    fn items(&mut self, list: Option<Value>, start: u64) -> Result<Vec<Item>, LineError> {
        let wrong = || {
            let help = r#"write a list such as [{"time": 12, "item": "a"}]"#;
            LineError::new("the field `items` is invalid", help)
        };
        let Value::Seq(list) = list.unwrap_or(Value::Seq(Vec::new())) else {
            return Err(wrong());
        };

        let mut items = Vec::new();
        let mut time = start;
        for entry in list {
            let Value::Record(fields) = entry else {
                return Err(wrong());
            };
            let mut record = Record { line: 0, fields };
            time = self.time_after(record.take("time"), "time", time)?;
            let value = record.take("item").ok_or_else(wrong)?;
            items.push(Item { time, value });
        }
        Ok(items)
    }
}

/// Fails if a record's result or outcome is in a misnamed field. That field would be treated as an
/// argument, and the spec would reject a valid history.
fn check_success(lacks_result: bool, other_outcome: Option<&str>) -> Result<(), LineError> {
    if let Some(name) = other_outcome {
        return Err(LineError::new(
            format!("the call has the field `{name}`, but no `outcome` field"),
            r#"add "outcome": "success", "failed" or "unknown""#,
        ));
    }
    if lacks_result {
        return Err(LineError::new(
            "the spec describes the result of this call, but the field `result` is missing",
            r#"rename the field that holds the result, or add "result": null"#,
        ));
    }
    Ok(())
}

/// Takes the fields `outcome`, `result` and `error` from a record.
fn outcome(record: &mut Record, has_end: bool) -> Result<Outcome, LineError> {
    let result = record.take("result");
    let error = record.take("error").filter(|error| *error != Value::NIL);

    let kind = if record.has("outcome") {
        record.take_name("outcome")?
    } else if error.is_some() {
        // Treating a timeout as a success or a failure would wrongly blame the system.
        return Err(LineError::new(
            "the call has an error, but no `outcome` field",
            r#"add "outcome": "failed" if the call had no effect, or else "outcome": "unknown""#,
        ));
    } else if !has_end && result.is_none() {
        return Ok(Outcome::Open);
    } else {
        "success".into()
    };

    match &*kind {
        "success" if has_end => Ok(Outcome::Success(result.unwrap_or(Value::NIL))),
        "success" => Err(LineError::new(
            "the call succeeded, but the field `end` is missing",
            "add the time at which the client received the result",
        )),
        "failed" => Ok(Outcome::Failed(error_text(error))),
        "unknown" => Ok(Outcome::Unknown(error_text(error))),
        _ => Err(LineError::new(
            format!("the outcome is `{kind}`, expected `success`, `failed` or `unknown`"),
            FORMATS,
        )),
    }
}
