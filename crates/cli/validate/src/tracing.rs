//! Reads the JSON lines of the `tracing` crate, as `tracing_subscriber::fmt().json()` writes them.

use serde_json::Value as Json;

use crate::fields::Fields;
use crate::format::LogFormat;

const LEVELS: [&str; 5] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR"];

/// The fields that the subscriber adds, which may collide with spec variable names.
const METADATA: [&str; 9] = [
    "timestamp",
    "level",
    "target",
    "span",
    "spans",
    "filename",
    "line_number",
    "threadName",
    "threadId",
];

/// The field that holds the log message.
pub(crate) const MESSAGE: &str = "message";

/// Returns the fields that a program has logged, or `None` if the line is not from `tracing`.
pub(crate) fn own_fields(line: &Fields, format: &LogFormat) -> Option<Fields> {
    if !LEVELS.contains(&line.get("level")?.as_str()?) {
        return None;
    }

    let mut fields = match line.get("fields") {
        Some(Json::Object(fields)) => fields.clone(),
        // With `flatten_event`, the program's fields appear alongside the metadata.
        _ if line.contains_key("target") => {
            let mut fields = line.clone();
            fields.retain(|name, _| !METADATA.contains(&name.as_str()));
            fields
        }
        _ => return None,
    };

    // `tracing` has no lists or objects. It writes `%value` and `?value` as strings.
    for value in fields.values_mut() {
        if let Some(text) = value.as_str().filter(|text| text.starts_with(['[', '{']))
            && let Ok(parsed) = serde_json::from_str(text)
        {
            *value = parsed;
        }
    }

    if let Some(time) = line.get("timestamp") {
        fields.entry(&format.time).or_insert(time.clone());
    }

    // The `node_prefix` key adds the node beside the metadata.
    if let Some(node) = line.get(&format.node) {
        fields.entry(&format.node).or_insert(node.clone());
    }

    // A span's other fields keep their initial values, so they could contradict the spec.
    let spans = line.get("spans").and_then(Json::as_array);
    let mut spans = (line.get("span").into_iter()).chain(spans.into_iter().flatten().rev());
    if let Some(node) = spans.find_map(|span| span.get(&format.node)) {
        fields.entry(&format.node).or_insert(node.clone());
    }
    Some(fields)
}
