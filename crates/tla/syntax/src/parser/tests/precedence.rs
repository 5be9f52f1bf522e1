//! Tests for operator precedence and associativity.

use super::{check, error, parsed};
use crate::operators::{Fixity, OPERATORS, Operator};

#[test]
fn tighter_operators_take_their_operands_first() {
    check(&[
        ("a + b * c", "(+ a (* b c))"),
        ("a * b + c", "(+ (* a b) c)"),
        (r"a /\ b => c \/ d", r"(=> (/\ a b) (\/ c d))"),
        (r"x \in S \cup T", r"(\in x (\cup S T))"),
        ("1..n-1", "(.. 1 (- n 1))"),
        ("a = b + 1 <=> c", "(<=> (= a (+ b 1)) c)"),
        (r"f @@ x :> y", "(@@ f (:> x y))"),
        (r"s \o t = u", r"(= (\circ s t) u)"),
    ]);
}

#[test]
fn associative_operators_group_to_the_left() {
    check(&[
        ("a - b - c", "(- (- a b) c)"),
        ("a + b + c + d", "(+ (+ (+ a b) c) d)"),
        (r"a \cup b \cup c", r"(\cup (\cup a b) c)"),
        (r"a \o b \circ c", r"(\circ (\circ a b) c)"),
    ]);
}

#[test]
fn chains_of_conjunction_disjunction_and_product_are_flat() {
    check(&[
        (r"a /\ b /\ c", r"(/\ a b c)"),
        (r"a \land b ∧ c", r"(/\ a b c)"),
        (r"a \/ b \lor c", r"(\/ a b c)"),
        (r"S \X T \times U", r"(\X S T U)"),
    ]);
}

#[test]
fn parentheses_keep_chains_apart() {
    check(&[
        (r"(a /\ b) /\ c", r"(/\ (/\ a b) c)"),
        (r"a /\ (b /\ c)", r"(/\ a (/\ b c))"),
        (r"(S \X T) \X U", r"(\X (\X S T) U)"),
        (r"S \X (T \X U)", r"(\X S (\X T U))"),
    ]);
}

#[test]
fn prefix_operators_follow_their_range() {
    check(&[
        (r"~a /\ b", r"(/\ (~ a) b)"),
        ("~a = b", "(~ (= a b))"),
        (r"\lnot a \in S", r"(~ (\in a S))"),
        ("-a + b", "(+ (-. a) b)"),
        ("-a * b", "(-. (* a b))"),
        ("SUBSET S = T", "(= (SUBSET S) T)"),
        (r"DOMAIN f \ {x}", r"(\ (DOMAIN f) {x})"),
        ("[]<>P => Q", "(=> ([] (<> P)) Q)"),
        (r"UNCHANGED x /\ y", r"(/\ (UNCHANGED x) y)"),
        ("UNION {a, b}", "(UNION {a b})"),
    ]);
}

#[test]
fn a_prefix_operator_may_follow_any_operator() {
    check(&[
        ("a = ~b", "(= a (~ b))"),
        (r"a = ~b /\ c", r"(/\ (= a (~ b)) c)"),
        ("a + ~b = c", "(+ a (~ (= b c)))"),
        ("a - -b", "(- a (-. b))"),
        ("- - 5", "(-. (-. 5))"),
        ("1 .. -1", "(.. 1 (-. 1))"),
    ]);
}

#[test]
fn suffixes_bind_tightest() {
    check(&[
        ("x' + 1", "(+ (' x) 1)"),
        ("f[x]'", "(' ([] f x))"),
        ("x'[i]", "([] (' x) i)"),
        ("-f[x].g", "(-. (. ([] f x) g))"),
        ("UNCHANGED f[x]", "(UNCHANGED ([] f x))"),
        ("R^+ = R^*", "(= (^+ R) (^* R))"),
        ("f[a, b][c]", "([] ([] f a b) c)"),
        ("r.a.b", "(. (. r a) b)"),
    ]);
}

#[test]
fn operators_that_do_not_associate_need_parentheses() {
    for text in [
        "a = b = c",
        "a => b => c",
        "a <=> b <=> c",
        "a ~> b ~> c",
        "a / b / c",
        "2 ^ 3 ^ 4",
        "1..2..3",
        "a % b % c",
    ] {
        assert!(error(text).contains("is not associative"), "{text}");
    }
}

#[test]
fn operators_with_overlapping_precedence_conflict() {
    let cases = [
        r"x /\ y \/ z",
        r"x \/ y /\ z",
        "a < b = TRUE",
        r"a \cup b \cap c",
        r"a \ b \cup c",
        "a ~> b <=> c",
        "a + b % c",
        r"a \cdot b = c",
        "[]a \\cdot b",
        "ENABLED a'",
        "UNCHANGED x'",
        "[]P'",
        r"a \in S = TRUE",
    ];
    for text in cases {
        assert!(error(text).contains("overlapping precedences"), "{text}");
    }
}

#[test]
fn a_sign_conflicts_with_a_tighter_operator_on_its_left() {
    for text in ["a * -b", "2 ^ -1", "a / -b", r"s \o -t"] {
        assert!(error(text).contains("overlapping precedences"), "{text}");
    }
    check(&[("a * (-b)", "(* a (-. b))"), ("a % -b", "(% a (-. b))")]);
}

#[test]
fn open_expressions_extend_to_the_end() {
    check(&[
        (r"a /\ \E x \in S : b /\ c", r"(/\ a (Exists x:S (/\ b c)))"),
        ("IF a THEN b ELSE c + 1", "(IF a b (+ c 1))"),
        ("1 + IF a THEN b ELSE c = 2", "(+ 1 (IF a b (= c 2)))"),
        (r"CHOOSE x \in S : p => q", "(CHOOSE x:S (=> p q))"),
        ("LET a == 1 IN a + 1", "(LET (a() == 1) (+ a 1))"),
    ]);
}

/// Returns how `a left b right c` must be grouped according to the precedence ranges, or `None` if
/// it is ambiguous.
fn expected(left: &'static Operator, right: &'static Operator) -> Option<String> {
    let flat = left == right && matches!(left.name, r"/\" | r"\/" | r"\X");
    let (l, r) = (left.name, right.name);

    if flat {
        Some(format!("({l} a b c)"))
    } else if left.low > right.high || (left == right && left.left_associative) {
        Some(format!("({r} ({l} a b) c)"))
    } else if left.high < right.low {
        Some(format!("({l} a ({r} b c))"))
    } else {
        None
    }
}

/// Returns every spelling of the operators with this fixity.
fn spellings(fixity: Fixity) -> Vec<(&'static Operator, &'static str)> {
    let mut all = Vec::new();
    for operator in operators(fixity) {
        all.extend(operator.spellings().map(|spelling| (operator, spelling)));
    }
    all
}

fn operators(fixity: Fixity) -> impl Iterator<Item = &'static Operator> {
    OPERATORS
        .iter()
        .filter(move |operator| operator.fixity == fixity)
}

#[test]
fn every_pair_of_infix_operators_follows_the_table() {
    let infix = spellings(Fixity::Infix);

    let mut grouped = 0;
    for (left, left_spelling) in &infix {
        for (right, right_spelling) in &infix {
            let text = format!("a {left_spelling} b {right_spelling} c");
            match expected(left, right) {
                Some(shape) => {
                    assert_eq!(parsed(&text), shape, "{text}");
                    grouped += 1;
                }
                None => assert!(error(&text).contains("add parentheses"), "{text}"),
            }
        }
    }

    assert!(grouped > 5000, "{grouped}");
}

#[test]
fn every_prefix_operator_follows_the_table() {
    for prefix in operators(Fixity::Prefix) {
        for infix in operators(Fixity::Infix) {
            let text = format!("{} a {} b", prefix.symbol(), infix.name);
            let (p, i) = (prefix.name, infix.name);

            if prefix.low > infix.high {
                assert_eq!(parsed(&text), format!("({i} ({p} a) b)"), "{text}");
            } else if prefix.high < infix.low {
                assert_eq!(parsed(&text), format!("({p} ({i} a b))"), "{text}");
            } else {
                assert!(error(&text).contains("add parentheses"), "{text}");
            }
        }
    }
}
