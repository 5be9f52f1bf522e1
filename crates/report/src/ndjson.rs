//! An execution as JSON, one object a line.
//!
//! The first line is `{"kind": "modelfuzz", "version": 1, ...}`. It contains the version of this
//! schema, the target, its options, its nodes and the variables of its spec. All other lines have a
//! `kind` and the number of a `step`. Step 0 is the start of the system, and step 1 is the first
//! choice.
//!
//! | kind | fields |
//! | --- | --- |
//! | `choice` | `choice` as text; `done`: whether it had an effect; `cone`: whether it can have led to the failure |
//! | `send` | `message` (a number), `from`, `to`, `content` as TLA+, `waits`: whether the disk has to be synced first |
//! | `copy` | `message`, `from`, `to`, `of` |
//! | `deliver`, `lose`, `unsend` | `message`, `from`, `to` |
//! | `event` | `name`, `fields`; values as in the Informal Trace Format, nodes and constants as strings |
//! | `model` | `action`, `changes` as text: a step of the spec that matches the event before |
//! | `failure` | `oracle`, `cause`, `event`, `reason` |

use modelfuzz_adapter::cluster::{Moved, Movement};
use modelfuzz_adapter::trace::{Event, Text, Value};
use modelfuzz_tla::state_changes;
use serde_json::{Map, Value as Json, json};

use super::explanation::Explanation;
use super::recording::Step;

/// The version of the schema. It increases when a field changes its meaning or is removed.
pub const VERSION: u32 = 1;

/// Returns the lines.
pub fn ndjson(explanation: &Explanation) -> String {
    let subject = &explanation.subject;
    let variables: Vec<&str> = subject
        .variables
        .iter()
        .map(|variable| variable.as_str())
        .collect();
    let mut lines = vec![json!({
        "kind": "modelfuzz",
        "version": VERSION,
        "target": subject.target,
        "options": subject.options,
        "nodes": subject.nodes,
        "variables": variables,
    })];

    for (position, step) in explanation.steps.iter().enumerate() {
        add_step(explanation, position, step, &mut lines);
        if let Some(failure) = explanation.failure_at(position) {
            lines.push(json!({
                "kind": "failure",
                "step": step.number,
                "oracle": failure.class.oracle,
                "cause": failure.class.detail,
                "event": failure.event,
                "reason": failure.reason,
            }));
        }
    }

    lines.iter().map(|line| format!("{line}\n")).collect()
}

fn add_step(explanation: &Explanation, position: usize, step: &Step, lines: &mut Vec<Json>) {
    let number = step.number;
    if step.choice.is_some() {
        lines.push(json!({
            "kind": "choice",
            "step": number,
            "choice": step.text,
            "done": step.done,
            "cone": explanation.matters(position),
        }));
    }

    for moved in &step.movements {
        lines.push(movement(number, moved));
    }

    for recorded in &step.events {
        lines.push(event(number, &recorded.event));
        for step in &recorded.steps {
            let changes = state_changes(&explanation.subject.variables, &step.before, &step.after);
            lines.push(json!({
                "kind": "model",
                "step": number,
                "action": recorded.event.name,
                "changes": changes,
            }));
        }
    }
}

fn movement(step: usize, movement: &Movement) -> Json {
    let mut line = match &movement.what {
        Moved::Sent { content, waits } => {
            json!({"kind": "send", "content": content.to_string(), "waits": waits})
        }
        Moved::Copied { of } => json!({"kind": "copy", "of": of}),
        Moved::Delivered => json!({"kind": "deliver"}),
        Moved::Lost => json!({"kind": "lose"}),
        Moved::Unsent => json!({"kind": "unsend"}),
    };

    line["step"] = json!(step);
    line["message"] = json!(movement.message);
    line["from"] = json!(movement.from.to_string());
    line["to"] = json!(movement.to.to_string());
    line
}

fn event(step: usize, event: &Event) -> Json {
    json!({"kind": "event", "step": step, "name": event.name, "fields": record(&event.fields)})
}

fn record(fields: &[(Text, Value)]) -> Json {
    Json::Object(
        fields
            .iter()
            .map(|(name, value)| (name.to_string(), json(value)))
            .collect::<Map<_, _>>(),
    )
}

/// The largest number that all JSON parsers read exactly.
const MAX_EXACT: i64 = (1 << 53) - 1;

fn json(value: &Value) -> Json {
    let all = |values: &[Value]| values.iter().map(json).collect::<Vec<Json>>();
    match value {
        Value::Bool(value) => json!(value),
        Value::Int(value) if (-MAX_EXACT..=MAX_EXACT).contains(value) => json!(value),
        Value::Int(value) => json!({"#bigint": value.to_string()}),
        Value::Str(text) | Value::Constant(text) => json!(text),
        Value::Node(node) => json!(node.to_string()),
        Value::Seq(items) => json!(all(items)),
        Value::Set(items) => json!({"#set": all(items)}),
        Value::Record(fields) => record(fields),
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_adapter::node::NodeId;

    use super::*;

    #[test]
    fn all_values_have_a_json_form() {
        for (value, expected) in [
            (Value::Bool(false), json!(false)),
            (Value::Int(3), json!(3)),
            (
                Value::Int(i64::MIN),
                json!({"#bigint": "-9223372036854775808"}),
            ),
            (Value::str("x\"y"), json!("x\"y")),
            (Value::constant("Nil"), json!("Nil")),
            (Value::Node(NodeId(1)), json!("n2")),
            (
                Value::Seq(vec![Value::Int(1), Value::Bool(true)]),
                json!([1, true]),
            ),
            (Value::Set(vec![Value::Int(2)]), json!({"#set": [2]})),
            (
                Value::Record(vec![("term".into(), Value::Int(1))]),
                json!({"term": 1}),
            ),
        ] {
            assert_eq!(json(&value), expected);
        }
    }
}
