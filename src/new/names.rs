//! Names and comments in generated files.

/// Names that would clash with a cargo-fuzz directory or feature, a reserved crate name or a cargo
/// build directory.
const RESERVED: [&str; 15] = [
    "artifacts",
    "build",
    "corpus",
    "coverage",
    "default",
    "deps",
    "examples",
    "fuzz_targets",
    "incremental",
    "main",
    "modelfuzz",
    "src",
    "target",
    "test",
    "tests",
];

/// Rust keywords that could be names in a spec.
const KEYWORDS: &[&str] = &[
    "abstract", "final", "override", "priv", "try", "typeof", "unsized", "virtual", "yield", "as",
    "async", "await", "become", "box", "break", "const", "continue", "crate", "do", "dyn", "else",
    "enum", "extern", "false", "fn", "for", "gen", "if", "impl", "in", "let", "loop", "macro",
    "match", "mod", "move", "mut", "pub", "ref", "return", "self", "static", "struct", "super",
    "trait", "true", "type", "unsafe", "use", "where", "while",
];

/// Checks a new target's name, which is also used for a directory, a crate, a feature and a binary.
///
/// # Errors
///
/// Returns the reason why the name is invalid.
pub(super) fn check_name(name: &str) -> Result<(), String> {
    let starts = name.starts_with(|c: char| c.is_ascii_lowercase());
    let plain = name
        .chars()
        .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    if !(starts && plain && name.len() <= 60) {
        return Err(
            "expected lower-case letters, digits and `_`, starting with a letter".to_owned(),
        );
    }

    if RESERVED.contains(&name) || KEYWORDS.contains(&name) {
        return Err("this name is reserved by Rust, cargo or cargo-fuzz".to_owned());
    }
    Ok(())
}

/// Returns whether a character can be part of a name in a spec.
pub fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Returns the words in an expression, including field names.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c| !is_word_char(c))
}

/// Converts a name to camel case: `handle_vote` becomes `HandleVote`.
pub fn camel(name: &str) -> String {
    let mut camel = String::new();
    for word in name.split('_') {
        let mut letters = word.chars();
        if let Some(first) = letters.next() {
            camel.extend(first.to_uppercase());
            camel.extend(letters);
        }
    }
    camel
}

/// Converts a name to snake case: `HandleVote` becomes `handle_vote`. Keywords get an underscore:
/// `self_`.
pub fn snake(name: &str) -> String {
    let mut snake = String::new();
    let mut before = '_';
    let mut letters = name.chars().peekable();
    while let Some(letter) = letters.next() {
        // A new word starts after a lower-case letter and at the last of several capitals.
        let begins = before.is_lowercase() || before.is_ascii_digit();
        let ends_capitals =
            before.is_uppercase() && letters.peek().is_some_and(|next| next.is_lowercase());
        if letter.is_uppercase() && (begins || ends_capitals) {
            snake.push('_');
        }

        snake.extend(letter.to_lowercase());
        before = letter;
    }

    // A name in TLA+ may start with a digit.
    if snake.starts_with(|c: char| c.is_ascii_digit()) {
        snake.insert(0, '_');
    }
    // `_` alone is not a name in Rust.
    if KEYWORDS.contains(&snake.as_str()) || snake.chars().all(|c| c == '_') {
        snake.push('_');
    }
    snake
}

/// Converts names to snake case, appending numbers to resolve collisions.
pub fn distinct_names<'a>(names: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut distinct = Vec::new();
    for name in names {
        let plain = snake(name);
        let mut candidate = plain.clone();
        let mut number = 1;
        while distinct.contains(&candidate) {
            number += 1;
            candidate = format!("{}_{number}", plain.trim_end_matches('_'));
        }
        distinct.push(candidate);
    }
    distinct
}

/// The maximum length of an expression in a comment, in characters.
const MAX_EXPRESSION: usize = 100;

/// Shortens an expression to fit a one-line comment in Rust, C or TLA+.
pub fn shorten_expression(text: &str) -> String {
    // These pairs would end a comment in C or TLA+.
    let text = text
        .replace("*/", "* /")
        .replace("*)", "* )")
        .replace(['\n', '\r'], " ");

    match text.char_indices().nth(MAX_EXPRESSION) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_rust_conventions() {
        assert_eq!(camel("lock_service_2"), "LockService2");

        for (name, expected) in [
            ("HandleVote", "handle_vote"),
            ("RMPrepare", "rm_prepare"),
            ("i", "i"),
            ("Phase2a", "phase2a"),
            ("A_B", "a_b"),
            ("ABC", "abc"),
            ("2a", "_2a"),
            ("self", "self_"),
            ("type", "type_"),
            ("While", "while_"),
            ("Unsafe", "unsafe_"),
        ] {
            assert_eq!(snake(name), expected);
        }
    }

    #[test]
    fn equal_names_get_numbers() {
        let names = ["do_it", "DoIt", "Event", "event", "do_it_2", "Self", "self"];
        let expected = [
            "do_it",
            "do_it_2",
            "event",
            "event_2",
            "do_it_2_2",
            "self_",
            "self_2",
        ];
        assert_eq!(distinct_names(names.into_iter()), expected);
    }

    #[test]
    fn expressions_are_cut_and_do_not_end_a_comment() {
        assert_eq!(shorten_expression("a */ b *) c\nd"), "a * / b * ) c d");
        assert_eq!(
            shorten_expression(&"ä".repeat(101)),
            format!("{}...", "ä".repeat(100))
        );
    }

    #[test]
    fn invalid_and_reserved_names_are_rejected() {
        assert!(check_name("lock_2").is_ok());
        for name in [
            "Lock", "2lock", "a-b", "", "ä", "corpus", "target", "self", "deps",
        ] {
            assert!(check_name(name).is_err(), "{name}");
        }
    }
}
