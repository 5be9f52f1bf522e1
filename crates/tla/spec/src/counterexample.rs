//! Reads the states of a trace, from ITF or from what TLC has printed.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::Spec;
use crate::itf;
use modelfuzz_tla::ast::{Expr, ExprKind};
use modelfuzz_tla::source::FileId;
use modelfuzz_tla::value::{Symbol, Value};
use modelfuzz_tla::{parse_expression, pretty};

/// The values in a state of a trace, by the index of their variable.
pub type Values = BTreeMap<usize, Value>;

/// Returns the states of a trace. They need not have all of the spec's variables.
///
/// # Errors
///
/// Fails if the text has no states, or names a variable that the spec lacks.
pub fn read(text: &str, spec: &Spec) -> Result<Vec<Values>, String> {
    let states = if text.trim_start().starts_with('{') {
        let trace: Json =
            serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}"))?;
        let model_value = |name: &str| {
            let value = spec.constant(name);
            value.filter(|it| matches!(it, Value::Model(_)))
        };
        let states = trace["states"].as_array().into_iter().flatten();
        Vec::from_iter(states.map(|it| itf::read_state(it, spec.variables(), &model_value)))
    } else {
        let states = printed_states(text).into_iter();
        Vec::from_iter(states.map(|it| read_printed(&it, spec)))
    };

    if states.is_empty() {
        return Err("it has no states\n\
                    help: save TLC's output, or write ITF with `modelfuzz check --format=itf` or `quint run --out-itf`"
            .to_owned());
    }
    let number = |(index, state): (usize, Result<Values, String>)| {
        state.map_err(|error| format!("state {}: {error}", index + 1))
    };
    states.into_iter().enumerate().map(number).collect()
}

/// Returns the name of the invariant that a trace violates, if it says so.
pub fn violated_invariant(text: &str) -> Option<String> {
    if text.trim_start().starts_with('{') {
        let trace: Json = serde_json::from_str(text).ok()?;
        return Some(trace["#meta"][itf::INVARIANT].as_str()?.to_owned());
    }

    text.lines().find_map(|line| {
        let (start, name) = line.split_once(" is violated")?.0.rsplit_once(' ')?;
        (start.ends_with("Invariant") || start.ends_with("invariant")).then(|| name.to_owned())
    })
}

/// Returns the lines between each heading such as `State 2: <Vote line 6, ...>` and the next empty line. Only the
/// first counterexample counts.
fn printed_states(text: &str) -> Vec<String> {
    let mut states = Vec::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        // `-tool` omits the first word.
        let heading = line.strip_prefix("State ").unwrap_or(line);
        match heading.split_once(": <").map(|(number, _)| number.parse()) {
            Some(Ok(1_usize)) if !states.is_empty() => break,
            Some(Ok(_)) => {
                let body = lines.by_ref().take_while(|line| !line.trim().is_empty());
                states.push(Vec::from_iter(body).join("\n"));
            }
            _ => {}
        }
    }
    states
}

fn read_printed(text: &str, spec: &Spec) -> Result<Values, String> {
    let state = parse_expression(FileId(0), text).map_err(|error| error.message)?;
    let equations = match &*state.kind {
        ExprKind::And(parts) => parts,
        _ => std::slice::from_ref(&state),
    };

    let mut values = Values::new();
    for equation in equations {
        let Some(("=", [variable, value])) = operator(equation) else {
            return Err(unexpected("`variable = value`", equation));
        };
        let name = pretty::expression(variable);
        values.insert(
            itf::find_variable(&name, spec.variables())?,
            literal(value)?,
        );
    }
    Ok(values)
}

fn operator(expr: &Expr) -> Option<(&str, &[Expr])> {
    match &*expr.kind {
        ExprKind::Apply { op, args } => Some((&op.name.name, args)),
        _ => None,
    }
}

fn unexpected(expected: &str, found: &Expr) -> String {
    format!("expected {expected}, found `{}`", pretty::expression(found))
}

fn literal(expr: &Expr) -> Result<Value, String> {
    let all = |items: &[Expr]| items.iter().map(literal).collect::<Result<Vec<_>, _>>();
    let value = match &*expr.kind {
        ExprKind::Number(number) => Some(Value::Int(*number)),
        ExprKind::Bool(value) => Some(Value::Bool(*value)),
        ExprKind::String(text) => Some(Value::string(text)),
        ExprKind::SetEnum(items) => Some(Value::set(all(items)?)),
        ExprKind::Tuple(items) => Some(Value::seq(all(items)?)),
        ExprKind::Record(fields) => {
            let mut record = Vec::new();
            for (field, value) in fields {
                record.push((Symbol::new(&field.name), literal(value)?));
            }
            Some(Value::record(record))
        }
        ExprKind::Apply { op, args } => match (&*op.name.name, &all(args)?[..]) {
            (name, []) => Some(Value::model(name)),
            ("-.", [Value::Int(number)]) => number.checked_neg().map(Value::Int),
            ("..", [Value::Int(low), Value::Int(high)]) => Some(Value::interval(*low, *high)),
            (":>", [key, value]) => Some(Value::single(key.clone(), value.clone())),
            ("@@", [left, right]) => left.merge(right),
            _ => None,
        },
        _ => None,
    };
    value.ok_or_else(|| unexpected("a value", expr))
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::loader::Memory;

    fn states(text: &str) -> Result<String, String> {
        let module = "---- MODULE M ----\nCONSTANT S\nVARIABLES x, m\n====";
        let config = "CONSTANT S = {n1, n2}";
        let files = vec![
            ("M.tla".into(), module.into()),
            ("M.cfg".into(), config.into()),
        ];
        let spec = Spec::load(&Memory::new(files), "M.tla", "M.cfg").unwrap();
        read(text, &spec).map(|states| format!("{states:?}"))
    }

    const TLC: &str = r#"Error: The behavior up to this point is:
State 1: <Initial predicate>
/\ m = {}
/\ x = (n1 :> -1 @@ n2 :> 0)

State 2: <A line 6, col 9 to line 6, col 171 of module M>
/\ m = { [ from |-> n1,
    text |-> <<"a", TRUE>> ] }
/\ x = (n1 :> 0 @@ n2 :> 0)

State 3: Stuttering
8 states generated
"#;

    #[test]
    fn all_formats_give_the_same_states() {
        let itf = r##"{"states": [
            {"x": {"#map": [["n1", -1], ["n2", 0]]}, "m": {"#set": []}},
            {"x": {"#map": [["n1", 0], ["n2", 0]]}, "m": {"#set": [{"from": "n1", "text": ["a", true]}]}}]}"##;
        let expected = states(itf).unwrap();
        assert!(expected.contains("from |-> n1"), "{expected}");

        for text in [
            TLC,
            &TLC.replace("State ", ""),
            &TLC.replace('\n', "\r\n"),
            &TLC.repeat(2),
        ] {
            assert_eq!(states(text).unwrap(), expected);
        }
    }

    #[test]
    fn an_error_names_the_state() {
        assert_eq!(
            states(&TLC.replace("x = (n1 :> 0", "y = (n1 :> 0")).unwrap_err(),
            "state 2: the spec has no variable `y`"
        );
        assert_eq!(
            states(&TLC.replace("-1", "1 + 1")).unwrap_err(),
            "state 1: expected a value, found `1 + 1`"
        );
        assert!(
            states("No error has been found.")
                .unwrap_err()
                .starts_with("it has no states")
        );
    }
}
