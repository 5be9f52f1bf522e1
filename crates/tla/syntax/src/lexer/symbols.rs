//! Recognises punctuation and operators.

use std::cmp::Reverse;
use std::sync::LazyLock;

use super::token::TokenKind;
use crate::ast::Quantifier;
use crate::operators::{self, Fixity, OPERATORS, Operator};

/// Symbols that are not operators.
const PUNCTUATION: &[(&str, TokenKind)] = &[
    ("(", TokenKind::LeftParen),
    (")", TokenKind::RightParen),
    ("[", TokenKind::LeftBracket),
    ("]", TokenKind::RightBracket),
    ("]_", TokenKind::RightBracketSub),
    ("{", TokenKind::LeftBrace),
    ("}", TokenKind::RightBrace),
    ("<<", TokenKind::LeftAngle),
    ("⟨", TokenKind::LeftAngle),
    (">>", TokenKind::RightAngle),
    ("⟩", TokenKind::RightAngle),
    (">>_", TokenKind::RightAngleSub),
    ("⟩_", TokenKind::RightAngleSub),
    (",", TokenKind::Comma),
    (":", TokenKind::Colon),
    ("::", TokenKind::ColonColon),
    ("∷", TokenKind::ColonColon),
    (".", TokenKind::Dot),
    ("==", TokenKind::Define),
    ("≜", TokenKind::Define),
    ("!", TokenKind::Bang),
    ("@", TokenKind::At),
    ("->", TokenKind::Arrow),
    ("→", TokenKind::Arrow),
    ("<-", TokenKind::Substitute),
    ("←", TokenKind::Substitute),
    ("|->", TokenKind::MapsTo),
    ("↦", TokenKind::MapsTo),
    (r"\A", TokenKind::Quantifier(Quantifier::All)),
    (r"\forall", TokenKind::Quantifier(Quantifier::All)),
    ("∀", TokenKind::Quantifier(Quantifier::All)),
    (r"\E", TokenKind::Quantifier(Quantifier::Exists)),
    (r"\exists", TokenKind::Quantifier(Quantifier::Exists)),
    ("∃", TokenKind::Quantifier(Quantifier::Exists)),
    (r"\AA", TokenKind::Quantifier(Quantifier::TemporalAll)),
    (r"\EE", TokenKind::Quantifier(Quantifier::TemporalExists)),
    ("ℕ", TokenKind::Name),
    ("ℤ", TokenKind::Name),
    ("ℝ", TokenKind::Name),
];

/// All symbols, grouped by their first byte, with the longest first.
static SYMBOLS: LazyLock<Vec<Vec<(&str, TokenKind)>>> = LazyLock::new(|| {
    let mut symbols = PUNCTUATION.to_vec();
    for operator in OPERATORS.iter().filter(|operator| !operator.is_word()) {
        for spelling in operator.spellings() {
            symbols.push((spelling, TokenKind::Operator(operator)));
        }
    }
    symbols.sort_by_key(|(spelling, _)| Reverse(spelling.len()));

    let mut groups = vec![Vec::new(); 256];
    for (spelling, kind) in symbols {
        groups[usize::from(spelling.as_bytes()[0])].push((spelling, kind));
    }
    groups
});

/// Returns the longest symbol at the start of `text`, and its length in bytes.
pub(super) fn longest_symbol(text: &str) -> Option<(TokenKind, usize)> {
    let first = text.bytes().next()?;
    let (spelling, kind) = SYMBOLS[usize::from(first)]
        .iter()
        .find(|(spelling, _)| text.starts_with(spelling))?;
    Some((*kind, spelling.len()))
}

/// Returns the operator for a word such as `SUBSET`.
pub(super) fn word_operator(word: &str) -> Option<&'static Operator> {
    // The first letter rules out most names without a search through all operators.
    if !word.starts_with(['D', 'E', 'S', 'U']) {
        return None;
    }
    operators::find(word, Fixity::Prefix)
}
