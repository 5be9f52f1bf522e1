//! Converts Jepsen's records to calls. Each call has an invocation, and later a completion by the
//! same process.

use std::collections::BTreeMap;
use std::fmt;

use modelfuzz_core::trace::{Text, Value};
use modelfuzz_history::{Call, Outcome};

use super::records::{FORMATS, Record};
use super::spellings::is_nemesis;
use super::{Calls, KEY, error_text};
use crate::lines::LineError;

/// The operations whose completion repeats `[expected value]` to say that the comparison was true.
const COMPARE_AND_SET: [&str; 2] = ["cas", "compare_and_set"];

/// The parameters that the checker binds itself.
const BUILT_IN: [&str; 3] = ["call", "client", "node"];

/// A call whose completion is not yet read.
struct Invocation {
    line: u64,
    /// The `f` field.
    function: Text,
    value: Option<Value>,
    /// The position among the calls, or `None` if the operation is ignored.
    position: Option<usize>,
}

/// The owner of a call. An owner has at most one open call.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Caller {
    Process(Value),
    /// The owner of any call to this operation that names no process.
    Unnamed(Text),
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Caller::Process(process) => write!(f, "process {process}"),
            Caller::Unnamed(_) => f.write_str("a client without a `process` field"),
        }
    }
}

/// Joins invocations and completions.
pub(super) struct Jepsen {
    /// Whether each value is a key-value pair.
    is_independent: bool,
    /// The open call of each process.
    open: BTreeMap<Caller, Invocation>,
    /// The time of the last record. The time is its line, unless several records share a line.
    time: u64,
}

impl Jepsen {
    pub fn new(is_independent: bool) -> Jepsen {
        Jepsen {
            is_independent,
            open: BTreeMap::new(),
            time: 0,
        }
    }

    /// Adds the next record.
    pub fn add(&mut self, mut record: Record, calls: &mut Calls<'_>) -> Result<(), LineError> {
        self.time = record.line.max(self.time + 1);

        let kind = record.take_name("type")?;
        let client = record.take("process");
        if client.as_ref().is_some_and(is_nemesis) {
            calls.ignored += 1;
            return Ok(());
        }

        if !["invoke", "ok", "fail", "info"].contains(&&*kind) {
            return Err(LineError::new(
                format!("the type is `{kind}`, expected `invoke`, `ok`, `fail` or `info`"),
                FORMATS,
            ));
        }

        // Elle needs no name for its only operation.
        if !record.has("f") && calls.checker.joins_transactions() {
            record.fields.push(("f".into(), Value::str("txn")));
        }
        let function = record.take_name("f")?;

        let caller = match client {
            Some(process) => Caller::Process(process),
            None => Caller::Unnamed(function.clone()),
        };
        if kind == "invoke" {
            self.invoke(caller, function, record, calls)
        } else {
            self.complete(&caller, &function, &kind, record, calls)
        }
    }

    fn invoke(
        &mut self,
        caller: Caller,
        function: Text,
        mut record: Record,
        calls: &mut Calls<'_>,
    ) -> Result<(), LineError> {
        if let Some(earlier) = self.open.get(&caller) {
            return Err(LineError::new(
                format!(
                    "{caller} begins a call, but its call on line {} has no completion",
                    earlier.line
                ),
                "add the completion; its type is `info` if the outcome is unknown",
            ));
        }

        let mut value = record.take("value");
        let mut position = None;

        if let Some((operation, parameters)) = calls.operation(&function)? {
            if self.is_independent && calls.checker.joins_transactions() {
                return Err(LineError::new(
                    "--independent cannot separate transactions",
                    "write one history for each key of jepsen.independent",
                ));
            }

            if self.is_independent {
                let (key, rest) = split_key(value)?;
                record.take(KEY);
                record.fields.push((KEY.into(), key));
                value = Some(rest);
            }

            let mut call = Call::new(0, operation, self.time);
            if let Caller::Process(process) = &caller {
                call.client = Some(process.clone());
            }
            call.arguments = arguments(record.fields, value.clone(), &parameters)?;
            position = Some(calls.push(call, record.line));
        }

        let invocation = Invocation {
            line: record.line,
            function,
            value,
            position,
        };
        self.open.insert(caller, invocation);
        Ok(())
    }

    fn complete(
        &mut self,
        caller: &Caller,
        function: &str,
        kind: &str,
        mut record: Record,
        calls: &mut Calls<'_>,
    ) -> Result<(), LineError> {
        let Some(invocation) = self.open.remove(caller) else {
            return Err(LineError::new(
                format!("{caller} completes a call that it has not invoked"),
                "pass the whole history, from its first line",
            ));
        };

        if function != invocation.function {
            return Err(LineError::new(
                format!(
                    "{caller} completes `{function}`, but it invoked `{}` on line {}",
                    invocation.function, invocation.line
                ),
                "check that the history is complete and its records are in order",
            ));
        }

        let Some(position) = invocation.position else {
            return Ok(());
        };
        let call = &mut calls.list[position];
        call.returned = Some(self.time);

        let mut value = record.take("value");
        if kind != "ok" {
            // Old versions of Jepsen replace the value with the error.
            let replaced = value.filter(|value| matches!(value, Value::Str(_)));
            let error = record.take("error").or(replaced);
            let error = error_text(error.filter(|error| Some(error) != invocation.value.as_ref()));
            call.outcome = match kind {
                "fail" => Outcome::Failed(error),
                _ => Outcome::Unknown(error),
            };
            return Ok(());
        }

        // Some tests return a whole set without its key.
        let is_list = matches!(&value, Some(Value::Seq(items)) if items.len() > 2);
        if self.is_independent && !is_list {
            let (key, rest) = split_key(value)?;
            if call.argument(KEY) != Some(&key) {
                return Err(LineError::new(
                    format!(
                        "{caller} completes a call on the key {key}, but it invoked {}",
                        call.request()
                    ),
                    "repeat the invocation's key in its completion",
                ));
            }
            value = Some(rest);
        }
        if COMPARE_AND_SET.contains(&&*call.operation) && value == invocation.value {
            value = Some(Value::Bool(true));
        }
        call.outcome = Outcome::Success(value.unwrap_or(Value::NIL));
        Ok(())
    }
}

/// Splits a value `[key value]`.
fn split_key(value: Option<Value>) -> Result<(Value, Value), LineError> {
    let value = value.unwrap_or(Value::NIL);
    if let Value::Seq(items) = &value
        && let [key, rest] = items.as_slice()
    {
        return Ok((key.clone(), rest.clone()));
    }

    Err(LineError::new(
        format!("the value is {value}, expected a key-value pair"),
        "use --independent only if each value has a key, and skip other operations with --skip-event",
    ))
}

/// Binds an action's parameters. Each takes the field of the same name, and the rest share `value`.
fn arguments(
    mut fields: Vec<(Text, Value)>,
    value: Option<Value>,
    parameters: &[String],
) -> Result<Vec<(Text, Value)>, LineError> {
    fields.retain(|(name, _)| name == KEY || parameters.iter().any(|known| known == name));

    let mut unbound: Vec<&str> = parameters.iter().map(String::as_str).collect();
    unbound.retain(|name| !BUILT_IN.contains(name));
    unbound.retain(|name| fields.iter().all(|(known, _)| known != name));

    let values = match (unbound.as_slice(), value) {
        // Without this error, the keys would be taken for values, and the system would be blamed.
        ([] | [KEY], Some(Value::Seq(items))) if matches!(&*items, [_, last] if *last == Value::NIL) =>
        {
            return Err(LineError::new(
                format!("the value {} seems to contain a key", Value::Seq(items)),
                "if every value is a key-value pair, add --independent",
            ));
        }
        ([], _) => Vec::new(),
        ([_], Some(value)) => vec![value],
        (_, Some(Value::Seq(items))) if items.len() == unbound.len() => items,
        (_, value) => {
            let found = value.map_or("missing".to_owned(), |value| value.to_string());
            let names = unbound.join(", ");
            return Err(LineError::new(
                format!("the value is {found}, but the action needs arguments for: {names}"),
                "write one item for each parameter, or fields named after the parameters",
            ));
        }
    };

    for (name, value) in unbound.into_iter().zip(values) {
        fields.push((name.to_owned().into(), value));
    }
    Ok(fields)
}
