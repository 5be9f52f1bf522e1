//! Tests that load whole specs and evaluate them.

#![allow(clippy::unwrap_used, reason = "a failed test panics")]

mod actions;
mod apalache;
mod configuration;
mod depth;
mod errors;
mod evaluators;
mod exploring;
mod functions;
mod infinite_sets;
mod instances;
mod libraries;
mod mutations;
mod operators;
mod replacements;
mod traces;
mod verdicts;
mod workers;

use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, Evaluator, State};

/// Returns the files of a spec whose root module `M` has this body.
fn files(body: &str, config: &str, others: &[(&str, &str)]) -> Memory {
    let root = format!("---- MODULE M ----\n{body}\n====\n");
    let mut files = vec![
        ("M.tla".to_owned(), root),
        ("M.cfg".to_owned(), config.to_owned()),
    ];
    files.extend(
        others
            .iter()
            .map(|(name, text)| ((*name).to_owned(), (*text).to_owned())),
    );
    Memory::new(files)
}

fn try_spec(body: &str, config: &str) -> Result<Spec, LoadError> {
    Spec::load(&files(body, config, &[]), "M.tla", "M.cfg")
}

fn spec(body: &str, config: &str) -> Spec {
    try_spec(body, config).unwrap_or_else(|error| panic!("{}", error.render()))
}

fn spec_of(body: &str, config: &str, others: &[(&str, &str)]) -> Spec {
    Spec::load(&files(body, config, others), "M.tla", "M.cfg")
        .unwrap_or_else(|error| panic!("{}", error.render()))
}

/// Returns the error messages of a spec that cannot be loaded.
fn load_errors(body: &str, config: &str) -> String {
    match try_spec(body, config) {
        Ok(_) => panic!("the spec loads"),
        Err(error) => error
            .diagnostics
            .iter()
            .map(|error| format!("{}\n{}\n", error.message, error.notes.join("\n")))
            .collect(),
    }
}

/// The beginning of a module with two variables and their initial values.
const TWO_VARIABLES: &str =
    "EXTENDS Naturals, Sequences, TLC\nVARIABLES x, y\nInit == x = 0 /\\ y = 0\n";

const STANDARD: &str = "EXTENDS Integers, Sequences, FiniteSets, TLC, Bags\n";

/// Evaluates an expression after some definitions.
fn value_with(definitions: &str, expr: &str) -> Result<Value, EvalError> {
    let body = format!("{STANDARD}{definitions}\nResult == {expr}");
    let mut spec = spec(&body, "");
    let id = spec
        .expression("Result")
        .unwrap_or_else(|error| panic!("{}", error.render(spec.sources())));
    Evaluator::new(&spec).eval(&spec, id, &State::new(Vec::new()))
}

/// Evaluates an expression and prints its value.
fn value(expr: &str) -> String {
    value_with("", expr).map_or_else(|error| panic!("{expr}: {error}"), |value| value.to_string())
}

/// Returns the error message of an expression that cannot be evaluated.
fn error(expr: &str) -> String {
    match value_with("", expr) {
        Ok(value) => panic!("{expr} is {value}"),
        Err(error) => error.message,
    }
}

/// Checks the values of expressions.
fn check(cases: &[(&str, &str)]) {
    for (expr, expected) in cases {
        assert_eq!(value(expr), *expected, "{expr}");
    }
}

/// Returns the actions and values of all successors, printed and sorted.
fn successors(spec: &Spec, state: &State) -> Vec<String> {
    let mut found = Vec::new();
    Evaluator::new(spec)
        .successors(spec, state, &mut |name, state| {
            found.push(format!("{name} {state:?}"))
        })
        .unwrap_or_else(|error| panic!("{}", error.to_diagnostic().render(spec.sources())));
    found.sort();
    found
}

fn initial(spec: &Spec) -> Vec<State> {
    Evaluator::new(spec)
        .initial_states(spec)
        .unwrap_or_else(|error| panic!("{}", error.to_diagnostic().render(spec.sources())))
}
