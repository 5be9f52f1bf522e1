//! Finds a short name for a message, with which diagrams label its arrow.

use modelfuzz_core::trace::{Text, Value};

/// The endings of the names of fields that hold a message's type, such as `mtype`.
const TAG_FIELDS: [&str; 3] = ["type", "kind", "tag"];

/// The names of fields that hold the content of an envelope.
const BODY_FIELDS: [&str; 6] = ["body", "content", "message", "msg", "payload", "value"];

/// Types that say nothing about a message, because all messages of a system have them.
const ENVELOPES: [&str; 4] = ["Envelope", "Message", "Msg", "Packet"];

/// Returns the type of a message, such as `Vote` for `[mtype |-> "Vote", mterm |-> 1]`. Returns
/// `None` if the message has no recognisable type.
pub(crate) fn message_name(content: &Value) -> Option<&str> {
    match content {
        Value::Seq(items) => items.first().and_then(word),
        Value::Record(fields) => record_name(fields),
        other => word(other),
    }
}

fn record_name(fields: &[(Text, Value)]) -> Option<&str> {
    let mut envelope = None;
    for (field, value) in fields {
        let field = field.to_lowercase();
        if TAG_FIELDS.iter().any(|end| field.ends_with(end))
            && let Some(tag) = word(value)
        {
            if !ENVELOPES.contains(&tag) {
                return Some(tag);
            }
            envelope = Some(tag);
        }
    }

    for (field, value) in fields {
        if BODY_FIELDS.contains(&field.as_ref())
            && let Some(name) = message_name(value)
        {
            return Some(name);
        }
    }

    // JSON often has the type as its only key, as in `{"Vote": {"term": 1}}`.
    match fields {
        [(field, Value::Record(_))] => Some(field),
        _ => envelope,
    }
}

fn word(value: &Value) -> Option<&str> {
    match value {
        Value::Str(text) | Value::Constant(text) if !text.is_empty() => Some(text),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_named_after_its_type() {
        let term = || ("term", Value::Int(1));
        let tag = |field: &'static str, name: &str| (field, Value::str(name));
        let vote = || Value::record([tag("type", "Vote"), term()]);

        for content in [
            Value::str("Vote"),
            Value::constant("Vote"),
            vote(),
            Value::Seq(vec![Value::str("Vote"), Value::Int(1)]),
            Value::record([tag("mvalue", "x"), tag("mtype", "Vote")]),
            Value::record([tag("type", "Vote"), tag("entryKind", "Normal")]),
            Value::record([tag("type", "Message"), tag("msg_type", "Vote")]),
            Value::record([tag("type", "Message"), term(), ("body", vote())]),
            Value::record([("Vote", Value::record([term()]))]),
        ] {
            assert_eq!(message_name(&content), Some("Vote"), "{content}");
        }

        for content in [Value::Int(1), Value::str(""), Value::record([term()])] {
            assert_eq!(message_name(&content), None, "{content}");
        }
    }
}
