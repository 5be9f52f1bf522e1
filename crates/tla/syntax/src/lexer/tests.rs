//! Lexer tests.

use super::token::TokenKind;
use super::*;
use crate::source::FileId;

/// Returns the text of each token, without the end token.
fn texts(text: &str) -> Vec<&str> {
    let Tokens { mut tokens, error } = text_tokens(FileId(0), text);
    assert_eq!(error, None);

    tokens.pop();
    tokens
        .iter()
        .map(|token| &text[token.start as usize..token.end as usize])
        .collect()
}

#[test]
fn the_longest_symbol_wins() {
    assert_eq!(
        texts("a<=>b<=c<<d>>_e]_f"),
        ["a", "<=>", "b", "<=", "c", "<<", "d", ">>_", "e", "]_", "f"]
    );
    assert_eq!(
        texts("x-+->y-|z--w-.v->u"),
        ["x", "-+->", "y", "-|", "z", "--", "w", "-.", "v", "->", "u"]
    );
    assert_eq!(
        texts("a::=b::c:=d:>e:f"),
        ["a", "::=", "b", "::", "c", ":=", "d", ":>", "e", ":", "f"]
    );
    assert_eq!(texts("a...b..c.d"), ["a", "...", "b", "..", "c", ".", "d"]);
    assert_eq!(texts("a!!b!c"), ["a", "!!", "b", "!", "c"]);
    assert_eq!(
        texts("a|->b|-c||d|e|=f"),
        ["a", "|->", "b", "|-", "c", "||", "d", "|", "e", "|=", "f"]
    );
    assert_eq!(texts("~>~[]<>===="), ["~>", "~", "[]", "<>", "===="]);
}

#[test]
fn dashes_and_equals_signs_in_runs() {
    assert_eq!(
        texts("--- ---- ------ === == ====="),
        ["--", "-", "----", "------", "==", "=", "==", "====="]
    );
}

#[test]
fn backslashes() {
    assert_eq!(
        texts(r"S\used\in\intersect\i"),
        ["S", r"\", "used", r"\in", r"\intersect", r"\", "i"]
    );
    assert_eq!(
        texts(r"\o17 \o \oplus \b2 \hfg"),
        [r"\o17", r"\o", r"\oplus", r"\", "b2", r"\hf", "g"]
    );
    assert_eq!(
        texts(r"\A\AA\E\EE\exists\forall"),
        [r"\A", r"\AA", r"\E", r"\EE", r"\exists", r"\forall"]
    );
}

#[test]
fn words_and_numbers() {
    assert_eq!(
        texts("WF_x WFx SF_ aWF_b _WF_ 1a 12 1_2 _ 1.5 1..5"),
        [
            "WF_", "x", "WFx", "SF_", "aWF_b", "_WF_", "1a", "12", "1", "_", "2", "_", "1.5", "1",
            "..", "5"
        ]
    );
}

#[test]
fn proof_steps() {
    assert_eq!(
        texts("<1>2. <1> <+>a <*>. <12>ab_c... 3 <4 <<1>> <1>*"),
        [
            "<1>2.",
            "<1>",
            "<+>a",
            "<*>.",
            "<12>ab_c...",
            "3",
            "<",
            "4",
            "<<",
            "1",
            ">>",
            "<1>*"
        ]
    );
}

#[test]
fn the_module_ends_with_its_last_line() {
    let text = "x ---- MODULE A ---- ---- MODULE B ---- ==== y ==== \"";
    let tokens = module_tokens(FileId(0), text, 0);

    assert_eq!(
        tokens.tokens.last().map(|token| token.kind),
        Some(TokenKind::End)
    );
    assert!(tokens.error.is_none());
    assert_eq!(tokens.tokens.len(), 12);
}

#[test]
fn headers_are_found_by_name() {
    let text =
        "---- MODULE A ----\n====\n---- MODULE AB ----\n ---- MODULE B ----\n----MODULE B----\n";
    assert_eq!(named_header(text, 0, "B"), text.find("----MODULE"));
    assert_eq!(named_header(text, 5, "A"), None);
}

#[test]
fn the_lexer_stops_at_an_invalid_token() {
    let tokens = text_tokens(FileId(0), "a ; b");
    assert_eq!(tokens.tokens.len(), 2);
    assert_eq!(tokens.tokens[1].kind, TokenKind::Bad);

    let span = tokens.error.unwrap().span.unwrap();
    assert_eq!(span.start..span.end, 2..3);
}

#[test]
fn numbers_of_every_base() {
    assert_eq!(parse_number("42"), Some(42));
    assert_eq!(parse_number(r"\b101"), Some(5));
    assert_eq!(parse_number(r"\o17"), Some(15));
    assert_eq!(parse_number(r"\hfF"), Some(255));
    assert_eq!(parse_number("9223372036854775807"), Some(i64::MAX));
    assert_eq!(parse_number("9223372036854775808"), None);
}

#[test]
fn digits_must_be_valid_for_the_base() {
    assert_eq!(based_number(r"\b12"), Some(3));
    assert_eq!(based_number(r"\o x"), None);
    assert_eq!(based_number(r"\bigcirc"), None);
}

#[test]
fn strings_end_at_the_first_bare_quote() {
    assert_eq!(string_length(r#""a\"b" x"#), Ok(6));
    assert_eq!(string_length("\"a\nb\""), Err(StringError::Unclosed));
    assert_eq!(string_length(r#""a\q""#), Err(StringError::Escape(2)));
    assert_eq!(unescape(r#""a\"\\\n""#), "a\"\\\n");
}

#[test]
fn tabs_go_to_multiples_of_eight() {
    let text = "a\tb\n∀c\n\t\td";
    let mut columns = Columns::new(text);

    assert_eq!(columns.of(0), 1);
    assert_eq!(columns.of(2), 9);
    assert_eq!(columns.of(text.find('c').unwrap()), 2);
    assert_eq!(columns.of(text.find('d').unwrap()), 17);
}
