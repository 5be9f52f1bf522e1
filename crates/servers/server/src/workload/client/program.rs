//! The JSON Lines protocol between modelfuzz and a client program.
//!
//! ```text
//! {"id":1,"operation":"put","arguments":{"key":"a","value":7},"node":"n2","port":7002}
//! {"id":1,"result":{"revision":5}}
//! ```

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Text, Trace, Value};
use modelfuzz_loader::protocol::MAX_REPLY_BYTES;
use serde::de::IgnoredAny;
use serde_json::{Value as Json, json};

use super::{Clients, Purpose, TaskId};
use crate::workload::protocol::{Protocol, Reader, Reply};
use crate::workload::values;

/// The help text for an invalid line.
const HELP: &str = "help: each line on standard output must be JSON with the `id` of a call and one of `result`, \
     `failed`, `unknown` and `item`, such as {\"id\": 1, \"result\": null}. Write everything else \
     to standard error";

/// How many characters of an invalid line an error message quotes.
const SHOWN_CHARACTERS: usize = 200;

/// A call's named arguments.
type Arguments = Vec<(Text, Value)>;

/// The state of the conversation with the client program.
#[derive(Clone, Debug)]
pub(super) struct Program {
    output: Reader,
    lines: usize,
    /// The number of bytes that the program has written since it got its last call.
    recent_bytes: usize,
    /// Whether the program has closed its standard input or output.
    pub has_closed: bool,
    /// The task of each line that the program has received, and whether the line has an outcome.
    /// The `id` of a line is its position, starting at 1.
    calls: Vec<(TaskId, bool)>,
}

impl Program {
    pub(super) fn new() -> Program {
        Program {
            output: Reader::new(Protocol::Lines),
            lines: 0,
            recent_bytes: 0,
            has_closed: false,
            calls: Vec::new(),
        }
    }

    /// Returns whether a line of the task `first`, or of a later one, has no outcome yet.
    pub(super) fn is_waiting(&self, first: TaskId) -> bool {
        let mut calls = self.calls.iter();
        calls.any(|(task, has_outcome)| *task >= first && !has_outcome)
    }
}

impl Clients {
    /// Lists the calls that the program has not answered.
    pub(crate) fn open_calls(&self) -> Vec<TaskId> {
        let mut calls = Vec::new();
        for (&id, task) in &self.tasks {
            if matches!(task.purpose, Purpose::Call(_)) && self.is_open(id) {
                calls.push(id);
            }
        }
        calls
    }

    /// Returns whether the program owes a task an outcome.
    pub(crate) fn is_open(&self, task: TaskId) -> bool {
        self.program.calls.contains(&(task, false))
    }

    /// Returns the operation of an open call.
    pub(crate) fn operation_of(&self, task: TaskId) -> &str {
        &self.tasks[&task].plan.name
    }

    pub(super) fn send_to_program(
        &mut self,
        task: TaskId,
        operation: &str,
        arguments: &[(Text, Value)],
        node: NodeId,
    ) {
        self.program.calls.push((task, false));
        self.program.recent_bytes = 0;
        let number = self.program.calls.len() as u64;
        let line = call(number, operation, arguments, node, self.saved.port(node));
        self.write_input(line);
    }

    /// Handles bytes from the standard output of the client program.
    pub(super) fn handle_output_of_program(&mut self, bytes: &[u8], trace: &mut Trace) {
        if self.setup_errors.has_error() {
            return;
        }

        self.program.output.add(bytes);
        self.program.recent_bytes += bytes.len();
        if self.program.recent_bytes > MAX_REPLY_BYTES {
            let start = String::from_utf8_lossy(bytes);
            let reason =
                format!("the program has written over {MAX_REPLY_BYTES} bytes since the last call");
            let message = describe_wrong_line(self.program.lines + 1, &start, &reason);
            return self.setup_errors.add_error(message);
        }
        if !bytes.contains(&b'\n') {
            return;
        }

        while let Some(Reply { text: line, .. }) = self.program.output.next(false) {
            self.program.lines += 1;
            let number = self.program.lines;

            let handled = Line::parse(&line).and_then(|answer| self.handle_answer(answer, trace));
            if let Err(reason) = handled {
                self.setup_errors
                    .add_error(describe_wrong_line(number, &line, &reason));
            }
        }
    }

    fn handle_answer(&mut self, answer: Line, trace: &mut Trace) -> Result<(), String> {
        let index = usize::try_from(answer.id.wrapping_sub(1)).unwrap_or(usize::MAX);
        let Some((id, has_outcome)) = self.program.calls.get_mut(index) else {
            return Err(format!("no call has the id {}", answer.id));
        };
        let id = *id;

        let is_item = matches!(answer.content, Content::Item(_));
        if !is_item && std::mem::replace(has_outcome, true) {
            return Err(format!(
                "the call with id {} already has an outcome",
                answer.id
            ));
        }
        // Ignore items from a stream opened by the bootstrap, and late status replies from a
        // crashed node.
        if !self.tasks.contains_key(&id) {
            return Ok(());
        }

        match answer.content {
            Content::Result(value) => {
                self.handle_reply(id, Reply::new(value), answer.client, trace)
            }
            Content::Failed(error) if self.tasks[&id].purpose == Purpose::Read => {
                self.handle_reply(id, Reply::error(error), None, trace)
            }
            Content::Failed(error) => self.fail(id, error, true, trace),
            Content::Unknown(error) => self.fail(id, error, false, trace),
            Content::Item(item) => match self.tasks[&id].plan.stream {
                Some(_) => self.add_items(id, &Reply::new(item), trace),
                None => self.add_item(id, item, trace),
            },
        }
        Ok(())
    }
}

/// A line of the program.
#[derive(Debug, PartialEq, Eq)]
struct Line {
    id: u64,
    content: Content,
    /// The session that made the call, if the program reports one.
    client: Option<Value>,
}

#[derive(Debug, PartialEq, Eq)]
enum Content {
    Result(Value),
    Failed(String),
    Unknown(String),
    Item(Value),
}

/// Returns the line that asks the program to make a call.
fn call(id: u64, operation: &str, arguments: &[(Text, Value)], node: NodeId, port: u16) -> String {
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
    fn parse(line: &str) -> Result<Line, String> {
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
fn describe_wrong_line(number: usize, line: &str, reason: &str) -> String {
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
