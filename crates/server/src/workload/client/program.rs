//! The JSON Lines protocol between modelfuzz and a client program.
//!
//! ```text
//! {"id":1,"operation":"put","arguments":{"key":"a","value":7},"node":"n2","port":7002}
//! {"id":1,"result":{"revision":5}}
//! ```

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Text, Value};
use serde::de::IgnoredAny;
use serde_json::{Value as Json, json};

use crate::workload::values;

/// The help text for an invalid line.
const HELP: &str = "help: each line on standard output must be JSON with the `id` of a call and one of `result`, \
     `failed`, `unknown` and `item`, such as {\"id\": 1, \"result\": null}. Write everything else \
     to standard error";

/// How many characters of an invalid line an error message quotes.
const SHOWN_CHARACTERS: usize = 200;

/// A call's named arguments.
type Arguments = Vec<(Text, Value)>;

/// A line of the program.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub id: u64,
    pub content: Content,
    /// The session that made the call, if the program reports one.
    pub client: Option<Value>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Content {
    Result(Value),
    Failed(String),
    Unknown(String),
    Item(Value),
}

/// Returns the line that asks the program to make a call.
pub(super) fn call(
    id: u64,
    operation: &str,
    arguments: &[(Text, Value)],
    node: NodeId,
    port: u16,
) -> String {
    let line = json!({
        "id": id,
        "operation": operation,
        "arguments": values::to_json(&Value::Record(arguments.to_vec())),
        "node": node.to_string(),
        "port": port,
    });
    format!("{line}\n")
}

/// Splits a request such as `put key=a value=7` into the operation and its arguments.
pub(super) fn split_request(text: &str) -> Result<(&str, Arguments), String> {
    let (operation, mut rest) = first_word(text.trim());

    let mut arguments = Vec::new();
    while !rest.is_empty() {
        let named = rest.split_once('=');
        let Some((name, after)) = named.filter(|(name, _)| !name.contains(char::is_whitespace))
        else {
            return Err(format!(
                "invalid request `{text}` for the client program: expected an operation and named \
                 arguments, as in `put key=a value=7`"
            ));
        };

        // A JSON object, array or string may contain spaces.
        let mut json = serde_json::Deserializer::from_str(after).into_iter::<IgnoredAny>();
        let word;
        (word, rest) = match json.next() {
            Some(Ok(_)) if after.starts_with(['{', '[', '"']) => {
                let (value, others) = after.split_at(json.byte_offset());
                (value, others.trim_start())
            }
            _ => first_word(after),
        };

        let value = values::parse_json(word).unwrap_or_else(|| word.to_owned().into());
        arguments.push((name.to_owned().into(), value));
    }
    Ok((operation, arguments))
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}

impl Line {
    /// Parses a line, or explains why it is invalid.
    pub(super) fn parse(line: &str) -> Result<Line, String> {
        let line = values::quote_inexact_numbers(line);
        let Ok(Json::Object(mut fields)) = serde_json::from_str(&line) else {
            return Err("it is not a JSON object".to_owned());
        };
        let id = fields.remove("id").and_then(|id| id.as_u64());
        let id = id.ok_or("it has no numeric `id` field")?;
        let client = fields.remove("client").map(values::from_json);

        let names = Vec::from_iter(fields.keys().map(|name| format!("`{name}`")));
        let mut fields = fields.into_iter();
        let (Some((name, value)), None) = (fields.next(), fields.next()) else {
            return Err(format!(
                "it has {} fields besides `id`: {}",
                names.len(),
                names.join(", ")
            ));
        };

        let value = values::from_json(value);
        let content = match name.as_str() {
            "result" => Content::Result(value),
            "failed" => Content::Failed(values::text(&value)),
            "unknown" => Content::Unknown(values::text(&value)),
            "item" => Content::Item(value),
            _ => return Err(format!("it has the unknown field `{name}`")),
        };
        Ok(Line {
            id,
            content,
            client,
        })
    }
}

/// Returns the error message for an invalid line. Line numbers start at 1.
pub(super) fn describe_wrong_line(number: usize, line: &str, reason: &str) -> String {
    let shown: String = line.chars().take(SHOWN_CHARACTERS).collect();
    format!(
        "line {number} from the client program is invalid: {reason}\n  {}\n{HELP}",
        shown.replace(char::is_control, " ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_an_id_and_exactly_one_content() {
        let answer = Line::parse(r#"{"id": 2, "result": null, "client": 9}"#).unwrap();
        assert_eq!(
            (answer.id, answer.content),
            (2, Content::Result(Value::NIL))
        );
        assert_eq!(answer.client, Some(Value::Int(9)));

        let cases = [
            ("connected", "not a JSON object"),
            (r#"{"id": "2", "result": 1}"#, "no numeric `id` field"),
            (r#"{"id": 2}"#, "0 fields"),
            (
                r#"{"id": 2, "result": 1, "failed": ""}"#,
                "`failed`, `result`",
            ),
            (r#"{"id": 2, "error": ""}"#, "unknown field `error`"),
        ];
        for (line, expected) in cases {
            let error = Line::parse(line).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn the_arguments_of_a_request_have_names() {
        let (operation, arguments) = split_request("put key=a value=7").unwrap();
        assert_eq!(
            call(1, operation, &arguments, NodeId(1), 7002),
            "{\"arguments\":{\"key\":\"a\",\"value\":7},\"id\":1,\"node\":\"n2\",\
             \"operation\":\"put\",\"port\":7002}\n"
        );
        assert!(split_request("put a").is_err());
        assert!(split_request("put a b=1").is_err());
    }

    #[test]
    fn a_json_argument_can_contain_spaces() {
        let (_, arguments) =
            split_request(r#"send body={ "a": [1, 2] } text="x y=z" to=1.a"#).unwrap();
        assert_eq!(
            values::to_json(&Value::Record(arguments)).to_string(),
            r#"{"body":{"a":[1,2]},"text":"x y=z","to":"1.a"}"#
        );
    }
}
