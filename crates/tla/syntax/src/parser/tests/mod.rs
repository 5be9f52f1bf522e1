//! Parser tests, and helpers that print syntax trees.

mod expressions;
mod junction_lists;
mod modules;
mod precedence;
mod random_input;

use std::fmt::Write;
use std::path::Path;

use super::{parse_expression, parse_module};
use crate::ast::{Bound, ExceptStep, Expr, ExprKind, Ident, Module, OpDecl, OpName, Pattern, Unit};
use crate::source::{FileId, SourceMap};

/// Parses an expression and prints its tree.
fn parsed(text: &str) -> String {
    match parse_expression(FileId(0), text) {
        Ok(expr) => shape(&expr),
        Err(error) => panic!("{text}: {}", error.message),
    }
}

/// Checks the printed trees of several expressions.
#[track_caller]
fn check(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(parsed(text), *expected, "{text}");
    }
}

/// Returns the error message for an invalid expression.
#[track_caller]
fn error(text: &str) -> String {
    match parse_expression(FileId(0), text) {
        Ok(expr) => panic!("{text} parses: {}", shape(&expr)),
        Err(error) => error.message,
    }
}

/// Returns the text of a module with these units.
fn module(units: &str) -> String {
    format!("---- MODULE M ----\n{units}\n====\n")
}

/// Parses the units of a module and prints their trees.
#[track_caller]
fn units(text: &str) -> String {
    match parse_module(FileId(0), &module(text)) {
        Ok(module) => {
            let whole = module_shape(&module);
            whole
                .strip_prefix("(MODULE M [] ")
                .and_then(|rest| rest.strip_suffix(')'))
                .unwrap()
                .to_owned()
        }
        Err(error) => panic!("{text}: {}", error.message),
    }
}

/// Returns the printed error for an invalid module.
#[track_caller]
fn rendered(text: &str) -> String {
    let mut sources = SourceMap::default();
    let file = sources.add(Path::new("M.tla"), text.to_owned());
    match parse_module(file, text) {
        Ok(module) => panic!("parses: {}", module_shape(&module)),
        Err(error) => error.render(&sources),
    }
}

/// Prints the tree of an expression, without locations. A junction list is printed like a chain of
/// operators.
pub(crate) fn shape(expr: &Expr) -> String {
    match &*expr.kind {
        ExprKind::Number(number) => number.to_string(),
        ExprKind::Decimal(text) => text.to_string(),
        ExprKind::String(text) => format!("{text:?}"),
        ExprKind::Bool(value) => value.to_string(),
        ExprKind::Boolean => "BOOLEAN".to_owned(),
        ExprKind::StringSet => "STRING".to_owned(),
        ExprKind::At => "@".to_owned(),
        ExprKind::Apply { op, args } if args.is_empty() && op.path.is_empty() => {
            op.name.name.to_string()
        }
        ExprKind::Apply { op, args } => format!("({})", join([qualified(op)], args)),
        ExprKind::And(parts) | ExprKind::Or(parts) if parts.len() == 1 => shape(&parts[0]),
        ExprKind::And(parts) => format!("({})", join(["/\\".to_owned()], parts)),
        ExprKind::Or(parts) => format!("({})", join(["\\/".to_owned()], parts)),
        ExprKind::Product(parts) => format!("({})", join(["\\X".to_owned()], parts)),
        ExprKind::Lambda { params, body } => {
            format!("(LAMBDA {} {})", join_names(params, ","), shape(body))
        }
        ExprKind::Quantifier {
            quantifier,
            bounds,
            body,
        } => {
            format!("({quantifier:?} {} {})", bounds_shape(bounds), shape(body))
        }
        ExprKind::Choose { bound, body } => {
            format!("(CHOOSE {} {})", bound_shape(bound), shape(body))
        }
        ExprKind::FunctionApply { function, args } => {
            format!("([] {})", join([shape(function)], args))
        }
        ExprKind::Field { record, field } => format!("(. {} {})", shape(record), field.name),
        ExprKind::If {
            condition,
            then,
            otherwise,
        } => {
            format!(
                "(IF {} {} {})",
                shape(condition),
                shape(then),
                shape(otherwise)
            )
        }
        ExprKind::Case { arms, other } => case(arms, other.as_ref()),
        ExprKind::Let { definitions, body } => {
            format!("(LET {} {})", units_shape(definitions), shape(body))
        }
        ExprKind::Fairness {
            strong,
            subscript,
            action,
        } => {
            format!(
                "({} {} {})",
                if *strong { "SF" } else { "WF" },
                shape(subscript),
                shape(action)
            )
        }
        ExprKind::Label { name, body, .. } => format!("({} :: {})", name.name, shape(body)),
        other => bracketed(other),
    }
}

fn bracketed(kind: &ExprKind) -> String {
    match kind {
        ExprKind::SetEnum(elements) => format!("{{{}}}", join([], elements)),
        ExprKind::SetFilter { bound, predicate } => {
            format!("{{{} : {}}}", bound_shape(bound), shape(predicate))
        }
        ExprKind::SetMap { value, bounds } => {
            format!("{{map {} : {}}}", shape(value), bounds_shape(bounds))
        }
        ExprKind::Function { bounds, body } => {
            format!("[{} |-> {}]", bounds_shape(bounds), shape(body))
        }
        ExprKind::FunctionSet { domain, range } => {
            format!("[{} -> {}]", shape(domain), shape(range))
        }
        ExprKind::Record(fields) => format!("[{}]", fields_shape(fields, "|->")),
        ExprKind::RecordSet(fields) => format!("[{}]", fields_shape(fields, ":")),
        ExprKind::Tuple(elements) => format!("<<{}>>", join([], elements)),
        ExprKind::Square { action, subscript } => {
            format!("[{}]_{}", shape(action), shape(subscript))
        }
        ExprKind::Angle { action, subscript } => {
            format!("<<{}>>_{}", shape(action), shape(subscript))
        }
        ExprKind::Except { base, updates } => {
            let mut text = format!("[{} EXCEPT", shape(base));
            for update in updates {
                let path: String = update.path.iter().map(step).collect();
                write!(text, " !{path}={}", shape(&update.value)).unwrap();
            }
            text + "]"
        }
        other => panic!("no shape for {other:?}"),
    }
}

fn step(step: &ExceptStep) -> String {
    match step {
        ExceptStep::Index(indices) => format!("[{}]", join([], indices)),
        ExceptStep::Field(name) => format!(".{}", name.name),
    }
}

fn case(arms: &[(Expr, Expr)], other: Option<&Expr>) -> String {
    let mut text = "(CASE".to_owned();
    for (guard, value) in arms {
        write!(text, " {}->{}", shape(guard), shape(value)).unwrap();
    }
    if let Some(value) = other {
        write!(text, " OTHER->{}", shape(value)).unwrap();
    }
    text + ")"
}

fn join<const N: usize>(first: [String; N], rest: &[Expr]) -> String {
    first
        .into_iter()
        .chain(rest.iter().map(shape))
        .collect::<Vec<_>>()
        .join(" ")
}

fn join_names(names: &[Ident], separator: &str) -> String {
    let names: Vec<&str> = names.iter().map(|name| &*name.name).collect();
    names.join(separator)
}

/// Prints the name of an assumption or a theorem, if it has one.
fn statement_name(name: &Option<Ident>) -> String {
    match name {
        Some(name) => format!("{} ", name.name),
        None => String::new(),
    }
}

fn qualified(op: &OpName) -> String {
    let path: String = op
        .path
        .iter()
        .map(|(name, args)| format!("{}({})!", name.name, join([], args)).replace("()!", "!"))
        .collect();
    path + &op.name.name
}

fn fields_shape(fields: &[(Ident, Expr)], between: &str) -> String {
    fields
        .iter()
        .map(|(name, value)| format!("{}{between}{}", name.name, shape(value)))
        .collect::<Vec<_>>()
        .join(" ")
}

fn bounds_shape(bounds: &[Bound]) -> String {
    bounds.iter().map(bound_shape).collect::<Vec<_>>().join(" ")
}

fn bound_shape(bound: &Bound) -> String {
    let (names, open, close) = match &bound.pattern {
        Pattern::Names(names) => (names, "", ""),
        Pattern::Tuple(names) => (names, "<<", ">>"),
    };

    let set = bound.set.as_ref().map_or("?".to_owned(), shape);
    format!("{open}{}{close}:{set}", join_names(names, ","))
}

fn units_shape(units: &[Unit]) -> String {
    units.iter().map(unit).collect::<Vec<_>>().join(" ")
}

fn declared(names: &[OpDecl]) -> String {
    let show = |name: &OpDecl| {
        if name.arity == 0 {
            name.name.name.to_string()
        } else {
            format!("{}/{}", name.name.name, name.arity)
        }
    };
    names.iter().map(show).collect::<Vec<_>>().join(" ")
}

fn unit(unit: &Unit) -> String {
    let local = |local: bool| if local { "LOCAL " } else { "" };
    match unit {
        Unit::Constants(names) => format!("(CONSTANTS {})", declared(names)),
        Unit::Variables(names) => format!("(VARIABLES {})", join_names(names, " ")),
        Unit::Recursive(names) => format!("(RECURSIVE {})", declared(names)),
        Unit::Operator(def) => {
            format!(
                "({}{}({}) == {})",
                local(def.local),
                def.name.name,
                declared(&def.params),
                shape(&def.body)
            )
        }
        Unit::Function(def) => {
            format!(
                "({}{}[{}] == {})",
                local(def.local),
                def.name.name,
                bounds_shape(&def.bounds),
                shape(&def.body)
            )
        }
        Unit::Instance(def) => {
            let name = def.name.as_ref().map_or(String::new(), |(name, params)| {
                format!("{}({}) == ", name.name, declared(params))
            });
            let with: String = def
                .with
                .iter()
                .map(|(name, expr)| format!(" {}<-{}", name.name, shape(expr)))
                .collect();
            format!(
                "({}{name}INSTANCE {}{with})",
                local(def.local),
                def.module.name
            )
        }
        Unit::Assume { name, expr } => {
            format!("(ASSUME {}{})", statement_name(name), shape(expr))
        }
        Unit::Theorem { name, expr } => {
            let statement = expr.as_ref().map_or("?".to_owned(), shape);
            format!("(THEOREM {}{statement})", statement_name(name))
        }
        Unit::Module(module) => module_shape(module),
    }
}

/// Prints the tree of a module, without locations.
pub(crate) fn module_shape(module: &Module) -> String {
    format!(
        "(MODULE {} [{}] {})",
        module.name.name,
        join_names(&module.extends, " "),
        units_shape(&module.units)
    )
}
