//! Prints and parses calls, using operation names and argument values.
//!
//! ```text
//! call 7 n1 put key=key2           call number 7 sends `put` to n1
//! call n2 compact revision=@7      the argument is a part of the result of call 7
//! call n2 compact revision=@7-1    the argument is one less
//! call n1 write x3                 three calls in a row
//! call 7 n1 0 1                    the first line without names; omitted arguments are 0
//! ```

use std::fmt;

use super::line::Line;
use super::text::{TextError, parse_node};
use super::{Call, Choice, NodeRef};
use crate::node::NodeId;
use crate::operation::{Domain, Operation, Operations};
use crate::trace::Value;

/// The keyword for an operation's latest result.
const LAST_RESULT: &str = "last";

/// Formats a call with its operation and argument names.
pub(super) fn show_call(node: NodeRef, call: Call, operations: &Operations) -> String {
    let Some(position) = operations.position_of(call) else {
        return Choice::Call { node, call }.to_string();
    };

    let operation = &operations[position];
    let mut text = format!("call{} {}", Head(call.number, node), operation.name);
    for (index, (name, range)) in operation.chosen_arguments().enumerate() {
        text += &format!(" {name}={}", show_argument(range, call.arguments[index]));
        if range.has_neighbours() && call.distance(index) != 0 {
            text += &format!("{:+}", call.distance(index));
        }
    }
    text + &show_count(call)
}

/// Formats everything after the word `call`, with numbers in place of names.
pub(super) fn show_operands(node: NodeRef, call: Call) -> String {
    let mut arguments = &call.arguments[..];
    while let [rest @ .., 0] = arguments {
        arguments = rest;
    }

    let mut text = format!("{} {}", Head(call.number, node), call.operation);
    for argument in arguments {
        text += &format!(" {argument}");
    }
    text + &show_count(call)
}

fn show_count(call: Call) -> String {
    match call.count {
        1 => String::new(),
        count => format!(" x{count}"),
    }
}

/// A call's number and node. Number 0 is omitted.
struct Head(u8, NodeRef);

impl fmt::Display for Head {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Head(0, node) => write!(f, " {node}"),
            Head(number, node) => write!(f, " {number} {node}"),
        }
    }
}

fn show_argument(range: &Domain, byte: u8) -> String {
    match range {
        Domain::OneOf(values) => show_value(&values[usize::from(byte) % values.len()]),
        Domain::Node => NodeId(byte).to_string(),
        Domain::Result { .. } if byte == 0 => format!("@{LAST_RESULT}"),
        Domain::Result { .. } => format!("@{byte}"),
        Domain::Fresh => unreachable!("a schedule does not choose fresh values"),
    }
}

/// Formats a value in TLA+ notation, omitting the quotes around simple strings.
fn show_value(value: &Value) -> String {
    match value {
        Value::Str(text)
            if text.starts_with(char::is_alphabetic)
                && text.chars().all(|c| c.is_alphanumeric() || c == '_') =>
        {
            text.to_string()
        }
        // A literal `#` would start a comment.
        _ => value.to_string().replace('#', r"\u{23}"),
    }
}

/// Parses the rest of a line that starts with `call`.
pub(super) fn parse_call(
    line: &mut Line<'_>,
    operations: &Operations,
) -> Result<Choice, TextError> {
    let is_number = |line: &Line<'_>| line.peek().text.starts_with(|c: char| c.is_ascii_digit());

    let mut call = Call::default();
    if is_number(line) {
        call.number = parse_byte(line)?;
    }
    let node = parse_node(line)?;

    if is_number(line) {
        call.operation = parse_byte(line)?;
        for argument in &mut call.arguments {
            if is_number(line) {
                *argument = parse_byte(line)?;
            }
        }
        call.count = parse_count(line)?;
        return Ok(Choice::Call { node, call });
    }

    let token = line.next_name();
    let Some(position) = operations.position(token.text) else {
        if operations.is_empty() {
            return Err(line.error(token, "an operation, but the target declares none"));
        }
        return Err(line.error(token, format!("one of {}", operations.names())));
    };

    call.operation = u8::try_from(position).expect("the operations were checked");
    parse_arguments(line, &operations[position], &mut call)?;
    reject_fresh_argument(line, &operations[position])?;
    call.count = parse_count(line)?;
    Ok(Choice::Call { node, call })
}

/// Fails if the next word names a fresh argument, which a schedule cannot set.
fn reject_fresh_argument(line: &Line<'_>, operation: &Operation) -> Result<(), TextError> {
    let token = line.clone().next_name();
    for (name, domain) in &operation.arguments {
        if name == token.text && matches!(domain, Domain::Fresh) {
            let expected = format!(
                "no `{name}=` (a fresh value is the call's number, as in `call 7 n1 {}`)",
                operation.name
            );
            return Err(line.error(token, expected));
        }
    }
    Ok(())
}

/// Parses an optional suffix such as `x3`.
fn parse_count(line: &mut Line<'_>) -> Result<u8, TextError> {
    let Some(digits) = line.peek().text.strip_prefix('x') else {
        return Ok(1);
    };

    let token = line.next();
    match digits.parse() {
        Ok(count @ 1..=Choice::MAX_COUNT) => Ok(count),
        _ => Err(line.error(token, format!("a count from x1 to x{}", Choice::MAX_COUNT))),
    }
}

fn parse_byte(line: &mut Line<'_>) -> Result<u8, TextError> {
    let token = line.next();
    token
        .text
        .parse()
        .map_err(|_| line.error(token, "a number from 0 to 255"))
}

/// Parses all arguments that a schedule chooses, in any order.
fn parse_arguments(
    line: &mut Line<'_>,
    operation: &Operation,
    call: &mut Call,
) -> Result<(), TextError> {
    let mut missing = Vec::from_iter(operation.chosen_arguments().enumerate());

    while !missing.is_empty() {
        reject_fresh_argument(line, operation)?;
        let token = line.next_name();
        let Some(found) = missing.iter().position(|(_, (name, _))| name == token.text) else {
            let names = Vec::from_iter(missing.iter().map(|(_, (name, _))| format!("`{name}=`")));
            return Err(line.error(token, names.join(" or ")));
        };

        let (index, (_, range)) = missing.remove(found);
        line.expect("=")?;
        call.arguments[index] = parse_argument(line, range)?;

        for (text, distance) in [("+1", 1), ("-1", -1)] {
            if range.has_neighbours() && line.accept_text(text) {
                call.set_distance(index, distance);
            }
        }
    }
    Ok(())
}

fn parse_argument(line: &mut Line<'_>, range: &Domain) -> Result<u8, TextError> {
    match range {
        Domain::OneOf(values) => {
            let texts = Vec::from_iter(values.iter().map(show_value));
            for (byte, text) in (0..=u8::MAX).zip(&texts) {
                if line.accept_text(text) {
                    return Ok(byte);
                }
            }

            let token = line.next_name();
            Err(line.error(token, format!("one of {}", texts.join(", "))))
        }
        Domain::Node => Ok(parse_node(line)?.0),
        Domain::Result { .. } => {
            line.expect("@")?;
            if line.accept(LAST_RESULT) {
                return Ok(0);
            }
            parse_byte(line)
        }
        Domain::Fresh => unreachable!("a schedule does not choose fresh values"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::Schedule;
    use crate::schedule::text::TextFormat;
    use proptest::prelude::*;

    fn format() -> TextFormat {
        let modes = ["", "a b", "a", "a_b", "#1", "7"].map(Value::str);
        let modes = modes.into_iter().chain([Value::Int(7), Value::Int(-70)]);

        Operations::new([
            Operation::new("get_all"),
            Operation::new("move")
                .with("mode", Domain::one_of(modes))
                .with("value", Domain::Fresh)
                .with("to", Domain::Node)
                .with("from_revision", Domain::near_result("get_all", "")),
        ])
        .unwrap()
        .into()
    }

    proptest! {
        #[test]
        fn calls_print_and_parse_back(
            number: u8, node: u8, mode in 0..8_u8, to: u8, earlier: u8, distance in -1..=1_i8,
            count in 1..=Choice::MAX_COUNT,
        ) {
            let mut call = Call { number, operation: 1, arguments: [mode, to, earlier, 0], count };
            call.set_distance(2, distance);
            let schedule = Schedule(vec![Choice::Call { node: NodeRef(node), call }]);

            for text in [format().show_schedule(&schedule), schedule.to_string()] {
                prop_assert_eq!(&format().parse(&text).unwrap(), &schedule, "{}", text);
            }
        }
    }

    #[test]
    fn errors_list_the_possible_words() {
        let cases = [
            ("call n1 put", "expected one of get_all, move, found `put`"),
            ("call n1 move to=n2", "expected `mode=` or `from_revision=`"),
            (
                "call n1 move mode=b",
                r#"expected one of "", "a b", a, a_b"#,
            ),
            ("call n1 get_all key=1", "expected the end of the line"),
            ("call n1 move value=7", "a fresh value is the call's number"),
            ("call n1 get_all x9", "expected a count from x1 to x8"),
            ("call 256 n1 get_all", "expected a number from 0 to 255"),
        ];
        for (text, expected) in cases {
            let error = format().parse(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }

        let error = "call n1 get".parse::<Schedule>().unwrap_err().to_string();
        assert!(error.contains("the target declares none"), "{error}");
    }
}
