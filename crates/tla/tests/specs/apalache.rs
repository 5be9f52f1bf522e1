//! The `Apalache` and `Variants` modules.

use super::libraries::{check, value_in};
use super::{initial, spec, successors};

#[test]
fn folds_pass_the_result_as_the_first_operand() {
    check(
        "Apalache, Sequences",
        &[
            ("ApaFoldSet(Append, <<0>>, {2, 1})", "<<0, 1, 2>>"),
            ("ApaFoldSeqLeft(Append, <<0>>, <<2, 1>>)", "<<0, 2, 1>>"),
            ("Repeat(Append, 3, <<0>>)", "<<0, 1, 2, 3>>"),
            ("Repeat(Append, 0, <<0>>)", "<<0>>"),
        ],
    );
}

#[test]
fn sequences_and_functions_are_constructed() {
    check(
        "Apalache, Naturals",
        &[
            ("MkSeq(2, LAMBDA n : n + 5)", "<<6, 7>>"),
            ("FunAsSeq(<<7, 8, 9>>, 2, 3)", "<<7, 8>>"),
            ("FunAsSeq(<<7, 8, 9>>, 3, 1)", "<<7>>"),
            ("SetAsFun({<<5, 1>>, <<7, 2>>})", "(5 :> 1 @@ 7 :> 2)"),
            ("SetAsFun({})", "<<>>"),
            ("Expand(SUBSET {1})", "SUBSET {1}"),
            ("ConstCardinality(FALSE)", "FALSE"),
        ],
    );
}

#[test]
fn assignments_work_inside_hints() {
    let body = r"EXTENDS Apalache
        VARIABLE x
        Init == x := 0
        Next == x = 0 /\ Skolem(\E n \in {1, 2} : x' := n)";
    let spec = spec(body, "INIT Init NEXT Next");

    let found = successors(&spec, &initial(&spec)[0]);
    assert_eq!(found, ["Next [1]", "Next [2]"]);
}

#[test]
fn operators_with_several_possible_results_fail() {
    check("Apalache", &[("Guess({4})", "4")]);

    for (expr, message) in [
        ("Guess({1, 2})", "Guess needs a set with one element"),
        ("Gen(3)", "Gen is not supported"),
    ] {
        let error = value_in("Apalache", "", expr, &[]).unwrap_err();
        assert!(error.message.contains(message), "{error}");
    }
}

#[test]
fn variants_with_different_contents_can_be_compared() {
    let definitions = r#"A == Variant("A", 1) B == Variant("B", {2}) C == Variant("C", UNIT)"#;

    for (expr, expected) in [
        ("A = B", "FALSE"),
        (r"C \in {A, B}", "FALSE"),
        ("VariantTag(B)", r#""B""#),
        (r#"VariantFilter("B", {A, B, C})"#, "{{2}}"),
        (r#"VariantGetUnsafe("A", A)"#, "1"),
        (r#"VariantGetOrElse("A", A, 0)"#, "1"),
        (r#"VariantGetOrElse("A", B, 0)"#, "0"),
    ] {
        let value = value_in("Variants", definitions, expr, &[]).unwrap();
        assert_eq!(value.to_string(), expected, "{expr}");
    }
}
