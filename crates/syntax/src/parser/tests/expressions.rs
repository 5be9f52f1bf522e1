//! Tests of expressions: every form, precedence and junction lists.

use super::{check, error, module, parsed, rendered, units};
use crate::operators::{Fixity, NEGATION, OPERATORS, Operator};

#[test]
fn literals() {
    check(&[
        ("42", "42"),
        (r"\b101 + \o17 + \hFF", "(+ (+ 5 15) 255)"),
        ("1.5", "1.5"),
        (".5", ".5"),
        (r#""a\"b\n""#, r#""a\"b\n""#),
        ("TRUE", "true"),
        ("FALSE", "false"),
        ("BOOLEAN", "BOOLEAN"),
        ("STRING", "STRING"),
        ("9223372036854775807", "9223372036854775807"),
    ]);
}

#[test]
fn sets() {
    check(&[
        ("{}", "{}"),
        ("{1, 2}", "{1 2}"),
        (r"{x \in S : p}", "{x:S : p}"),
        (r"{<<x, y>> \in S : p}", "{<<x,y>>:S : p}"),
        (r"{f(x) : x \in S}", "{map (f x) : x:S}"),
        (r"{x + y : x \in S, y \in T}", "{map (+ x y) : x:S y:T}"),
        (r"{<<a, b>> : a, b \in S}", "{map <<a b>> : a,b:S}"),
        (r"{1 \in x : x \in S}", r"{map (\in 1 x) : x:S}"),
    ]);
}

#[test]
fn a_membership_in_braces_is_an_element() {
    check(&[
        (r"{x \in S}", r"{(\in x S)}"),
        (r"{x \in S, y}", r"{(\in x S) y}"),
        (r"{x \in S /\ y}", r"{(/\ (\in x S) y)}"),
        (r"{<<x, y>> \in S}", r"{(\in <<x y>> S)}"),
        (r"{(x \in S) : y \in T}", r"{map (\in x S) : y:T}"),
        (r"{x \in S \cup T : p}", r"{x:(\cup S T) : p}"),
    ]);
}

#[test]
fn functions() {
    check(&[
        (r"[x \in S |-> e]", "[x:S |-> e]"),
        (r"[x, y \in S, z \in T |-> e]", "[x,y:S z:T |-> e]"),
        (r"[x \in S, z \in T |-> e]", "[x:S z:T |-> e]"),
        (r"[<<x, y>> \in S |-> e]", "[<<x,y>>:S |-> e]"),
        ("[S -> T]", "[S -> T]"),
        (r"[S \X T -> {}]", r"[(\X S T) -> {}]"),
        (r"[x \in S -> T]", r"[(\in x S) -> T]"),
        ("f[x]", "([] f x)"),
        ("f[x, y]", "([] f x y)"),
        (r"f[x \in S]", r"([] f (\in x S))"),
    ]);
}

#[test]
fn records_and_tuples() {
    check(&[
        ("[a |-> 1, b |-> 2]", "[a|->1 b|->2]"),
        ("[a : S, b : T]", "[a:S b:T]"),
        ("[THEN |-> 1].THEN", "(. [THEN|->1] THEN)"),
        ("<<>>", "<<>>"),
        ("<<1, <<2>>>>", "<<1 <<2>>>>"),
        ("⟨1, 2⟩", "<<1 2>>"),
        ("r.SF_", "(. r SF_)"),
    ]);
}

#[test]
fn except() {
    check(&[
        ("[f EXCEPT ![a] = 1]", "[f EXCEPT ![a]=1]"),
        ("[f EXCEPT !.a[1].b = @ + 1]", "[f EXCEPT !.a[1].b=(+ @ 1)]"),
        (
            "[f EXCEPT ![a, b] = c, ![d] = e]",
            "[f EXCEPT ![a b]=c ![d]=e]",
        ),
        ("[f EXCEPT !.a = x = y]", "[f EXCEPT !.a=(= x y)]"),
        (
            "[[f EXCEPT ![1] = 2] EXCEPT ![3] = [@ EXCEPT ![4] = 5]]",
            "[[f EXCEPT ![1]=2] EXCEPT ![3]=[@ EXCEPT ![4]=5]]",
        ),
    ]);
}

#[test]
fn quantifiers_and_choose() {
    check(&[
        (r"\A x \in S : p", "(All x:S p)"),
        (
            r"\E x, y \in S, <<z, w>> \in T : p",
            "(Exists x,y:S <<z,w>>:T p)",
        ),
        (r"\A x, y : p", "(All x,y:? p)"),
        (r"\AA x : p", "(TemporalAll x:? p)"),
        (r"\EE x, y : p", "(TemporalExists x,y:? p)"),
        (r"∀ x ∈ ℕ : ∃ y ∈ ℤ : p", "(All x:Nat (Exists y:Int p))"),
        ("CHOOSE x : p", "(CHOOSE x:? p)"),
        (r"CHOOSE <<x, y>> \in S : p", "(CHOOSE <<x,y>>:S p)"),
        ("CHOOSE <<x, y>> : p", "(CHOOSE <<x,y>>:? p)"),
        (r"\Ex \in S:p", "(Exists x:S p)"),
    ]);
}

#[test]
fn conditionals_and_let() {
    check(&[
        ("IF a THEN b ELSE IF c THEN d ELSE e", "(IF a b (IF c d e))"),
        ("CASE a -> b [] c -> d", "(CASE a->b c->d)"),
        ("CASE a -> b □ OTHER → c", "(CASE a->b OTHER->c)"),
        (
            "CASE a -> CASE b -> c [] d -> e",
            "(CASE a->(CASE b->c d->e))",
        ),
        ("CASE a -> []b [] c -> <>d", "(CASE a->([] b) c->(<> d))"),
        (
            "LET a == 1 b(x) == x IN a",
            "(LET (a() == 1) (b(x) == x) a)",
        ),
        (r"LET f[x \in S] == x IN f", "(LET (f[x:S] == x) f)"),
        (
            "LET RECURSIVE F(_) F(x) == F(x) IN F(1)",
            "(LET (RECURSIVE F/1) (F(x) == (F x)) (F 1))",
        ),
        (
            "LET I == INSTANCE M WITH a <- b IN I!c",
            "(LET (I() == INSTANCE M a<-b) (I!c))",
        ),
        ("LET a + b == a IN 1 + 2", "(LET (+(a b) == a) (+ 1 2))"),
    ]);
}

#[test]
fn actions_and_fairness() {
    check(&[
        ("[Next]_vars", "[Next]_vars"),
        ("[][Next]_<<x, y>>", "([] [Next]_<<x y>>)"),
        ("<<A>>_v", "<<A>>_v"),
        ("<><<A>>_(v')", "(<> <<A>>_(' v))"),
        ("[A]_I!v", "[A]_(I!v)"),
        ("[A]_f(x)", "[A]_(f x)"),
        (r"[x \in S]_v", r"[(\in x S)]_v"),
        ("WF_v(A)", "(WF v A)"),
        ("SF_<<x, y>>(A)", "(SF <<x y>> A)"),
        ("WF_f(x)(A)", "(WF (f x) A)"),
        ("WF_I!v(A)", "(WF (I!v) A)"),
        (r"WF_(x)(A /\ B)", r"(WF x (/\ A B))"),
        (r"[]P /\ WF_v(A)", r"(/\ ([] P) (WF v A))"),
    ]);
}

#[test]
fn labels() {
    check(&[
        ("lab :: a", "(lab :: a)"),
        ("lab(x, y) :: a + b", "(lab :: (+ a b))"),
        (
            r"\A x \in S : lab(x) :: p => q",
            "(All x:S (lab :: (=> p q)))",
        ),
        ("a + lab :: b * c", "(+ a (lab :: (* b c)))"),
    ]);
    assert!(error("a * lab :: b + c").contains("overlapping precedences"));
    assert!(error("a' :: b").contains("follows a label"));
    assert!(error("f(1) :: b").contains("follows a label"));
}

#[test]
fn comments_are_blanks() {
    check(&[
        ("a (* x (* y *) z *) + b", "(+ a b)"),
        ("a \\* (* not a comment\n+ b", "(+ a b)"),
        ("(**) a (***)", "a"),
        ("\"(*\" = \"*)\"", r#"(= "(*" "*)")"#),
    ]);
}

#[test]
fn names_of_backslashes_match_longest() {
    check(&[
        (r"S\used", r"(\ S used)"),
        (r"a \intersect b", r"(\cap a b)"),
        (r"a \in b", r"(\in a b)"),
        (r"s \o t", r"(\circ s t)"),
        (r"s \oplus t", r"(\oplus s t)"),
        (r"a \subseteq b", r"(\subseteq a b)"),
        (r"a \setminus", r"(\ a setminus)"),
    ]);
}

#[test]
fn digits_may_begin_names() {
    check(&[("1a + 2", "(+ 1a 2)"), ("_x1", "_x1"), ("a..9", "(.. a 9)")]);
}

#[test]
fn operators_are_arguments_by_symbol() {
    check(&[
        ("Op(+, 1)", "(Op + 1)"),
        ("Op( + )", "(Op +)"),
        (r"Fold(/\, \cup, x)", r"(Fold /\ \cup x)"),
        (r"Fold(\land, #)", r"(Fold /\ /=)"),
        ("Op(-, -.)", "(Op - -.)"),
        ("Op(~, ')", "(Op ~ ')"),
        ("Op(-1)", "(Op (-. 1))"),
        ("Op(SUBSET)", "(Op SUBSET)"),
        ("Op(LAMBDA x, y : x + y, 0)", "(Op (LAMBDA x,y (+ x y)) 0)"),
    ]);
}

#[test]
fn a_circled_operator_is_one_token() {
    check(&[
        ("a (+) b", r"(\oplus a b)"),
        (r"a (\X) b", r"(\otimes a b)"),
    ]);
    assert!(error("Op(+)").contains("expected an expression"));
}

#[test]
fn product_is_not_an_argument() {
    assert!(error(r"Op(\X, 1)").contains("expected an expression"));
}

#[test]
fn operators_apply_as_names() {
    check(&[
        ("+(1, 2)", "(+ 1 2)"),
        (r"a = \cup(b, c)", r"(= a (\cup b c))"),
    ]);
}

#[test]
fn qualified_names() {
    check(&[
        ("I!x", "(I!x)"),
        ("I(a)!J!Op(b, c)", "(I(a)!J!Op b c)"),
        ("I!+(a, b)", "(I!+ a b)"),
        ("I!x'", "(' (I!x))"),
        ("I!f[x]", "([] (I!f) x)"),
        ("I!x.a", "(. (I!x) a)"),
    ]);
}

#[test]
fn parts_of_definitions() {
    check(&[
        ("Inv!1", "(Inv!1)"),
        ("Inv!2!<<!>>!3", "(Inv!2!<<!>>!3)"),
        ("Op!:", "(Op!:)"),
        ("Op(a)!(b)!@", "(Op(a)!()(b)!@)"),
        ("Op!lab(x)!1", "(Op!lab(x)!1)"),
    ]);
}

#[test]
fn every_spelling_becomes_its_canonical_name() {
    for operator in OPERATORS.iter().filter(|operator| operator.name != r"\X") {
        for spelling in operator.spellings() {
            assert_eq!(
                parsed(&format!("Op( {spelling}, x)")),
                format!("(Op {} x)", operator.name),
                "{spelling}"
            );
        }
    }
}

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
fn operators_of_overlapping_ranges_conflict() {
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

/// Returns how `a left b right c` must be grouped according to the precedence ranges, or `None` if it is ambiguous.
fn expected(left: &'static Operator, right: &'static Operator) -> Option<String> {
    let flat = left == right && matches!(left.name, r"/\" | r"\/" | r"\X");
    let (l, r) = (left.name, right.name);
    if flat {
        Some(format!("({l} a b c)"))
    } else if left.low > right.high || (left == right && left.left) {
        Some(format!("({r} ({l} a b) c)"))
    } else if left.high < right.low {
        Some(format!("({l} a ({r} b c))"))
    } else {
        None
    }
}

#[test]
fn every_pair_of_infix_operators_follows_the_table() {
    let infix = || {
        OPERATORS
            .iter()
            .filter(|operator| operator.fixity == Fixity::Infix)
    };
    let mut grouped = 0;
    for (left, right) in infix().flat_map(|left| infix().map(move |right| (left, right))) {
        for (l, r) in left
            .spellings()
            .flat_map(|l| right.spellings().map(move |r| (l, r)))
        {
            let text = format!("a {l} b {r} c");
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
    let of = |fixity| {
        OPERATORS
            .iter()
            .filter(move |operator| operator.fixity == fixity)
    };
    for prefix in of(Fixity::Prefix) {
        let shown = if prefix == NEGATION { "-" } else { prefix.name };
        for infix in of(Fixity::Infix) {
            let text = format!("{shown} a {} b", infix.name);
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

#[test]
fn bullets_in_one_column_make_a_list() {
    check(&[
        ("/\\ a\n/\\ b\n/\\ c", r"(/\ a b c)"),
        ("\\/ a\n\\/ b", r"(\/ a b)"),
        ("∧ a\n∧ b", r"(/\ a b)"),
        ("/\\ a", "a"),
    ]);
}

#[test]
fn lists_nest_by_column() {
    let text = "\
/\\ a
/\\ \\/ b
   \\/ /\\ c
      /\\ d
/\\ e";
    check(&[(text, r"(/\ a (\/ b (/\ c d)) e)")]);
}

#[test]
fn an_operator_right_of_the_bullet_continues_the_item() {
    check(&[
        ("/\\ 1\n/\\ 2\n  => 3", r"(/\ 1 (=> 2 3))"),
        ("/\\ a\n   \\/ b\n/\\ c", r"(/\ (\/ a b) c)"),
        ("/\\ a /\\ b\n/\\ c", r"(/\ (/\ a b) c)"),
        ("/\\ f\n   [x]\n/\\ c", r"(/\ ([] f x) c)"),
    ]);
}

#[test]
fn an_operator_at_or_left_of_the_bullet_ends_the_list() {
    check(&[
        (" /\\ 1\n /\\ 2\n=> 3", r"(=> (/\ 1 2) 3)"),
        ("/\\ 1\n/\\ 2\n=> 3", r"(=> (/\ 1 2) 3)"),
        ("  /\\ 1\n  /\\ 2\n  \\/ 3", r"(\/ (/\ 1 2) 3)"),
        ("  \\/ 1\n  \\/ 2\n /\\ 3", r"(/\ (\/ 1 2) 3)"),
        (" /\\ a\n /\\ b\n '", r"(' (/\ a b))"),
    ]);
}

#[test]
fn a_bullet_left_of_the_list_belongs_to_an_outer_one() {
    let text = "\
/\\ a =>
     /\\ b
     /\\ c
/\\ d";
    check(&[(text, r"(/\ (=> a (/\ b c)) d)")]);
}

#[test]
fn a_bullet_in_another_column_is_an_operator() {
    check(&[
        ("/\\ a\n /\\ b", r"(/\ a b)"),
        ("  /\\ a\n/\\ b", r"(/\ a b)"),
        ("  /\\ a\n   /\\ b\n  /\\ c", r"(/\ (/\ a b) c)"),
    ]);
}

#[test]
fn a_list_may_be_an_operand() {
    check(&[
        ("x = /\\ a\n    /\\ b", r"(= x (/\ a b))"),
        ("~ /\\ a\n  /\\ b", r"(~ (/\ a b))"),
        ("[]/\\ a\n  /\\ b", r"([] (/\ a b))"),
        ("{x \\in S : /\\ a\n            /\\ b}", r"{x:S : (/\ a b)}"),
    ]);
}

#[test]
fn brackets_do_not_end_the_column_rule() {
    // In SANY, too, the tokens of an item must be to the right of its bullet.
    assert!(error("  /\\ f(\n a)").contains("expected an expression"));
    assert!(error("  /\\ {a\n }").contains("expected an operator, `,`, `:` or `}`"));
    check(&[
        ("/\\ f(\n  a,\n b\n )", "(f a b)"),
        ("/\\ {\n a }\n/\\ c", r"(/\ {a} c)"),
    ]);
}

#[test]
fn constructs_inside_an_item_end_with_it() {
    let text = "\
/\\ IF a
   THEN /\\ b
        /\\ c
   ELSE d
/\\ LET x == /\\ e
            /\\ f
   IN  x
/\\ CASE g -> h
     [] OTHER -> i
/\\ \\E y \\in S :
     \\/ j
     \\/ k
/\\ l";
    let shape = "(/\\ (IF a (/\\ b c) d) (LET (x() == (/\\ e f)) x) (CASE g->h OTHER->i) (Exists y:S (\\/ j k)) l)";
    check(&[(text, shape)]);
}

#[test]
fn an_outer_case_goes_on_after_a_list_in_an_arm() {
    let text = "  CASE a ->\n    /\\ CASE b -> c\n       [] d -> e\n  [] f -> g";
    check(&[(text, "(CASE a->(CASE b->c d->e) f->g)")]);
}

#[test]
fn tabs_count_to_multiples_of_eight() {
    check(&[
        ("\t/\\ a\n        /\\ b", r"(/\ a b)"),
        ("   \t/\\ a\n\t/\\ b\n\t   => c", r"(/\ a (=> b c))"),
    ]);
}

#[test]
fn wide_characters_before_a_bullet_count_once() {
    check(&[("\"漢\" = /\\ a\n      /\\ b", r#"(= "漢" (/\ a b))"#)]);
}

#[test]
fn definitions_end_lists() {
    let text = "A == /\\ a\n     /\\ b\n          B == c";
    assert_eq!(units(text), r"(A() == (/\ a b)) (B() == c)");
}

#[test]
fn a_word_is_not_a_bullet() {
    assert!(error(r"\land a").contains("expected an expression"));
}

#[test]
fn an_error_left_of_the_bullet_points_at_the_bullet() {
    let expected = "\
error: expected an expression, found `b`
 --> M.tla:3:3
  |
3 |   b
  |   ^
 ::: M.tla:2:6
  |
2 | A == /\\ a =
  |      -- items of this list of `/\\` must start to the right of column 6
";
    assert_eq!(rendered(&module("A == /\\ a =\n  b")), expected);
}
