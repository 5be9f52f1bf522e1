//! Tests with random, deeply nested and very long inputs.

use proptest::prelude::*;

use super::{error, module, rendered, shape};
use crate::cfg::parse_config;
use crate::parser::{DEPTH_LIMIT, MAX_NESTING, parse_expression, parse_module};
use crate::pretty;
use crate::source::{FileId, SourceMap};

/// TLA+ tokens for generating random input.
const TOKENS: &str = r#"
    x y f 1 2.5 "s" TRUE @ ( ) [ ] { } << >> ]_ >>_ , : :: . _ == ! -> <- |-> /\ \/ => = \in \cup
    \X + - * ^ .. ' ^+ ~ [] <> ENABLED UNCHANGED SUBSET DOMAIN \A \E \EE CHOOSE IF THEN ELSE CASE
    OTHER LET IN LAMBDA EXCEPT WF_ SF_ INSTANCE WITH LOCAL RECURSIVE VARIABLE CONSTANT ASSUME
    THEOREM PROVE NEW PROOF BY DEF QED <1>1 <2> OBVIOUS USE ---- ==== EXTENDS (* *) \* ∀ ∈ \ " é
"#;

/// Tokens that contain spaces or line breaks.
const SPACED_TOKENS: &[&str] = &[
    "---- MODULE M ----",
    "\n",
    "\n  ",
    "\n/\\ ",
    "\n  \\/ ",
    "\t",
];

/// Whole expressions, so that many random inputs are valid.
const OPERANDS: &[&str] = &[
    "x",
    "f[x]",
    "r.a",
    "(a + b)",
    "{1}",
    "Op(a, b)",
    "I!x",
    "3",
    "x'",
    "<<a>>",
    "[f EXCEPT ![1] = 2]",
    "@",
];

/// Operators and keywords that are placed between expressions.
const BETWEEN: &str = r"+ - * = \in \cup /\ \/ => <=> .. \X ^ @@ :> \o ~> % \cdot";

/// Fragments with spaces that are placed between expressions.
const SPACED_BETWEEN: &[&str] = &[
    "/\\ ~",
    "= -",
    "/\\ \\E x \\in S :",
    "=> IF p THEN q ELSE",
    "\n/\\",
    "\n  \\/",
    "+ LET a == 1 IN",
    "\\/ CASE p ->",
    "/\\ []",
    "= SUBSET",
];

/// Selects a word from a string, or one of the additional fragments.
fn select(
    words: &'static str,
    others: &'static [&'static str],
) -> impl Strategy<Value = &'static str> {
    let mut choices: Vec<_> = words.split_whitespace().collect();
    choices.extend(others);
    prop::sample::select(choices)
}

fn joined(length: usize) -> impl Strategy<Value = String> {
    prop::collection::vec(select(TOKENS, SPACED_TOKENS), 0..length)
        .prop_map(|pieces| pieces.join(" "))
}

/// Generates `operand between operand between ...`.
fn expression() -> impl Strategy<Value = String> {
    let operand = prop::sample::select(OPERANDS);
    let pair = (select(BETWEEN, SPACED_BETWEEN), operand.clone());
    let pairs = prop::collection::vec(pair, 0..7);

    (operand, pairs).prop_map(|(first, pairs)| {
        let mut text = first.to_owned();
        for (between, operand) in pairs {
            text += &format!(" {between} {operand}");
        }
        text
    })
}

fn check_expression(text: &str) {
    if let Ok(expr) = parse_expression(FileId(0), text) {
        let printed = pretty::expression(&expr);
        let again = parse_expression(FileId(0), &printed)
            .map(|expr| shape(&expr))
            .map_err(|error| error.message);
        assert_eq!(again, Ok(shape(&expr)), "{text} is printed as {printed}");
    }
}

fn check_module(text: &str) {
    let mut sources = SourceMap::default();
    let file = sources.add("M.tla".as_ref(), text.to_owned());

    if let Err(error) = parse_module(file, text) {
        let span = error.span.expect("a syntax error has a location");
        assert!(
            span.start <= span.end && span.end as usize <= text.len(),
            "{span:?}"
        );
        assert!(
            text.is_char_boundary(span.start as usize) && text.is_char_boundary(span.end as usize)
        );
        assert!(error.render(&sources).lines().count() >= 4);
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2000,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn printed_expressions_parse_to_the_same_tree(text in expression()) {
        check_expression(&text);
    }

    #[test]
    fn random_tokens_as_an_expression_do_not_panic(text in joined(12)) {
        check_expression(&text);
    }

    #[test]
    fn random_tokens_as_a_module_do_not_panic(text in joined(40)) {
        check_module(&text);
        check_module(&format!("---- MODULE M ----\n{text}"));
        check_module(&format!("---- MODULE M ----\nTHEOREM x\n<1>1. {text}\n===="));
    }

    #[test]
    fn random_text_does_not_panic(
        text in "\\PC{0,60}",
        bytes in prop::collection::vec(any::<char>(), 0..40),
    ) {
        check_module(&text);

        let bytes: String = bytes.into_iter().collect();
        check_module(&format!("---- MODULE M ----\n{bytes}"));
        let _ = parse_config(FileId(0), &bytes);
    }

    #[test]
    fn random_tokens_as_a_configuration_do_not_panic(text in joined(20)) {
        let _ = parse_config(FileId(0), &format!("CONSTANTS {text}"));
    }
}

/// The smallest stack that threads usually have, in bytes.
const STACK: usize = 2 * 1024 * 1024;

/// Runs a test on a thread with this stack.
fn with_small_stack(test: impl FnOnce() + Send + 'static) {
    std::thread::Builder::new()
        .stack_size(STACK)
        .spawn(test)
        .unwrap()
        .join()
        .unwrap();
}

/// Fragments that nest an expression one level deeper.
const NESTINGS: &[(&str, &str)] = &[
    ("(", ")"),
    ("{", "}"),
    ("<<", ">>"),
    ("[a |-> ", "]"),
    ("[x \\in S |-> ", "]"),
    ("[f EXCEPT ![1] = ", "]"),
    ("f[", "]"),
    ("f(", ")"),
    ("f(LAMBDA x : ", ")"),
    ("{x \\in ", " : p}"),
    ("\\A x \\in S : ", ""),
    ("IF p THEN q ELSE ", ""),
    ("CASE p -> ", ""),
    ("LET a == ", " IN a"),
    ("LET a == 1 IN ", ""),
    ("~", ""),
    ("- ", ""),
    ("[A]_(", ")"),
    ("WF_(", ")(A)"),
    ("l :: ", ""),
    ("1 + (", ")"),
    ("", " + 1"),
    ("", "'"),
    ("", ".a"),
    ("", "[1]"),
    ("I!(", ")!1"),
];

fn nested((before, after): (&str, &str), times: usize) -> String {
    format!("{}x{}", before.repeat(times), after.repeat(times))
}

#[test]
fn the_maximum_nesting_fits_into_a_small_stack() {
    with_small_stack(|| {
        for nesting in NESTINGS {
            // A LAMBDA adds two levels: the argument and the body.
            let text = nested(*nesting, MAX_NESTING as usize / 2 - 2);
            let expr = parse_expression(FileId(0), &text)
                .unwrap_or_else(|error| panic!("{nesting:?}: {}", error.message));

            let again = parse_expression(FileId(0), &pretty::expression(&expr)).unwrap();
            assert_eq!(shape(&again), shape(&expr), "{nesting:?}");
        }
    });
}

#[test]
fn excessive_nesting_is_an_error() {
    with_small_stack(|| {
        for nesting in NESTINGS {
            for times in [DEPTH_LIMIT as usize + 1, 10_000] {
                let message = error(&nested(*nesting, times));
                assert!(
                    message.contains("nested too deeply") || message.contains("too long"),
                    "{nesting:?}: {message}"
                );
            }
        }
    });
}

#[test]
fn the_length_of_chains_is_limited() {
    with_small_stack(|| {
        for nesting in [("", " + 1"), ("", "'"), ("", ".a"), ("", "[1]"), ("~", "")] {
            let text = nested(nesting, DEPTH_LIMIT as usize - 1);
            let expr = parse_expression(FileId(0), &text).unwrap();
            assert_eq!(pretty::expression(&expr), text);
        }

        assert!(parse_expression(FileId(0), &format!("a{}", r" /\ b".repeat(100_000))).is_ok());
    });
}

#[test]
fn lists_modules_and_proofs_nest_within_the_same_limit() {
    with_small_stack(|| {
        let lists: String = (0..2000)
            .map(|depth| format!("{}/\\ a =>\n", " ".repeat(depth)))
            .collect();
        assert!(error(&(lists + &" ".repeat(3000) + "b")).contains("nested too deeply"));

        let modules = "---- MODULE M ----\n".repeat(10_000);
        assert!(rendered(&modules).contains("nested too deeply"));

        let assume = module(&format!("THEOREM {}", "ASSUME ".repeat(10_000)));
        assert!(rendered(&assume).contains("nested too deeply"));

        // Proof nesting uses no stack, so the parser reaches the missing QED.
        let proof: String = (1..20_000)
            .map(|level| format!("<{level}>1. a\n"))
            .collect();
        assert!(
            rendered(&module(&format!("THEOREM a\n{proof}"))).contains("a proof step or `QED`")
        );
    });
}

#[test]
#[ignore = "slow"]
fn long_flat_inputs_take_linear_time() {
    // A parser with quadratic running time would need minutes for these inputs.
    let conjuncts = "A == a ".to_owned() + &r"/\ b ".repeat(300_000);
    let bullets = "A ==\n".to_owned() + &" /\\ b\n".repeat(200_000);
    let elements = format!("A == {{{}0}}", "x, ".repeat(300_000));
    let names = format!("A == {{{}x \\in S}}", "{x \\in S}, ".repeat(100_000));
    let definitions: String = (0..100_000)
        .map(|index| format!("F{index}(a, b) == g(a, b)\n"))
        .collect();
    let comment = format!("(* {} *) A == 1", "(* x *) ".repeat(200_000));

    for text in [conjuncts, bullets, elements, names, definitions, comment] {
        assert!(parse_module(FileId(0), &module(&text)).is_ok());
    }

    let open = "(* ".repeat(500_000);
    assert!(parse_module(FileId(0), &module(&open)).is_err());
    let unclosed = "f(".repeat(200) + &"a, ".repeat(200_000);
    assert!(parse_module(FileId(0), &module(&unclosed)).is_err());
}
