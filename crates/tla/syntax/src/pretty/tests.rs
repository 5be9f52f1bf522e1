//! Tests that expressions are printed with as few parentheses as possible, and parse to the same
//! tree.

use super::expression;
use crate::ast::Expr;
use crate::operators::{Fixity, OPERATORS, Operator};
use crate::parser::parse_expression;
use crate::parser::tests::shape;
use crate::source::FileId;

#[track_caller]
fn parse(text: &str) -> Expr {
    parse_expression(FileId(0), text).unwrap_or_else(|error| panic!("{text}: {}", error.message))
}

/// Prints an expression, and checks that the text parses to the same tree.
#[track_caller]
fn printed(text: &str) -> String {
    let expr = parse(text);
    let printed = expression(&expr);
    assert_eq!(
        shape(&parse(&printed)),
        shape(&expr),
        "{text} is printed as {printed}"
    );
    printed
}

/// Expressions that are printed exactly as they are written here.
const UNCHANGED: &[&str] = &[
    "a + b * c",
    "(a + b) * c",
    "a - (b - c)",
    "a - b - c",
    r"(a /\ b) /\ c",
    r"a /\ (b /\ c) /\ d",
    r"a /\ b /\ c => d \/ e",
    r"a /\ (b => c)",
    r"(\E x \in S : p) /\ q",
    r"p /\ \E x \in S : q",
    r"~(a /\ b)",
    "~a = b",
    "(~a) = b",
    r"x \in S \X T",
    r"(S \X T) \X U",
    "-(a + b) + c",
    "- -a",
    "a * (-b)",
    "1..n - 1",
    "(1..2)[3]",
    "f[x].g'",
    "(a + b)'",
    "(-a)'",
    "ENABLED (a')",
    "UNCHANGED <<x, y>>",
    "[]<>P",
    r"[f EXCEPT !.a[1, 2] = @ + 1, ![x] = y]",
    r"{x \in S : p}",
    r"{(x \in S) : y \in T}",
    r"{f(x) : x \in S, <<y, z>> \in T}",
    r"[x \in S, y, z \in T |-> e]",
    "[a |-> 1, b |-> 2]",
    "[a: S, b: T]",
    "[S -> T]",
    "[Next]_vars",
    "<<Next>>_<<x, y>>",
    "[A]_(f[x])",
    "[A]_I!v",
    "[A]_(f(x))",
    r"[(x \in S)]_v",
    "WF_vars(A)",
    "SF_(a + b)(A)",
    "WF_f(x)(A)",
    "IF a THEN b ELSE c",
    "(IF a THEN b ELSE c) + 1",
    "CASE a -> (CASE b -> c) [] d -> e [] OTHER -> f",
    "CASE a -> b [] c -> CASE d -> e",
    r"CHOOSE <<x, y>> \in S : p",
    "LET a == 1 f(x, g(_), _ + _) == x h[x \\in S] == x IN a",
    "LET RECURSIVE F(_) F(x) == F(x) IN F(1)",
    "LET I(p) == INSTANCE M WITH a <- p, f <- + IN I(1)!b",
    "LET a ++ b == a -. b == b c ^+ == c IN 1",
    "Op( +, x)",
    "Op( * )",
    "Op(x, - )",
    "Op(LAMBDA x, y : x, 1)",
    "I(a)!J!Op(b)",
    "A! !!(1, 2)",
    "Inv!1!(x)!:",
    "lab :: a + b",
    "1 + (lab :: a)",
    r#""a\"\\\n\t" = "b""#,
    r"\A x, y \in S, <<z>> \in T : \EE v : p",
    r"\A x : p",
    "{}",
    "<<>>",
    "TRUE",
    "1.5",
];

#[test]
fn necessary_parentheses_are_printed() {
    for text in UNCHANGED {
        assert_eq!(printed(text), *text);
    }
}

#[test]
fn unnecessary_parentheses_are_omitted() {
    for (text, expected) in [
        ("((a)) + (b * c)", "a + b * c"),
        ("(a - b) - c", "a - b - c"),
        ("/\\ a\n/\\ \\/ b\n   \\/ c", r"a /\ (b \/ c)"),
        ("/\\ a", "a"),
        (r"(a) \land ((b)) \leq c", r"a /\ b <= c"),
        (r"(x \in S) /\ (y # z)", r"x \in S /\ y /= z"),
        (r"p => (\A x \in S : q)", r"p => \A x \in S : q"),
        ("(f[x])[y]", "f[x][y]"),
        ("(x')", "x'"),
        ("+(a, b)", "a + b"),
        ("{(x \\in S)}", r"{x \in S}"),
        ("lab(x) :: a", "lab(x) :: a"),
    ] {
        assert_eq!(printed(text), expected, "{text}");
    }
}

/// Applies an operator to operands, as text.
fn with(operator: &'static Operator, left: &str, right: &str) -> String {
    let name = operator.symbol();
    match operator.fixity {
        Fixity::Prefix => format!("{name} {right}"),
        Fixity::Infix => format!("{left} {name} {right}"),
        Fixity::Postfix => format!("{left} {name}"),
    }
}

/// Checks that the printed text has parentheses if and only if they change the meaning.
fn assert_minimal(text: &str) {
    let needed = match parse_expression(FileId(0), &text.replace(['(', ')'], "")) {
        Ok(bare) => shape(&bare) != shape(&parse(text)),
        Err(_) => true,
    };

    let printed = printed(text);
    assert_eq!(
        printed.contains('('),
        needed,
        "{text} is printed as {printed}"
    );
}

#[test]
#[ignore = "daily"]
fn parentheses_between_two_operators_are_minimal() {
    for outer in &OPERATORS {
        for inner in &OPERATORS {
            let inside = format!("({})", with(inner, "a", "b"));
            assert_minimal(&with(outer, &inside, "c"));
            assert_minimal(&with(outer, "c", &inside));
            assert_minimal(&with(outer, &inside, &inside));
        }
    }
}

#[test]
fn three_operators_in_any_grouping_parse_to_the_same_tree() {
    let sample: Vec<&Operator> = OPERATORS.iter().step_by(8).collect();

    for first in &sample {
        for second in &sample {
            for third in &sample {
                let inner = format!("({})", with(third, "a", "b"));
                let left = format!("({})", with(second, &inner, "c"));
                let right = format!("({})", with(second, "c", &inner));

                printed(&with(first, &left, &inner));
                printed(&with(first, &inner, &right));
            }
        }
    }
}
