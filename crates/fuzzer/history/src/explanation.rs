//! Explanations of rejected histories.

use std::fmt;

use modelfuzz_core::Consistency;
use modelfuzz_core::trace::{Fields, Value};
use modelfuzz_tla::shorten;

use super::{Anomaly, Call, Outcome};

/// How many steps of the longest order to print.
const SHOWN_STEPS: usize = 6;

/// How many blocked steps to print.
const SHOWN_BLOCKED: usize = 2;

/// How many values to print per condition.
const SHOWN_VALUES: usize = 4;

/// Variable names and their values in TLA+ syntax, excluding `result`.
pub type Variables = Vec<(String, String)>;

/// Why no order explains a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// The consistency model that the history violates.
    pub consistency: Consistency,
    /// The name and the value of the argument that all calls share, if keys are independent.
    pub key: Option<(String, Value)>,
    /// The checked calls on the key, in start order. Failed calls are included.
    pub calls: Vec<Call>,
    /// The state in which the order starts.
    pub initial: Variables,
    /// The longest order that the spec allows.
    pub order: Vec<Ordered>,
    /// The steps that timing allows next but the spec forbids, with the likeliest culprit first.
    /// Never empty.
    pub blocked: Vec<Blocked>,
    /// The anomaly, if the spec describes transactions. The calls are then whole transactions.
    pub anomaly: Option<Anomaly>,
}

/// A call or a stream item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallPart {
    /// The index in [`Explanation::calls`].
    pub call: usize,
    /// The index in [`Call::items`], or `None` for the call itself.
    pub item: Option<usize>,
}

/// A step of the longest order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ordered {
    /// The step.
    pub step: CallPart,
    /// The state after the step.
    pub state: Variables,
}

/// A step that the spec forbids after the longest order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// The step.
    pub step: CallPart,
    /// The name of its action.
    pub action: String,
    /// The condition of the action that is false, or the invariant that the step makes false.
    pub condition: Condition,
    /// Whether the condition is an invariant.
    pub is_invariant: bool,
    /// Some results that the spec allows instead, as TLA+ text. The list is empty if the spec
    /// allows no result or does not list its results.
    pub allowed: Vec<String>,
}

/// A false condition of a spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// The source text, or an invariant's name.
    pub text: String,
    /// The file, line and column, such as `KeyValue.tla:12:5`.
    pub place: String,
    /// Parts of the condition with their values, as TLA+ text.
    pub values: Vec<(String, String)>,
}

impl Explanation {
    /// Returns a one-line failure signature. It omits values and operation names, because one bug
    /// can surface with many values and through several operations.
    pub fn signature(&self) -> String {
        if let Some(name) = self.anomaly.as_ref().and_then(Anomaly::name) {
            return name.to_owned();
        }

        let blocked = &self.blocked[0];
        let condition = &blocked.condition.text;

        if blocked.is_invariant {
            format!("a call makes the invariant {condition} false")
        } else {
            format!("the API spec needs {condition}")
        }
    }

    /// Returns whether the result of `reader` contains the `value` argument of `writer`.
    pub fn passes_value(&self, writer: CallPart, reader: CallPart) -> bool {
        let call = &self.calls[reader.call];
        let result = match (reader.item, &call.outcome) {
            (Some(item), _) => &call.items[item].value,
            (None, Outcome::Success(result)) => result,
            (None, _) => return false,
        };

        let written = self.calls[writer.call].argument("value");
        writer.call != reader.call && written.is_some_and(|value| contains(result, value))
    }

    /// Returns the call that wrote the value in the first blocked step, if only failed calls did.
    fn failed_source(&self) -> Option<CallPart> {
        let calls = (0..self.calls.len()).map(|call| CallPart { call, item: None });
        let sources = calls.filter(|call| self.passes_value(*call, self.blocked[0].step));
        let (failed, others): (Vec<_>, Vec<_>) = sources
            .partition(|source| matches!(self.calls[source.call].outcome, Outcome::Failed(_)));

        let value = |source: &CallPart| self.calls[source.call].argument("value");
        failed
            .into_iter()
            .find(|source| others.iter().all(|other| value(other) != value(source)))
    }

    /// Returns a line with a step, its client and its times.
    fn line(&self, step: CallPart) -> String {
        let call = &self.calls[step.call];
        let client = call
            .client
            .as_ref()
            .map_or_else(String::new, |client| format!(", client {client}"));
        let time = match (step.item, &call.outcome, call.returned) {
            (Some(item), ..) => format!("time {}", call.items[item].time),
            (None, Outcome::Success(_), Some(end)) => format!("time {} to {end}", call.called),
            _ => format!("from time {}", call.called),
        };

        let text = shorten(&call.describe(step.item)).into_owned();
        format!("call {}{client}, {time}: {text}", call.number)
    }

    fn write_order(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hidden = self.order.len().saturating_sub(SHOWN_STEPS);
        if self.order.is_empty() {
            writeln!(f, "no step can come first; the initial state is")?;
        } else {
            writeln!(f, "the longest valid order is")?;
            if hidden > 0 {
                writeln!(f, "  ... ({hidden} more)")?;
            }
            for ordered in &self.order[hidden..] {
                writeln!(f, "  {}", self.line(ordered.step))?;
            }
            writeln!(f, "the resulting state is")?;
        }

        for (name, value) in self.order.last().map_or(&self.initial, |last| &last.state) {
            writeln!(f, "  {name} = {value}")?;
        }
        Ok(())
    }

    fn write_blocked(&self, blocked: &Blocked, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Condition {
            text,
            place,
            values,
        } = &blocked.condition;

        writeln!(f, "  {}", self.line(blocked.step))?;
        if !blocked.allowed.is_empty() {
            writeln!(f, "    the spec allows {}", blocked.allowed.join(" or "))?;
        }
        if blocked.is_invariant {
            writeln!(
                f,
                "    {} makes the invariant {text} false, at {place}",
                blocked.action
            )?;
        } else {
            writeln!(f, "    {} needs {text}, at {place}", blocked.action)?;
        }

        // The allowed results are more informative than the condition's subexpressions.
        if blocked.allowed.is_empty() {
            for (part, value) in values.iter().take(SHOWN_VALUES) {
                writeln!(f, "      {part} = {value}")?;
            }
        }
        Ok(())
    }
}

fn contains(whole: &Value, part: &Value) -> bool {
    match whole {
        _ if whole == part => true,
        Value::Seq(items) | Value::Set(items) => items.iter().any(|item| contains(item, part)),
        Value::Record(fields) => {
            // Other fields, such as revisions, often have the same numbers as values.
            let value = Fields(fields).get("value");
            value.is_some_and(|value| contains(value, part))
        }
        _ => false,
    }
}

/// Shows the end of the longest order and the first blocked steps, so that the text fits a screen.
impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(anomaly) = &self.anomaly {
            write!(f, "{anomaly}")?;
            if anomaly.kind.is_some() {
                return Ok(());
            }
        }

        write!(f, "no order of the calls")?;
        if let Some((name, value)) = &self.key {
            write!(f, " with {name} = {value}")?;
        }
        writeln!(f, " explains their results")?;

        self.write_order(f)?;

        writeln!(f, "but the spec forbids every step that could come next")?;
        for blocked in self.blocked.iter().take(SHOWN_BLOCKED) {
            self.write_blocked(blocked, f)?;
        }
        if self.blocked.len() > SHOWN_BLOCKED {
            writeln!(f, "  ... ({} more)", self.blocked.len() - SHOWN_BLOCKED)?;
        }

        if let Some(source) = self.failed_source() {
            writeln!(f, "the result has the value of a call that failed")?;
            writeln!(f, "  {}", self.line(source))?;
            writeln!(
                f,
                "help: if a call can take effect despite this error, classify the error as indefinite"
            )?;
        }
        if self.calls.len() == 1 {
            writeln!(
                f,
                "help: no other call is involved, so the spec may expect this result in a \
                 different form"
            )?;
        }
        Ok(())
    }
}
