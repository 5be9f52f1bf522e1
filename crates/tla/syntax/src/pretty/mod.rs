//! Prints expressions as TLA+ text on one line, with as few parentheses as possible.
//!
//! Parsing the text returns the same tree, with one exception: a junction list becomes a chain of
//! operators.

use crate::ast::{
    Bound, ExceptStep, Expr, ExprKind, Ident, InstanceDef, OpDecl, OpDef, OpName, Pattern,
    Quantifier, Unit, Update,
};
use crate::operators::{Fixity, find};
use parentheses::{Text, chain, infix, postfix, prefix};

mod parentheses;
#[cfg(test)]
mod tests;

/// Prints an expression on one line.
///
/// # Panics
///
/// Panics on a tree that the parser cannot create, such as a conjunction without operands.
pub fn expression(expr: &Expr) -> String {
    print(expr).string
}

/// Prints an expression, and records where it needs parentheses.
fn print(expr: &Expr) -> Text {
    match &*expr.kind {
        ExprKind::Number(number) => Text::closed(number.to_string()),
        ExprKind::Decimal(text) => Text::closed(text.to_string()),
        ExprKind::String(text) => Text::closed(quote(text)),
        ExprKind::Bool(value) => Text::closed(if *value { "TRUE" } else { "FALSE" }),
        ExprKind::Boolean => Text::closed("BOOLEAN"),
        ExprKind::StringSet => Text::closed("STRING"),
        ExprKind::At => Text::closed("@"),
        ExprKind::Apply { op, args } => application(op, args),
        ExprKind::And(parts) => chain(r"/\", parts),
        ExprKind::Or(parts) => chain(r"\/", parts),
        ExprKind::Product(parts) => chain(r"\X", parts),
        ExprKind::FunctionApply { function, args } => {
            print(function).suffixed(&format!("[{}]", list(args)))
        }
        ExprKind::Field { record, field } => print(record).suffixed(&format!(".{}", field.name)),
        other => form(other),
    }
}

/// Prints expressions, separated by commas.
fn list(exprs: &[Expr]) -> String {
    exprs.iter().map(expression).collect::<Vec<_>>().join(", ")
}

/// Prints a string with its quotes and escapes.
fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '"' => quoted.push_str("\\\""),
            '\\' => quoted.push_str("\\\\"),
            '\n' => quoted.push_str("\\n"),
            '\t' => quoted.push_str("\\t"),
            '\r' => quoted.push_str("\\r"),
            '\u{c}' => quoted.push_str("\\f"),
            other => quoted.push(other),
        }
    }
    quoted.push('"');
    quoted
}

/// Prints the kinds of expressions that are not operators.
fn form(kind: &ExprKind) -> Text {
    match kind {
        ExprKind::Lambda { .. }
        | ExprKind::Quantifier { .. }
        | ExprKind::Choose { .. }
        | ExprKind::If { .. }
        | ExprKind::Case { .. }
        | ExprKind::Let { .. }
        | ExprKind::Label { .. } => open_ended(kind),
        _ => Text::closed(bracketed(kind)),
    }
}

fn bracketed(kind: &ExprKind) -> String {
    match kind {
        ExprKind::SetEnum(elements) => format!("{{{}}}", list(elements)),
        ExprKind::SetFilter { bound, predicate } => {
            format!("{{{} : {}}}", show_bound(bound), expression(predicate))
        }
        ExprKind::SetMap { value, bounds } => {
            format!("{{{} : {}}}", no_bound(value), show_bounds(bounds))
        }
        ExprKind::Function { bounds, body } => {
            format!("[{} |-> {}]", show_bounds(bounds), expression(body))
        }
        ExprKind::FunctionSet { domain, range } => {
            format!("[{} -> {}]", expression(domain), expression(range))
        }
        ExprKind::Record(fields) => format!("[{}]", show_fields(fields, " |->")),
        ExprKind::RecordSet(fields) => format!("[{}]", show_fields(fields, ":")),
        ExprKind::Except { base, updates } => {
            let updates: Vec<_> = updates.iter().map(update).collect();
            format!("[{} EXCEPT {}]", expression(base), updates.join(", "))
        }
        ExprKind::Tuple(elements) => format!("<<{}>>", list(elements)),
        ExprKind::Square { action, subscript } => {
            format!("[{}]_{}", no_bound(action), action_subscript(subscript))
        }
        ExprKind::Angle { action, subscript } => {
            format!("<<{}>>_{}", expression(action), action_subscript(subscript))
        }
        ExprKind::Fairness {
            strong,
            subscript,
            action,
        } => {
            let word = if *strong { "SF" } else { "WF" };
            format!(
                "{word}_{}({})",
                show_subscript(subscript),
                expression(action)
            )
        }
        _ => unreachable!("the expression has no brackets"),
    }
}

/// Prints an expression in a position where `x \in S` would be read as a bound. This always happens
/// in `{... : x \in S}`; in `[...]_v` it only affects other parsers.
fn no_bound(expr: &Expr) -> String {
    let text = print(expr);
    let like_bound = text.left.iter().any(|operator| operator.name == r"\in");
    text.wrapped(like_bound).string
}

/// Prints an expression that extends as far to the right as possible.
fn open_ended(kind: &ExprKind) -> Text {
    match kind {
        ExprKind::Lambda { params, body } => {
            with_body(format!("LAMBDA {} : ", show_names(params)), body)
        }
        ExprKind::Quantifier {
            quantifier,
            bounds,
            body,
        } => {
            let head = format!("{} {} : ", symbol(*quantifier), show_bounds(bounds));
            with_body(head, body)
        }
        ExprKind::Choose { bound, body } => {
            with_body(format!("CHOOSE {} : ", show_bound(bound)), body)
        }
        ExprKind::If {
            condition,
            then,
            otherwise,
        } => {
            let condition = expression(condition);
            let then = expression(then);
            with_body(format!("IF {condition} THEN {then} ELSE "), otherwise)
        }
        ExprKind::Case { arms, other } => Text {
            open_case: true,
            ..Text::open(case(arms, other.as_ref()))
        },
        ExprKind::Let { definitions, body } => {
            let definitions: Vec<_> = definitions.iter().map(unit).collect();
            with_body(format!("LET {} IN ", definitions.join(" ")), body)
        }
        ExprKind::Label { name, params, body } => {
            let params = if params.is_empty() {
                String::new()
            } else {
                format!("({})", show_names(params))
            };
            Text {
                loose: true,
                ..with_body(format!("{}{params} :: ", name.name), body)
            }
        }
        _ => unreachable!("the expression does not end with a body"),
    }
}

/// Prints an expression that ends with its body.
fn with_body(mut head: String, body: &Expr) -> Text {
    let body = print(body);
    head.push_str(&body.string);
    Text {
        open_case: body.open_case,
        ..Text::open(head)
    }
}

fn case(arms: &[(Expr, Expr)], other: Option<&Expr>) -> String {
    let mut shown: Vec<String> = Vec::new();
    for (index, (guard, value)) in arms.iter().enumerate() {
        // Without parentheses, the following arms would belong to a CASE at the end of this value.
        let is_last = index + 1 == arms.len() && other.is_none();
        let value = print(value);
        let ambiguous = value.open_case && !is_last;
        let value = value.wrapped(ambiguous).string;

        shown.push(format!("{} -> {value}", expression(guard)));
    }

    if let Some(value) = other {
        shown.push(format!("OTHER -> {}", expression(value)));
    }
    format!("CASE {}", shown.join(" [] "))
}

fn symbol(quantifier: Quantifier) -> &'static str {
    match quantifier {
        Quantifier::All => r"\A",
        Quantifier::Exists => r"\E",
        Quantifier::TemporalAll => r"\AA",
        Quantifier::TemporalExists => r"\EE",
    }
}

fn show_names(names: &[Ident]) -> String {
    names
        .iter()
        .map(|name| &*name.name)
        .collect::<Vec<_>>()
        .join(", ")
}

fn show_bounds(bounds: &[Bound]) -> String {
    bounds.iter().map(show_bound).collect::<Vec<_>>().join(", ")
}

fn show_bound(bound: &Bound) -> String {
    let names = match &bound.pattern {
        Pattern::Names(names) => show_names(names),
        Pattern::Tuple(names) => format!("<<{}>>", show_names(names)),
    };
    match &bound.set {
        Some(set) => format!(r"{names} \in {}", expression(set)),
        None => names,
    }
}

fn show_fields(fields: &[(Ident, Expr)], between: &str) -> String {
    let fields = fields
        .iter()
        .map(|(name, value)| format!("{}{between} {}", name.name, expression(value)));
    fields.collect::<Vec<_>>().join(", ")
}

fn update(update: &Update) -> String {
    let mut path = String::new();
    for step in &update.path {
        match step {
            ExceptStep::Index(indices) => path += &format!("[{}]", list(indices)),
            ExceptStep::Field(name) => path += &format!(".{}", name.name),
        }
    }
    format!("!{path} = {}", expression(&update.value))
}

fn show_subscript(subscript: &Expr) -> String {
    print(subscript)
        .wrapped(!is_plain_subscript(subscript))
        .string
}

/// Prints the subscript of an action. A subscript with arguments gets parentheses, because other
/// parsers lose the arguments.
fn action_subscript(subscript: &Expr) -> String {
    let applied = matches!(&*subscript.kind, ExprKind::Apply { args, .. } if !args.is_empty());
    if applied {
        format!("({})", expression(subscript))
    } else {
        show_subscript(subscript)
    }
}

/// Prints a name, or an operator with its arguments.
fn application(op: &OpName, args: &[Expr]) -> Text {
    if op.path.is_empty()
        && let Some(text) = symbolic(&op.name.name, args)
    {
        return text;
    }

    let qualifiers = op.path.iter().map(|(name, args)| applied(name, args));
    let mut string = String::new();
    for part in qualifiers.chain([applied(&op.name, args)]) {
        if !string.is_empty() {
            // `!!` would lex as a different token.
            string += if part.starts_with('!') { "! " } else { "!" };
        }
        string += &part;
    }

    Text {
        symbol: args.is_empty() && op.path.is_empty() && is_symbol(&op.name.name),
        ..Text::closed(string)
    }
}

/// Prints an operator symbol with its operands.
fn symbolic(name: &str, args: &[Expr]) -> Option<Text> {
    match args {
        [operand] => match find(name, Fixity::Prefix) {
            Some(operator) => Some(prefix(operator, print(operand))),
            None => find(name, Fixity::Postfix).map(|operator| postfix(operator, print(operand))),
        },
        [left, right] => {
            find(name, Fixity::Infix).map(|operator| infix(operator, print(left), print(right)))
        }
        _ => None,
    }
}

fn is_symbol(name: &str) -> bool {
    !name.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_')
}

fn applied(name: &Ident, args: &[Expr]) -> String {
    // The selector in `Op!(x)` has the name `()`, which is not printed.
    let name = if &*name.name == "()" { "" } else { &name.name };
    if args.is_empty() {
        name.to_owned()
    } else {
        format!("{name}{}", arguments(args))
    }
}

/// Prints arguments in parentheses. Spaces separate operator symbols from them, because `(+)` and
/// `(*` lex as different tokens.
fn arguments(args: &[Expr]) -> String {
    let args: Vec<Text> = args.iter().map(print).collect();
    let open = if args[0].symbol { "( " } else { "(" };
    let close = if args[args.len() - 1].symbol {
        " )"
    } else {
        ")"
    };

    let list: Vec<String> = args.into_iter().map(|arg| arg.string).collect();
    format!("{open}{}{close}", list.join(", "))
}

/// Returns true if a subscript needs no parentheses.
fn is_plain_subscript(expr: &Expr) -> bool {
    match &*expr.kind {
        ExprKind::Apply { op, args } => {
            let symbol = op.path.is_empty() && is_symbol(&op.name.name);
            // `DOMAIN f` starts like a name, but it is an operator with an operand.
            let word = find(&op.name.name, Fixity::Prefix).is_some() && !args.is_empty();
            !symbol && !word
        }
        ExprKind::SetEnum(_)
        | ExprKind::SetFilter { .. }
        | ExprKind::SetMap { .. }
        | ExprKind::Tuple(_)
        | ExprKind::Function { .. }
        | ExprKind::FunctionSet { .. }
        | ExprKind::Record(_)
        | ExprKind::RecordSet(_)
        | ExprKind::Except { .. }
        | ExprKind::Square { .. }
        | ExprKind::Angle { .. } => true,
        _ => false,
    }
}

/// Prints a definition or declaration of a `LET`.
fn unit(unit: &Unit) -> String {
    match unit {
        Unit::Operator(definition) => operator(definition),
        Unit::Function(function) => {
            format!(
                "{}[{}] == {}",
                function.name.name,
                show_bounds(&function.bounds),
                expression(&function.body)
            )
        }
        Unit::Instance(definition) => instance(definition),
        Unit::Recursive(names) => format!("RECURSIVE {}", declarations(names)),
        _ => unreachable!("a LET only contains definitions"),
    }
}

fn operator(definition: &OpDef) -> String {
    let name = &definition.name.name;
    let head = match definition.params.as_slice() {
        [operand] if find(name, Fixity::Prefix).is_some() => {
            format!("{name} {}", operand.name.name)
        }
        [operand] if find(name, Fixity::Postfix).is_some() => {
            format!("{} {name}", operand.name.name)
        }
        [left, right] if find(name, Fixity::Infix).is_some() => {
            format!("{} {name} {}", left.name.name, right.name.name)
        }
        params => format!("{name}{}", parameters(params)),
    };

    format!("{head} == {}", expression(&definition.body))
}

fn parameters(params: &[OpDecl]) -> String {
    if params.is_empty() {
        String::new()
    } else {
        format!("({})", declarations(params))
    }
}

fn declarations(declared: &[OpDecl]) -> String {
    declared
        .iter()
        .map(declaration)
        .collect::<Vec<_>>()
        .join(", ")
}

fn declaration(declared: &OpDecl) -> String {
    let name = &declared.name.name;
    match declared.arity {
        0 => name.to_string(),
        1 if find(name, Fixity::Prefix).is_some() => format!("{name} _"),
        1 if find(name, Fixity::Postfix).is_some() => format!("_ {name}"),
        2 if find(name, Fixity::Infix).is_some() => format!("_ {name} _"),
        arity => format!("{name}({})", vec!["_"; arity].join(", ")),
    }
}

fn instance(definition: &InstanceDef) -> String {
    let mut text = String::new();
    if let Some((name, params)) = &definition.name {
        text += &format!("{}{} == ", name.name, parameters(params));
    }
    text += &format!("INSTANCE {}", definition.module.name);

    for (index, (name, value)) in definition.with.iter().enumerate() {
        text += if index == 0 { " WITH " } else { ", " };
        text += &format!("{} <- {}", name.name, expression(value));
    }
    text
}
