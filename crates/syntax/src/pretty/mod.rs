//! Prints expressions as TLA+ text on one line, with as few parentheses as possible.
//!
//! Parsing the text returns the same tree, with one exception: a junction list becomes a chain of operators.

use crate::ast::{
    Bound, Expr, ExprKind, Ident, InstanceDef, OpDecl, OpDef, OpName, Pattern, Quantifier, Step,
    Unit, Update,
};
use crate::operators::{Fixity, NEGATION, Operator, find};

#[cfg(test)]
mod tests;

/// Prints an expression on one line.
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
        | ExprKind::Label { .. } => construct(kind),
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
        _ => String::new(),
    }
}

/// Prints an expression in a place where `x \in S` would be read as a bound. In `{... : x \in S}` this is always so,
/// in `[...]_v` only for other parsers.
fn no_bound(expr: &Expr) -> String {
    let text = print(expr);
    let like_bound = text.left.iter().any(|operator| operator.name == r"\in");
    text.wrapped(like_bound).string
}

fn construct(kind: &ExprKind) -> Text {
    match kind {
        ExprKind::Lambda { params, body } => {
            after(format!("LAMBDA {} : ", show_names(params)), body)
        }
        ExprKind::Quantifier {
            quantifier,
            bounds,
            body,
        } => after(
            format!("{} {} : ", symbol(*quantifier), show_bounds(bounds)),
            body,
        ),
        ExprKind::Choose { bound, body } => after(format!("CHOOSE {} : ", show_bound(bound)), body),
        ExprKind::If {
            condition,
            then,
            otherwise,
        } => after(
            format!(
                "IF {} THEN {} ELSE ",
                expression(condition),
                expression(then)
            ),
            otherwise,
        ),
        ExprKind::Case { arms, other } => Text {
            open_case: true,
            ..Text::open(case(arms, other.as_ref()))
        },
        ExprKind::Let { definitions, body } => {
            let definitions: Vec<_> = definitions.iter().map(unit).collect();
            after(format!("LET {} IN ", definitions.join(" ")), body)
        }
        ExprKind::Label { name, params, body } => {
            let params = if params.is_empty() {
                String::new()
            } else {
                format!("({})", show_names(params))
            };
            Text {
                loose: true,
                ..after(format!("{}{params} :: ", name.name), body)
            }
        }
        _ => Text::default(),
    }
}

/// Prints an expression that ends with its body.
fn after(mut head: String, body: &Expr) -> Text {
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
        let more = index + 1 < arms.len() || other.is_some();
        let value = print(value);
        let swallows = more && value.open_case;
        shown.push(format!(
            "{} -> {}",
            expression(guard),
            value.wrapped(swallows).string
        ));
    }
    shown.extend(other.map(|value| format!("OTHER -> {}", expression(value))));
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
    let path = update.path.iter().map(|step| match step {
        Step::Index(indices) => format!("[{}]", list(indices)),
        Step::Field(name) => format!(".{}", name.name),
    });
    format!(
        "!{} = {}",
        path.collect::<String>(),
        expression(&update.value)
    )
}

fn show_subscript(subscript: &Expr) -> String {
    print(subscript)
        .wrapped(!is_plain_subscript(subscript))
        .string
}

/// Prints the subscript of an action. A subscript with arguments gets parentheses, because other parsers lose the
/// arguments.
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
    let mut string = String::new();
    for (name, args) in op
        .path
        .iter()
        .map(|(name, args)| (name, args.as_slice()))
        .chain([(&op.name, args)])
    {
        let part = applied(name, args);
        // `!!` would be another token.
        string.push_str(if string.is_empty() {
            ""
        } else if part.starts_with('!') {
            "! "
        } else {
            "!"
        });
        string.push_str(&part);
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
    let name = if &*name.name == "()" { "" } else { &name.name };
    if args.is_empty() {
        name.to_owned()
    } else {
        format!("{name}{}", arguments(args))
    }
}

/// Prints arguments in parentheses. Blanks separate operator symbols from them, because `(+)` and `(*` are other
/// tokens.
fn arguments(args: &[Expr]) -> String {
    let args: Vec<Text> = args.iter().map(print).collect();
    let blank = |arg: Option<&Text>| {
        if arg.is_some_and(|arg| arg.symbol) {
            " "
        } else {
            ""
        }
    };
    let (first, last) = (blank(args.first()), blank(args.last()));
    let list: Vec<String> = args.into_iter().map(|arg| arg.string).collect();
    format!("({first}{}{last})", list.join(", "))
}

fn prefix(operator: &'static Operator, operand: Text) -> Text {
    let clash = operand.left.iter().any(|inner| !operator.yields_to(inner));
    let needed = clash || operand.loose;
    let operand = operand.wrapped(needed);
    let shown = if operator == NEGATION {
        "-"
    } else {
        operator.name
    };
    let blank = operator.is_word() || (operator == NEGATION && operand.string.starts_with('-'));
    let string = format!("{shown}{}{}", if blank { " " } else { "" }, operand.string);
    let right = std::iter::once(operator).chain(operand.right).collect();
    Text {
        string,
        left: Vec::new(),
        right,
        first: Some(operator),
        symbol: false,
        ..operand
    }
}

fn postfix(operator: &'static Operator, operand: Text) -> Text {
    let mut text = operand.suffixed(operator.name);
    text.left.push(operator);
    text
}

fn infix(operator: &'static Operator, left: Text, right: Text) -> Text {
    let left = as_left(operator, left);
    let right = as_right(operator, right);
    joined(operator, left, right)
}

/// Adds parentheses to the left operand of an operator, if necessary.
fn as_left(operator: &'static Operator, operand: Text) -> Text {
    let clash = operand
        .right
        .iter()
        .any(|inner| !inner.takes_before(operator));
    let needed = operand.open || operand.loose || clash;
    operand.wrapped(needed)
}

/// Adds parentheses to the right operand of an operator, if necessary.
fn as_right(operator: &'static Operator, operand: Text) -> Text {
    let clash = operand.left.iter().any(|inner| !operator.yields_to(inner));
    let sign = operand.first == Some(NEGATION) && operator.low > NEGATION.high;
    let needed = operand.loose || clash || sign;
    operand.wrapped(needed)
}

fn joined(operator: &'static Operator, mut left: Text, right: Text) -> Text {
    let tight = operator.name == ".." && !right.string.starts_with('.');
    let blank = if tight { "" } else { " " };
    for part in [blank, operator.name, blank, &right.string] {
        left.string.push_str(part);
    }
    left.left.push(operator);
    left.right = std::iter::once(operator).chain(right.right).collect();
    Text {
        open: right.open,
        open_case: right.open_case,
        loose: false,
        symbol: false,
        ..left
    }
}

/// Prints a flat chain. Operands that are chains of the same operator keep their parentheses.
fn chain(name: &str, parts: &[Expr]) -> Text {
    let Some(operator) = find(name, Fixity::Infix) else {
        return Text::default();
    };
    let Some((last, before)) = parts.split_last() else {
        return Text::default();
    };
    let last = print(last);
    let mut whole: Option<Text> = None;
    for part in before {
        let part = print(part);
        whole = Some(match whole {
            None => {
                let nested = part.right.contains(&operator);
                as_left(operator, part.wrapped(nested))
            }
            Some(whole) => joined(operator, whole, as_left(operator, as_right(operator, part))),
        });
    }
    match whole {
        None => last,
        Some(whole) => joined(operator, whole, as_right(operator, last)),
    }
}

/// Returns true if a subscript needs no parentheses.
fn is_plain_subscript(expr: &Expr) -> bool {
    match &*expr.kind {
        ExprKind::Apply { op, args } => {
            let symbol = op.path.is_empty() && is_symbol(&op.name.name);
            let word = find(&op.name.name, Fixity::Prefix).is_some() && !args.is_empty();
            !symbol && !word
        }
        ExprKind::SetEnum(_)
        | ExprKind::SetFilter { .. }
        | ExprKind::SetMap { .. }
        | ExprKind::Tuple(_) => true,
        ExprKind::Function { .. }
        | ExprKind::FunctionSet { .. }
        | ExprKind::Record(_)
        | ExprKind::RecordSet(_) => true,
        ExprKind::Except { .. } | ExprKind::Square { .. } | ExprKind::Angle { .. } => true,
        _ => false,
    }
}

/// A printed expression, and the operators that decide whether it needs parentheses.
#[derive(Clone, Debug, Default)]
struct Text {
    /// The printed text.
    pub string: String,
    /// The infix and postfix operators that compete with an operator on the left.
    pub left: Vec<&'static Operator>,
    /// The infix and prefix operators that compete with an operator on the right.
    pub right: Vec<&'static Operator>,
    /// The prefix operator at its start.
    pub first: Option<&'static Operator>,
    /// Whether an operator on its right would become a part of it, as in `IF a THEN b ELSE c + 1`.
    pub open: bool,
    /// Whether a `[]` on its right would become a part of it, as with `CASE`.
    pub open_case: bool,
    /// Whether it needs parentheses next to any operator, as labels do.
    pub loose: bool,
    /// Whether it is the name of an operator without operands.
    pub symbol: bool,
}

impl Text {
    /// Creates a text that never needs parentheses.
    pub fn closed(string: impl Into<String>) -> Text {
        Text {
            string: string.into(),
            ..Text::default()
        }
    }

    /// Creates a text that extends as far to the right as possible.
    pub fn open(string: String) -> Text {
        Text {
            string,
            open: true,
            ..Text::default()
        }
    }

    /// Adds parentheses if `needed` is true.
    pub fn wrapped(self, needed: bool) -> Text {
        if needed {
            Text::closed(format!("({})", self.string))
        } else {
            self
        }
    }

    /// Adds a suffix that binds more tightly than any operator.
    pub fn suffixed(self, suffix: &str) -> Text {
        let needed = self.open || self.loose || !self.right.is_empty() || self.first.is_some();
        let mut text = self.wrapped(needed);
        text.string.push_str(suffix);
        text
    }
}

/// Prints a definition or declaration of a `LET`. Other units are left out.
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
        _ => String::new(),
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
    let head = match &definition.name {
        Some((name, params)) => format!("{}{} == ", name.name, parameters(params)),
        None => String::new(),
    };
    let with: Vec<_> = definition
        .with
        .iter()
        .map(|(name, expr)| format!("{} <- {}", name.name, expression(expr)))
        .collect();
    let with = if with.is_empty() {
        String::new()
    } else {
        format!(" WITH {}", with.join(", "))
    };
    format!("{head}INSTANCE {}{with}", definition.module.name)
}
