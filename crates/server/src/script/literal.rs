//! Writes JSON as literals of Python.

use serde_json::Value as Json;

/// The length up to which a list or dictionary stays in one line.
const MAX_LINE_LENGTH: usize = 100;

/// Returns a literal in one line.
pub(super) fn line(json: &Json) -> String {
    match json {
        Json::Null => "None".to_owned(),
        Json::Bool(true) => "True".to_owned(),
        Json::Bool(false) => "False".to_owned(),
        // Python has all escapes that serde_json writes. So no string can become code.
        Json::Number(_) | Json::String(_) => json.to_string(),
        Json::Array(_) => format!("[{}]", entries(json, line).join(", ")),
        Json::Object(_) => format!("{{{}}}", entries(json, line).join(", ")),
    }
}

/// Returns a literal in which long lists and dictionaries have a line for each entry.
pub(super) fn block(json: &Json) -> String {
    let short = line(json);
    let (open, close) = match json {
        Json::Array(_) if short.len() > MAX_LINE_LENGTH => ('[', ']'),
        Json::Object(_) if short.len() > MAX_LINE_LENGTH => ('{', '}'),
        _ => return short,
    };

    let mut text = format!("{open}\n");
    for entry in entries(json, block) {
        text += &format!("    {},\n", entry.replace('\n', "\n    "));
    }
    format!("{text}{close}")
}

fn entries(json: &Json, write: fn(&Json) -> String) -> Vec<String> {
    match json {
        Json::Array(items) => items.iter().map(write).collect(),
        Json::Object(fields) => {
            let entry = |(name, value): (&String, _)| {
                format!("{}: {}", Json::from(name.as_str()), write(value))
            };
            fields.iter().map(entry).collect()
        }
        _ => unreachable!("only lists and dictionaries have entries"),
    }
}
