//! Prints and parses calls, using operation names and argument values.
//!
//! ```text
//! call 7 n1 put key=key2           call number 7 sends `put` to n1
//! call n2 compact revision=@7      the argument is a part of the result of call 7
//! call n2 compact revision=@7-1    the argument is one less
//! call n1 hset `HSET k1 a 1`       a request from a grammar
//! call n1 write x3                 three calls in a row
//! call 7 n1 0 1                    the first line without names; omitted arguments are 0
//! ```

use std::fmt;

use super::line::Line;
use super::text::{TextError, parse_node};
use super::{Call, Choice, NodeRef};
use crate::node::NodeId;
use crate::operation::{Domain, EarlierResult, Grammar, Operation, Operations};
use crate::trace::Value;

/// The keyword for an operation's latest result.
const LAST_RESULT: &str = "last";

/// The escapes within a request. A literal `#` would start a comment.
const ESCAPES: [(&str, &str); 3] = [(r"\u{", r"\u{5c}u{"), ("#", r"\u{23}"), ("`", r"\u{60}")];

/// Formats a call with its operation and argument names.
pub(super) fn show_call(node: NodeRef, call: Call, operations: &Operations) -> String {
    let Some(position) = operations.position_of(call) else {
        return Choice::Call { node, call }.to_string();
    };

    let operation = &operations[position];
    let mut text = format!("call{} {}", Head(call.number, node), operation.name);
    for (bytes, name, domain) in operation.chosen_arguments() {
        text.push(' ');
        if !matches!(domain, Domain::Request(_)) {
            text += &format!("{name}=");
        }
        text += &show_argument(domain, call.argument(&bytes));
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
struct Head(u16, NodeRef);

impl fmt::Display for Head {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Head(0, node) => write!(f, " {node}"),
            Head(number, node) => write!(f, " {number} {node}"),
        }
    }
}

fn show_argument(domain: &Domain, code: u128) -> String {
    match domain {
        Domain::OneOf(values) => show_value(&values[code as usize % values.len()]),
        Domain::Node => NodeId(code as u8).to_string(),
        Domain::Result { has_neighbours, .. } => {
            let earlier = EarlierResult::decode(code);
            let mut text = match earlier.call {
                0 => format!("@{LAST_RESULT}"),
                number => format!("@{number}"),
            };
            if *has_neighbours && earlier.offset != 0 {
                text += &format!("{:+}", earlier.offset);
            }
            text
        }
        Domain::Request(grammar) => {
            let mut text = grammar.show(code);
            for (plain, escaped) in ESCAPES {
                text = text.replace(plain, escaped);
            }
            format!("`{}`", text.replace('\n', "` `"))
        }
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
        call.number = parse_number(line, u16::MAX)?;
    }
    let node = parse_node(line)?;

    if is_number(line) {
        call.operation = parse_number(line, u16::MAX)?;
        for argument in &mut call.arguments {
            if is_number(line) {
                *argument = parse_number(line, u8::MAX.into())? as u8;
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

    call.operation = Call::of(position).operation;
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

fn parse_number(line: &mut Line<'_>, max: u16) -> Result<u16, TextError> {
    let token = line.next();
    let number = token.text.parse().ok().filter(|number| *number <= max);
    number.ok_or_else(|| line.error(token, format!("a number from 0 to {max}")))
}

/// Parses all arguments that a schedule chooses. They may be in any order, but a request comes last.
fn parse_arguments(
    line: &mut Line<'_>,
    operation: &Operation,
    call: &mut Call,
) -> Result<(), TextError> {
    let mut missing = Vec::from_iter(operation.chosen_arguments());
    let request = missing.pop_if(|(_, _, domain)| matches!(domain, Domain::Request(_)));

    while !missing.is_empty() {
        reject_fresh_argument(line, operation)?;
        let token = line.next_name();
        let Some(found) = missing.iter().position(|(_, name, _)| *name == token.text) else {
            let names = Vec::from_iter(missing.iter().map(|(_, name, _)| format!("`{name}=`")));
            return Err(line.error(token, names.join(" or ")));
        };

        let (bytes, _, domain) = missing.remove(found);
        line.expect("=")?;
        call.set_argument(&bytes, parse_argument(line, domain)?);
    }

    if let Some((bytes, _, domain)) = request {
        call.set_argument(&bytes, parse_argument(line, domain)?);
    }
    Ok(())
}

fn parse_argument(line: &mut Line<'_>, domain: &Domain) -> Result<u128, TextError> {
    match domain {
        Domain::OneOf(values) => {
            let texts = Vec::from_iter(values.iter().map(show_value));
            for (index, text) in (0..).zip(&texts) {
                if line.accept_text(text) {
                    return Ok(index);
                }
            }

            let token = line.next_name();
            Err(line.error(token, format!("one of {}", texts.join(", "))))
        }
        Domain::Node => Ok(parse_node(line)?.0.into()),
        Domain::Result { has_neighbours, .. } => {
            let mut earlier = EarlierResult::default();
            line.expect("@")?;
            if !line.accept(LAST_RESULT) {
                earlier.call = parse_number(line, Call::MAX_NUMBER)?;
            }

            for (text, offset) in [("+1", 1), ("-1", -1)] {
                if *has_neighbours && line.accept_text(text) {
                    earlier.offset = offset;
                }
            }
            Ok(earlier.encode())
        }
        Domain::Request(grammar) => parse_request(line, &**grammar),
        Domain::Fresh => unreachable!("a schedule does not choose fresh values"),
    }
}

/// Parses one or more texts in backticks. Without any, the request is the grammar's simplest.
fn parse_request(line: &mut Line<'_>, grammar: &dyn Grammar) -> Result<u128, TextError> {
    let token = line.peek();
    let mut text = Vec::from_iter(std::iter::from_fn(|| line.next_quoted())).join("\n");
    if text.is_empty() {
        return Ok(0);
    }

    for (plain, escaped) in ESCAPES.into_iter().rev() {
        text = text.replace(escaped, plain);
    }
    grammar.parse(&text).map_err(|error| TextError {
        found: format!("`{}`", text.replace('\n', "` `")),
        ..line.error(token, error.expected)
    })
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
        fn any_string_argument_prints_and_parses_back(
            keys in prop::collection::btree_set(r#"[ax1#=`"\\ \n\r-]{0,3}"#, 2),
        ) {
            let keys = Domain::one_of(keys.iter().map(Value::str));
            let operations = Operations::new([Operation::new("get").with("key", keys)]);
            let format = TextFormat::from(operations.unwrap());

            let schedule = format.parse("call n1 0 0\ncall n1 0 1").unwrap();
            prop_assert_eq!(format.parse(&format.show_schedule(&schedule)), Ok(schedule));
        }

        #[test]
        fn calls_print_and_parse_back(
            number: u16, node: u8, mode in 0..8_u8, to: u8, earlier in 0..=Call::MAX_NUMBER,
            offset in -1..=1_i8, count in 1..=Choice::MAX_COUNT,
        ) {
            let mut call = Call { number, count, ..Call::of(1) };
            call.arguments[..2].copy_from_slice(&[mode, to]);
            call.set_argument(&(2..4), EarlierResult { call: earlier, offset }.encode());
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
            ("call 65536 n1 get_all", "expected a number from 0 to 65535"),
        ];
        for (text, expected) in cases {
            let error = format().parse(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }

        let error = "call n1 get".parse::<Schedule>().unwrap_err().to_string();
        assert!(error.contains("the target declares none"), "{error}");
    }
}
