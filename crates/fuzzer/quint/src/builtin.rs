//! Translates Quint's built-in operators.
//!
//! Lists and tuples become sequences, and maps become functions. A variant becomes a record with
//! the fields `tag` and `value`, as in the traces that Quint writes.

use crate::expression::{Body, with_arguments};
use crate::ir::{Expr, ExprKind, Id};
use crate::translator::Assigns;
use crate::{Result, names};

/// Operators that map directly to a TLA+ infix operator.
const INFIX: [(&str, &str); 20] = [
    ("eq", "="),
    ("neq", "#"),
    ("iff", "<=>"),
    ("implies", "=>"),
    ("leadsTo", "~>"),
    ("ilt", "<"),
    ("ilte", "<="),
    ("igt", ">"),
    ("igte", ">="),
    ("iadd", "+"),
    ("isub", "-"),
    ("imul", "*"),
    ("ipow", "^"),
    ("to", ".."),
    ("in", r"\in"),
    ("subseteq", r"\subseteq"),
    ("union", r"\cup"),
    ("intersect", r"\cap"),
    ("exclude", r"\"),
    ("concat", r"\o"),
];

/// Operators that map directly to a TLA+ prefix operator.
const PREFIX: [(&str, &str); 9] = [
    ("not", "~"),
    ("iuminus", "-"),
    ("powerset", "SUBSET "),
    ("flatten", "UNION "),
    ("keys", "DOMAIN "),
    ("fieldNames", "DOMAIN "),
    ("always", "[]"),
    ("eventually", "<>"),
    ("enabled", "ENABLED "),
];

/// Operators that take the same parameters as their counterpart in TLA+ or `prelude.tla.txt`.
const NAMED: [(&str, &str); 26] = [
    ("Bool", "BOOLEAN"),
    ("Int", "Int"),
    ("Nat", "Nat"),
    ("size", "Cardinality"),
    ("isFinite", "IsFiniteSet"),
    ("allLists", "Seq"),
    ("append", "Append"),
    ("head", "Head"),
    ("tail", "Tail"),
    ("length", "Len"),
    ("select", "SelectSeq"),
    ("idiv", "Quint_idiv"),
    ("imod", "Quint_imod"),
    ("chooseSome", "Quint_chooseSome"),
    ("getOnlyElement", "Quint_getOnlyElement"),
    ("set", "Quint_set"),
    ("setBy", "Quint_setBy"),
    ("put", "Quint_put"),
    ("setToMap", "Quint_setToMap"),
    ("indices", "Quint_indices"),
    ("nth", "Quint_nth"),
    ("replaceAt", "Quint_replaceAt"),
    ("slice", "Quint_slice"),
    ("range", "Quint_range"),
    ("allListsUpTo", "Quint_allListsUpTo"),
    ("foldr", "Quint_foldr"),
];

/// Translates a call to a built-in operator.
pub fn call(body: &mut Body, id: Id, name: &str, args: &[Expr]) -> Result<String> {
    match (name, args) {
        ("exists" | "forall" | "filter" | "map" | "mapBy", [set, operator]) => {
            binder(body, name, set, operator)
        }
        ("matchVariant", [variant, cases @ ..]) => match_variant(body, variant, cases),
        // `new` and API specs recognise only this form.
        ("assign", [variable, value]) if is_same_name(variable, value) => {
            Ok(format!("(UNCHANGED {})", body.expression(variable)?))
        }
        ("Rec", _) => record(body, args),
        ("field", [record, field]) => Ok(body.expression(record)? + &selector(body, field)?),
        ("with", [record, field, value]) => {
            let record = body.expression(record)?;
            let field = selector(body, field)?;
            Ok(format!(
                "[{record} EXCEPT !{field} = {}]",
                body.expression(value)?
            ))
        }
        _ => {
            let args = body.arguments(args, operator_parameters(name))?;
            from_tables(name, &args)
                .or_else(|| value(name, &args))
                .or_else(|| formula(name, &args, body.assigns))
                .ok_or_else(|| body.unsupported(id, &format!("this use of `{name}`")))
        }
    }
}

/// Returns the signature of a built-in operator that takes another operator.
fn operator_parameters(name: &str) -> &'static [usize] {
    match name {
        "select" => &[0, 1],
        "setBy" => &[0, 0, 1],
        "fold" | "foldl" | "foldr" => &[0, 0, 2],
        _ => &[],
    }
}

fn is_same_name(left: &Expr, right: &Expr) -> bool {
    match (&left.kind, &right.kind) {
        (ExprKind::Name { name: left }, ExprKind::Name { name: right }) => left == right,
        _ => false,
    }
}

fn from_tables(name: &str, args: &[String]) -> Option<String> {
    let find = |table: &[(&str, &'static str)]| {
        let (_, operator) = table.iter().find(|(known, _)| *known == name)?;
        Some(*operator)
    };

    if let (Some(operator), [left, right]) = (find(&INFIX), args) {
        return Some(format!("({left} {operator} {right})"));
    }
    if let (Some(operator), [operand]) = (find(&PREFIX), args) {
        return Some(format!("({operator}{operand})"));
    }
    Some(with_arguments(find(&NAMED)?, args))
}

/// Translates the remaining data operators.
fn value(name: &str, args: &[String]) -> Option<String> {
    let code = match (name, args) {
        ("Set", _) => format!("{{{}}}", args.join(", ")),
        ("List" | "Tup", _) => format!("<<{}>>", args.join(", ")),
        ("Map", _) => format!("Quint_Map(<<{}>>)", args.join(", ")),
        ("variant", [tag, value]) => format!("[tag |-> {tag}, value |-> {value}]"),
        ("get" | "item", [map, key]) => format!("{map}[{key}]"),
        ("contains", [set, element]) => format!(r"({element} \in {set})"),
        ("tuples", [set]) => format!("[{{1}} -> {set}]"),
        ("tuples", [_, _, ..]) => format!("({})", args.join(r" \X ")),
        ("setOfMaps", [keys, values]) => format!("[{keys} -> {values}]"),
        ("fold", [set, start, step]) => format!("Quint_Folds!ApaFoldSet({step}, {start}, {set})"),
        ("foldl", [list, start, step]) => {
            format!("Quint_Folds!ApaFoldSeqLeft({step}, {start}, {list})")
        }
        ("q::debug", [_, value]) => value.clone(),
        _ => return None,
    };
    Some(code)
}

/// Translates the other operators for conditions, actions and temporal formulas.
fn formula(name: &str, args: &[String], assigns: Assigns) -> Option<String> {
    let prime = if assigns == Assigns::NextState {
        "'"
    } else {
        ""
    };

    let code = match (name, args) {
        ("and" | "actionAll", [_, ..]) => format!("({})", args.join(" /\\\n    ")),
        ("actionAny", [_, ..]) => format!("({})", args.join(" \\/\n    ")),
        // In an action, TLA+ tries each disjunct, but `or` must stop at the first true operand.
        // A negation is evaluated as one condition.
        ("or", [_, ..]) => format!("(~ ~({}))", args.join(r" \/ ")),
        ("ite", [condition, yes, no]) => format!("(IF {condition} THEN {yes}\n    ELSE {no})"),
        ("assert", [condition]) => format!("Quint_TLC!Assert({condition}, \"`assert` failed\")"),
        ("assign", [variable, value]) => format!("({variable}{prime} = {value})"),
        ("next", [value]) => format!("({value}')"),
        ("orKeep", [action, state]) => format!("[{action}]_({state})"),
        ("mustChange", [action, state]) => format!("<<{action}>>_({state})"),
        ("weakFair", [action, state]) => format!("WF_<<{state}>>({action})"),
        ("strongFair", [action, state]) => format!("SF_<<{state}>>({action})"),
        _ => return None,
    };
    Some(code)
}

/// Translates an operator that binds a name to each element of a set.
fn binder(body: &mut Body, name: &str, set: &Expr, operator: &Expr) -> Result<String> {
    let set = body.expression(set)?;
    let (params, code) = body.operator(operator, 1)?;
    let bound = format!(r"{} \in {set}", params.concat());

    Ok(match name {
        "exists" => format!(r"(\E {bound} : {code})"),
        "forall" => format!(r"(\A {bound} : {code})"),
        "filter" => format!("{{{bound} : {code}}}"),
        "map" => format!("{{{code} : {bound}}}"),
        "mapBy" => format!("[{bound} |-> {code}]"),
        _ => unreachable!("`{name}` binds no name"),
    })
}

/// Translates `match`. Each case is a tag and a lambda, and the first matching case wins.
fn match_variant(body: &mut Body, variant: &Expr, cases: &[Expr]) -> Result<String> {
    body.with_new_name("matched", |body, matched| {
        let mut code = format!("(LET {matched} == {} IN", body.expression(variant)?);

        for (index, case) in cases.as_chunks::<2>().0.iter().enumerate() {
            let (params, result) = body.operator(&case[1], 1)?;
            let result = format!("(LET {} == {matched}.value IN {result})", params.concat());

            // Quint has checked that the cases are exhaustive, so the last case needs no condition.
            let is_default = matches!(&case[0].kind, ExprKind::Str { value } if value == "_");
            if is_default || index + 1 == cases.len() / 2 {
                return Ok(format!("{code} {result})"));
            }

            let tag = body.expression(&case[0])?;
            code += &format!("\n    IF {matched}.tag = {tag} THEN {result} ELSE");
        }
        Err(body.unsupported(variant.id, "`match` without cases"))
    })
}

/// Translates a record. The arguments are the name and the value of each field.
fn record(body: &mut Body, args: &[Expr]) -> Result<String> {
    let mut fields = Vec::new();
    let mut others = Vec::new();
    for field in args.as_chunks::<2>().0 {
        let value = body.expression(&field[1])?;
        match field_name(&field[0]) {
            Some(name) => fields.push(format!("{name} |-> {value}")),
            None => others.push((body.expression(&field[0])?, value)),
        }
    }

    let mut code = if fields.is_empty() {
        "<<>>".to_owned()
    } else {
        format!("[{}]", fields.join(", "))
    };
    for (name, value) in others {
        code = format!("Quint_put({code}, {name}, {value})");
    }
    Ok(code)
}

/// Returns `.name` or `["name"]`.
fn selector(body: &mut Body, field: &Expr) -> Result<String> {
    match field_name(field) {
        Some(name) => Ok(format!(".{name}")),
        None => Ok(format!("[{}]", body.expression(field)?)),
    }
}

/// Returns the name of a field, unless TLA+ can write it only as a string.
fn field_name(field: &Expr) -> Option<&str> {
    match &field.kind {
        ExprKind::Str { value } if names::valid(value) == *value => Some(value),
        _ => None,
    }
}
