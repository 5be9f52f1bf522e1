//! Handles constant values in a configuration, and renders the fuzzing configuration.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_tla::ast::{Expr, ExprKind, Ident};
use modelfuzz_tla::cfg::{Assignment, Config, Constant, ConstantKind};
use modelfuzz_tla::pretty;
use modelfuzz_tla::source::Span;

/// Returns the text of a configuration, with a comment after each constant in `guessed`.
///
/// The text omits the statements that only a model checker uses; see [`omission_note`].
pub fn config_text(config: &Config, guessed: &[String]) -> String {
    let mut text = String::new();
    if !config.assignments.is_empty() || !config.substitutions.is_empty() {
        text += "CONSTANTS\n";
    }

    for assignment in &config.assignments {
        let name = &*assignment.name.name;
        let mut args = String::new();
        if !assignment.args.is_empty() {
            args = format!("({})", list(&assignment.args));
        }

        let module = within(assignment.module.as_ref());
        text += &format!("  {name}{args} = {module}{}", value_text(&assignment.value));
        if guessed.iter().any(|guessed| guessed == name) {
            text += r"  \* TODO: check this value";
        }
        text += "\n";
    }

    for substitution in &config.substitutions {
        let module = within(substitution.module.as_ref());
        let replacement = &substitution.replacement.name;
        text += &format!("  {} <- {module}{replacement}\n", substitution.name.name);
    }

    let statements = [
        ("INIT", config.init.as_slice()),
        ("NEXT", config.next.as_slice()),
        ("SPECIFICATION", config.specification.as_slice()),
        ("VIEW", config.view.as_slice()),
        ("INVARIANT", config.invariants.as_slice()),
        ("PROPERTY", config.properties.as_slice()),
    ];
    for (keyword, names) in statements {
        for name in names {
            text += &format!("{keyword} {}\n", name.name);
        }
    }
    text
}

/// Names the statements that [`config_text`] omits, if there are any.
pub fn omission_note(config: &Config) -> Option<String> {
    let statements = [
        ("CONSTRAINT", config.constraints.as_slice()),
        ("ACTION_CONSTRAINT", config.action_constraints.as_slice()),
        ("SYMMETRY", config.symmetry.as_slice()),
        ("ALIAS", config.alias.as_slice()),
        ("POSTCONDITION", config.postconditions.as_slice()),
        ("_POSSIBLE", config.possible.as_slice()),
    ];

    let mut omitted = Vec::new();
    for (keyword, names) in statements {
        omitted.extend(names.iter().map(|name| format!("{keyword} {}", name.name)));
    }
    if matches!(config.check_deadlock, Some((true, _))) {
        omitted.push("CHECK_DEADLOCK TRUE".to_owned());
    }

    if omitted.is_empty() {
        return None;
    }
    Some(format!(
        "Fuzz.cfg omits these model checker statements: {}",
        omitted.join(", ")
    ))
}

/// Returns the `[Module] ` prefix of a value that applies only to one module.
fn within(module: Option<&Ident>) -> String {
    module.map_or(String::new(), |module| format!("[{}] ", module.name))
}

fn value_text(value: &Constant) -> String {
    match &value.kind {
        ConstantKind::Number(number) => number.to_string(),
        ConstantKind::String(text) => {
            pretty::expression(&Expr::from(ExprKind::String(text.clone())))
        }
        ConstantKind::Bool(true) => "TRUE".to_owned(),
        ConstantKind::Bool(false) => "FALSE".to_owned(),
        ConstantKind::ModelValue(name) => name.to_string(),
        ConstantKind::Set(elements) => format!("{{{}}}", list(elements)),
    }
}

fn list(values: &[Constant]) -> String {
    let texts: Vec<String> = values.iter().map(value_text).collect();
    texts.join(", ")
}

/// Creates the line `name = value`.
pub fn assignment(name: &str, value: Constant) -> Assignment {
    Assignment {
        name: Ident::new(name),
        args: Vec::new(),
        module: None,
        value,
    }
}

/// Creates a value with no source location.
pub fn constant(kind: ConstantKind) -> Constant {
    Constant {
        kind,
        span: Span::default(),
    }
}

pub fn model_value(name: &str) -> Constant {
    constant(ConstantKind::ModelValue(name.into()))
}

pub fn set_of(elements: impl IntoIterator<Item = Constant>) -> Constant {
    constant(ConstantKind::Set(elements.into_iter().collect()))
}

/// Returns the model values of assignments, including those in nested sets.
pub fn model_values<'a>(
    assignments: impl IntoIterator<Item = &'a Assignment>,
) -> BTreeSet<Rc<str>> {
    let mut names = BTreeSet::new();
    let values = assignments.into_iter().map(|assignment| &assignment.value);
    let mut open: Vec<&Constant> = values.collect();

    while let Some(value) = open.pop() {
        match &value.kind {
            ConstantKind::ModelValue(name) => {
                names.insert(name.clone());
            }
            ConstantKind::Set(elements) => open.extend(elements),
            _ => {}
        }
    }
    names
}

/// Renames the model values within a value, given `(old, new)` name pairs.
pub fn rename(value: &mut Constant, names: &[(Rc<str>, Rc<str>)]) {
    match &mut value.kind {
        ConstantKind::ModelValue(name) => {
            if let Some((_, new)) = names.iter().find(|(old, _)| old == name) {
                *name = new.clone();
            }
        }
        ConstantKind::Set(elements) => {
            for element in elements {
                rename(element, names);
            }
        }
        _ => {}
    }
}
