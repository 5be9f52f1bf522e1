//! Tests for modules: declarations, definitions, proofs and error messages.

use super::{error, module, module_shape, rendered, units};
use crate::parser::{parse_module, parse_with_references};
use crate::source::{FileId, Span};

#[test]
fn declarations() {
    assert_eq!(
        units("CONSTANTS a, Op(_, _), _+_, _ ^+, -. _"),
        "(CONSTANTS a Op/2 +/2 ^+/1 -./1)"
    );
    assert_eq!(
        units("VARIABLE x\nVARIABLES y, z"),
        "(VARIABLES x) (VARIABLES y z)"
    );
    assert_eq!(units("RECURSIVE F(_), g"), "(RECURSIVE F/1 g)");
}

#[test]
fn definitions() {
    assert_eq!(units("A == 1"), "(A() == 1)");
    assert_eq!(
        units("Op(a, F(_), _+_) == F(a + a)"),
        "(Op(a F/1 +/2) == (F (+ a a)))"
    );
    assert_eq!(units("a ++ b == <<a, b>>"), "(++(a b) == <<a b>>)");
    assert_eq!(units("-. a == 0 - a"), "(-.(a) == (- 0 a))");
    assert_eq!(units("a ^+ == a"), "(^+(a) == a)");
    assert_eq!(
        units(r"f[x \in S, <<a, b>> \in T] == x"),
        "(f[x:S <<a,b>>:T] == x)"
    );
    assert_eq!(
        units(r"LOCAL f[x, y \in S] == f[x, y]"),
        "(LOCAL f[x,y:S] == ([] f x y))"
    );
    assert_eq!(
        units("LOCAL a \\prec b == TRUE"),
        r"(LOCAL \prec(a b) == true)"
    );
}

#[test]
fn a_definition_ends_where_the_next_begins() {
    assert_eq!(units("A == x B == y"), "(A() == x) (B() == y)");
    assert_eq!(units("A == x a + b == y"), "(A() == x) (+(a b) == y)");
    assert_eq!(units("A == x\n-. b == y"), "(A() == x) (-.(b) == y)");
    assert_eq!(units(r"A == x f[i \in S] == i"), "(A() == x) (f[i:S] == i)");
    assert_eq!(units("A == x\nF(y) == y"), "(A() == x) (F(y) == y)");
}

#[test]
fn instances() {
    assert_eq!(units("INSTANCE M"), "(INSTANCE M)");
    assert_eq!(units("LOCAL INSTANCE M"), "(LOCAL INSTANCE M)");
    assert_eq!(
        units("I(a, F(_)) == INSTANCE M WITH x <- a + 1, F <- F"),
        "(I(a F/1) == INSTANCE M x<-(+ a 1) F<-F)"
    );
    assert_eq!(
        units("INSTANCE M WITH + <- -, x <- LAMBDA y : y"),
        "(INSTANCE M +<-- x<-(LAMBDA y y))"
    );
    assert_eq!(
        units("INSTANCE M WITH f <- +\nA == 1"),
        "(INSTANCE M f<-+) (A() == 1)"
    );
    assert_eq!(
        units("INSTANCE M WITH f <- -\nA == 1"),
        "(INSTANCE M f<--) (A() == 1)"
    );
    assert_eq!(
        units("INSTANCE M WITH f <- -1\nA == 1"),
        "(INSTANCE M f<-(-. 1)) (A() == 1)"
    );
    assert_eq!(
        units("INSTANCE M WITH f <- \\cup\n----"),
        r"(INSTANCE M f<-\cup)"
    );
}

#[test]
fn statements() {
    assert_eq!(
        units("ASSUME a\nASSUMPTION N == b\nAXIOM c"),
        "(ASSUME a) (ASSUME N b) (ASSUME c)"
    );
    assert_eq!(
        units("THEOREM a\nLEMMA L == b\nCOROLLARY c\nPROPOSITION d"),
        "(THEOREM a) (THEOREM L b) (THEOREM c) (THEOREM d)"
    );
    assert_eq!(
        units("THEOREM T == ASSUME NEW x, x > 0 PROVE x # 0"),
        "(THEOREM T ?)"
    );
    assert_eq!(units("USE DEF A\nHIDE DEF A\nB == 1"), "(B() == 1)");
}

#[test]
fn lines_of_dashes_are_separators() {
    assert_eq!(units("A == 1\n-------\nB == 2"), "(A() == 1) (B() == 2)");
}

#[test]
fn modules_nest() {
    let inner = "---- MODULE I ----\nEXTENDS Naturals\nA == 1\n====\nJ == INSTANCE I";
    assert_eq!(
        units(inner),
        "(MODULE I [Naturals] (A() == 1)) (J() == INSTANCE I)"
    );
}

#[test]
fn text_around_the_module_is_ignored() {
    let text = "Notes: it's \"all\" free ---- text ---- here (* too\n\n  \
                ------- MODULE   M ----\nA == 1\n=======\n\"unclosed and ] junk";
    let module = parse_module(FileId(0), text).unwrap();
    assert_eq!(module_shape(&module), "(MODULE M [] (A() == 1))");
}

#[test]
fn translated_algorithms_are_comments() {
    assert_eq!(
        units("(* --algorithm A { variable x = 1; { x := 2 } } *)\nVARIABLE x"),
        "(VARIABLES x)"
    );
}

#[test]
fn all_line_endings_are_accepted() {
    let text = module("A == /\\ 1 \\* one\n     /\\ 2\nB == 3").replace('\n', "\r\n");
    let module = parse_module(FileId(0), &text).unwrap();
    assert_eq!(
        module_shape(&module),
        r"(MODULE M [] (A() == (/\ 1 2)) (B() == 3))"
    );
}

#[test]
fn spans_cover_what_they_name() {
    let text = module(r"Op(a) == a + f[b].c");
    let module = parse_module(FileId(0), &text).unwrap();
    let source = |span: Span| &text[span.start as usize..span.end as usize];
    let crate::ast::Unit::Operator(definition) = &module.units[0] else {
        panic!("no operator")
    };

    assert_eq!(source(definition.span), "Op(a) == a + f[b].c");
    assert_eq!(source(definition.name.span), "Op");
    assert_eq!(source(definition.body.span), "a + f[b].c");
    assert_eq!(source(module.span), text.trim_end());
}

#[test]
fn references_include_only_external_modules() {
    let text = module(
        "---- MODULE Inner ----
        EXTENDS A
        ====
        I == INSTANCE Inner
        J == LET K == INSTANCE B IN K!x
        INSTANCE A
        THEOREM TRUE
        <1> INSTANCE OnlyInAProof
        <1> QED",
    );

    let (_, references) = parse_with_references(FileId(0), &text, 0).unwrap();
    let names: Vec<_> = references
        .iter()
        .map(|name| name.name.to_string())
        .collect();
    assert_eq!(names, ["A", "B"]);
}

#[test]
fn a_file_without_a_module_says_so() {
    let expected = "\
error: there is no module in this file
 --> M.tla:1:16
  |
1 | just some notes
  |                ^
  |
  = note: a module begins with `---- MODULE Name ----`
";
    assert_eq!(rendered("just some notes"), expected);
}

#[test]
fn leaf_proofs() {
    for proof in [
        "OBVIOUS",
        "OMITTED",
        "PROOF OBVIOUS",
        "BY A, B DEF C",
        "PROOF BY ONLY A",
        "BY DEF MODULE M, +, Op",
        "BY SMT, f[x] = 1",
    ] {
        assert_eq!(
            units(&format!("THEOREM a\n{proof}\nB == 1")),
            "(THEOREM a) (B() == 1)",
            "{proof}"
        );
    }
}

#[test]
fn structured_proofs() {
    let text = "\
THEOREM T == []Inv
<1>1. Init => Inv
  <2> SUFFICES ASSUME Init PROVE Inv
    OBVIOUS
  <2>a. CASE x = 1
    BY <2>a DEF Init
  <2>2. TAKE x \\in S, y \\in T
  <2>3. WITNESS 1 \\in S, 2
  <2>4. HAVE x > 0
  <2>5. PICK y \\in S : y > x
    PROOF
    <3>1. QED
  <2> DEFINE foo == 1
             bar(z) == z
  <2> baz == 2
  <2> USE <2>5, foo DEF bar
  <2> HIDE DEF bar
  <2> INSTANCE M WITH x <- 1
  <2>6. TAKE z, w
  <2> QED BY <2>5, <1>1!1
<1>2. ASSUME NEW CONSTANT c \\in S, NEW VARIABLE v, ACTION A, STATE s, TEMPORAL F(_),
             ASSUME c > 0 PROVE c > 1
      PROVE Inv'
  <2>*. QED
<1>. QED BY PTL, <1>1, <1>2 DEF Spec
B == 1";
    assert_eq!(units(text), "(THEOREM T ([] Inv)) (B() == 1)");
}

#[test]
fn implicit_levels() {
    let text = "THEOREM a\nPROOF\n<*>1. b\n  <+>1. c\n  <*> QED\n<*>2. QED\nB == 1";
    assert_eq!(units(text), "(THEOREM a) (B() == 1)");
}

#[test]
fn a_nested_proof_may_follow_qed() {
    let text = "THEOREM a\n<1> QED\n  <2>1. b\n  <2> QED\n    <7> QED\nB == 1";
    assert_eq!(units(text), "(THEOREM a) (B() == 1)");
}

#[test]
fn step_names_are_expressions_only_in_proofs() {
    assert!(
        rendered("---- MODULE M ----\nA == <1>1\n====")
            .contains("expected an expression, found `<1>1`")
    );
    assert_eq!(
        units("THEOREM a\n<1>1. b\n<1>2. <1>1 /\\ c\n<1> QED BY <1>2\nA == 1 <2"),
        "(THEOREM a) (A() == (< 1 2))"
    );
}

#[test]
fn an_unfinished_proof_is_an_error() {
    let text = rendered("---- MODULE M ----\nTHEOREM a\n<1>1. b\nA == 1\n====");
    assert!(
        text.starts_with("error: expected a proof step or `QED`, found `A`\n --> M.tla:4:1\n"),
        "{text}"
    );

    let text = rendered("---- MODULE M ----\nTHEOREM a\n<2>1. b\n<1>1. c\n<1> QED\n====");
    assert!(
        text.starts_with("error: this step is outside the current proof"),
        "{text}"
    );
}

/// Checks the error message for a module with these units.
#[track_caller]
fn check(units: &str, expected: &str) {
    assert_eq!(rendered(&module(units)), expected);
}

#[test]
fn errors_name_the_expected_and_the_found_token() {
    check(
        "A == (1 + 2\nB == 3",
        "\
error: expected an operator or `)`, found `B`
 --> M.tla:3:1
  |
3 | B == 3
  | ^
",
    );
    check(
        "A == IF x THEN y",
        "\
error: expected an operator or `ELSE`, found `====`, the end of the module
 --> M.tla:3:1
  |
3 | ====
  | ^^^^
",
    );
}

#[test]
fn a_conflict_names_both_operators() {
    check(
        "A == x /\\ y\n       \\/ z",
        "\
error: `/\\` and `\\/` have overlapping precedences; add parentheses
 --> M.tla:3:8
  |
3 |        \\/ z
  |        ^^
  |
 ::: M.tla:2:8
  |
2 | A == x /\\ y
  |        -- the other operator
",
    );
}

#[test]
fn a_definition_with_one_equals_sign_gets_a_hint() {
    check(
        "A = 1",
        "\
error: expected a definition, a declaration, a statement or `====`, found `A`
 --> M.tla:2:1
  |
2 | A = 1
  | ^
  |
  = note: a definition is written `A == ...`
",
    );
    check(
        "A == IF x == y THEN 1 ELSE 2",
        "\
error: expected an operator or `THEN`, found `==`
 --> M.tla:2:11
  |
2 | A == IF x == y THEN 1 ELSE 2
  |           ^^
  |
  = note: `==` begins a definition; equality is written `=`
",
    );
}

#[test]
fn a_circled_operator_is_explained() {
    check(
        "A == Op(+)",
        "\
error: expected an expression, found `====`, the end of the module
 --> M.tla:3:1
  |
3 | ====
  | ^^^^
  |
  = note: `(+)` is one operator; to pass the operator `+`, write `( + )`
",
    );
}

#[test]
fn lexical_errors_are_reported_where_the_parser_meets_them() {
    check(
        "A == \"abc\nB == 2",
        "\
error: unterminated string
 --> M.tla:2:6
  |
2 | A == \"abc
  |      ^^^^
  |
  = note: a string ends with `\"` on the same line; write `\\n` for a line break
",
    );
    check(
        "A == ) \"abc",
        "\
error: expected an expression, found `)`
 --> M.tla:2:6
  |
2 | A == ) \"abc
  |      ^
",
    );
}

#[test]
fn unterminated_comments_point_at_their_start() {
    check(
        "A == 1 (* x (* y *)\nB == 2",
        "\
error: unterminated comment
 --> M.tla:2:8
  |
2 | A == 1 (* x (* y *)
  |        ^^
  |
  = note: each `(*` needs its own `*)`, even inside a comment
",
    );
}

#[test]
fn numbers_beyond_64_bits_are_rejected() {
    assert_eq!(error("9223372036854775808"), "this number is too large");
    assert_eq!(error(r"\hFFFFFFFFFFFFFFFF"), "this number is too large");
}

#[test]
fn invalid_characters_and_escapes_are_reported() {
    assert_eq!(error("a ; b"), "`;` is not a valid character in TLA+");
    assert_eq!(error("é"), "`é` is not a valid character in TLA+");
    assert_eq!(error(r#""a\q""#), r"unknown escape `\q` in a string");
    assert_eq!(error("a ? b"), "`?` is not a valid character in TLA+");
}

#[test]
fn a_lambda_is_not_a_value() {
    assert_eq!(
        error("1 + LAMBDA x : x"),
        "expected an expression, found `LAMBDA`"
    );
}

#[test]
fn incomplete_forms_say_what_is_missing() {
    for (text, expected) in [
        ("", "expected an expression, found the end of the file"),
        ("a b", "expected the end of the input, found `b`"),
        ("{x \\in S : }", "expected an expression, found `}`"),
        (
            "{1, 2",
            "expected an operator, `,` or `}`, found the end of the file",
        ),
        ("[f EXCEPT 1]", "expected `!`, found the number 1"),
        ("[f EXCEPT ! = 1]", "expected `[` or `.`, found `=`"),
        ("[f EXCEPT !.a]", "expected `[`, `.` or `=`, found `]`"),
        (
            "[x \\in S]",
            "expected an operator, `->`, `EXCEPT`, or `]_` with a subscript, found `]`",
        ),
        (
            "[A]_'",
            "expected a subscript: a name, or an expression in brackets, found `'`",
        ),
        (
            "WF_v",
            "expected `(` and an action, found the end of the file",
        ),
        (
            "\\A x : ",
            "expected an expression, found the end of the file",
        ),
        ("\\A x S", "expected `,` or `\\in`, found `S`"),
        (
            "\\E 1 : p",
            "expected the name of a bound variable, found the number 1",
        ),
        ("LET IN x", "expected a definition, found `IN`"),
        (
            "LET a == 1",
            "expected an operator, a definition or `IN`, found the end of the file",
        ),
        (
            "CASE a",
            "expected an operator or `->`, found the end of the file",
        ),
        ("r.", "expected a field name, found the end of the file"),
        ("Op()", "expected an expression, found `)`"),
        (
            "<<1, 2>>_v",
            "expected an operator, `,` or `>>`, found `>>_`",
        ),
        (
            "I!",
            "expected a name, an operator, or a subexpression selector (a number, `<<`, `>>`, `:`, \
             `@`, `(`), found the end of the file",
        ),
    ] {
        assert_eq!(error(text), expected, "{text}");
    }
}

#[test]
fn local_is_only_allowed_before_definitions_and_instances() {
    assert!(
        rendered(&module("LOCAL VARIABLE x"))
            .starts_with("error: expected a definition or `INSTANCE`, found `VARIABLE`")
    );
    assert_eq!(
        error("LET LOCAL a == 1 IN a"),
        "expected a definition, found `LOCAL`"
    );
}

#[test]
fn end_of_file_errors_point_after_the_last_token() {
    let expected = "\
error: expected an operator, a definition, a declaration, a statement or `====`, found the end of \
the file
 --> M.tla:2:7
  |
2 | A == 1
  |       ^
";
    assert_eq!(rendered("---- MODULE M ----\nA == 1\n\n\n"), expected);
}
