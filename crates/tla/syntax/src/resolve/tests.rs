//! Tests for name resolution and levels. `modelfuzz-tla` has more tests, which load whole specs.

use super::resolve;
use super::tree::{Entity, Resolved};
use crate::diagnostic::Diagnostic;
use crate::level::{Level, Levels};
use crate::parse_module;
use crate::source::FileId;
use crate::standard::Natives;

fn resolved(body: &str) -> Result<Resolved, Vec<Diagnostic>> {
    let text = format!("---- MODULE M ----\n{body}\n====");
    let module = parse_module(FileId(0), &text).unwrap();
    resolve(&[module], Natives::default())
}

#[track_caller]
fn first_error(body: &str) -> String {
    resolved(body).unwrap_err()[0].to_string()
}

#[track_caller]
fn level(body: &str, name: &str) -> Level {
    let tree = resolved(body).unwrap();
    let Some(Entity::Def(def, _)) = tree.entity(name) else {
        panic!("`{name}` is not a definition");
    };
    Levels::check(&tree).unwrap().of(*def)
}

#[test]
fn levels_pass_through_chains_of_recursive_operators() {
    let chain = "RECURSIVE A(_), B(_), C(_)  A(n) == B(n)  B(n) == C(n)  C(n) == x";
    assert_eq!(level(&format!("VARIABLE x {chain}"), "A"), Level::State);

    let in_let = format!("VARIABLE x  D == LET {chain} IN A(1)");
    assert_eq!(level(&in_let, "D"), Level::State);
}

#[test]
fn the_guarantee_operator_is_built_in() {
    assert_eq!(level("A == TRUE -+-> TRUE", "A"), Level::Temporal);
}

#[test]
fn a_recursive_declaration_needs_a_matching_definition() {
    assert_eq!(
        first_error("A == LET RECURSIVE F(_) IN F(1)"),
        "`F` is declared RECURSIVE but never defined"
    );
    assert_eq!(
        first_error("A == LET RECURSIVE F(_) F(a, b) == a IN 1"),
        "`F` is declared with 1 parameters but defined with 2"
    );
    assert_eq!(
        first_error(r"RECURSIVE F(_) F[x \in {}] == x"),
        "`F` is declared with 1 parameters but defined with 0"
    );
}

#[test]
fn an_implicit_substitution_must_fit_its_constant() {
    let inner = "---- MODULE Inner ----\nCONSTANT c\n====\n";

    assert_eq!(
        first_error(&format!("{inner} c(x) == x  INSTANCE Inner")),
        "module `Inner` declares `c` with 0 parameters, but here it has 1"
    );
    assert_eq!(
        first_error(&format!("{inner} c == INSTANCE TLC  INSTANCE Inner")),
        "INSTANCE Inner leaves its constant `c` without a value"
    );
}
