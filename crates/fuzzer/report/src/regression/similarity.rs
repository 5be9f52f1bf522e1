//! Recognises a recorded message after its fields or values have changed.
//!
//! Adapters describe messages as records, as `Debug` output or as a protocol's own text, so the
//! comparison works on words rather than on structure.

use std::collections::BTreeSet;

/// Words that are ordinary values, and never name a message type.
const LITERALS: [&str; 6] = ["true", "false", "nil", "null", "none", "some"];

/// The words of a message description.
#[derive(Debug, Default)]
pub(super) struct Words<'a> {
    /// The words other than numbers, nodes and literals.
    names: BTreeSet<&'a str>,
    /// The first name that does not label a field, which is usually the message type.
    tag: Option<&'a str>,
    /// All adjacent words, which tie values to their fields.
    pairs: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Words<'a> {
    pub(super) fn of(description: &'a str) -> Words<'a> {
        let is_separator = |character: char| !character.is_alphanumeric() && character != '_';

        let mut words = Words::default();
        let mut previous = "";
        let mut rest = description.trim_start_matches(is_separator);
        while !rest.is_empty() {
            let (word, after) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
            words.pairs.insert((previous, word));

            if is_name(word) {
                words.names.insert(word);
                let next = after.trim_start_matches([' ', '"', '\\']);
                if !next.starts_with(['|', ':', '=']) {
                    words.tag.get_or_insert(word);
                }
            }

            previous = word;
            rest = after.trim_start_matches(is_separator);
        }
        words
    }

    /// Measures how much a message differs from this recorded one. Returns `None` if it seems to
    /// have another type.
    pub(super) fn distance(&self, now: &Words<'_>) -> Option<usize> {
        let shared = self.names.intersection(&now.names).count();
        let has_same_type = self.tag.is_none_or(|tag| now.names.contains(tag))
            && self.names.is_empty() == now.names.is_empty()
            && 2 * shared >= self.names.len().min(now.names.len());

        has_same_type.then(|| self.pairs.symmetric_difference(&now.pairs).count())
    }
}

/// Returns whether a word could name a type or a field. Paxos has a message type called `1a`.
fn is_name(word: &str) -> bool {
    let digits = word.strip_prefix('n').unwrap_or(word);
    !digits.bytes().all(|byte| byte.is_ascii_digit())
        && !LITERALS
            .iter()
            .any(|literal| word.eq_ignore_ascii_case(literal))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn distance(recorded: &str, now: &str) -> Option<usize> {
        Words::of(recorded).distance(&Words::of(now))
    }

    #[test]
    fn another_type_never_matches() {
        for (recorded, now) in [
            (
                r#"[bal |-> 1, type |-> "1a"]"#,
                r#"[bal |-> 1, type |-> "2a"]"#,
            ),
            ("Vote { term: 1 }", "PreVote { term: 1 }"),
            ("[vote |-> 1]", "[ping |-> 1]"),
            ("7", "Hello"),
        ] {
            assert_eq!(distance(recorded, now), None, "{now}");
        }
    }

    #[test]
    fn equal_values_are_closer_even_if_fields_have_changed() {
        let recorded = "Vote { term: 1, granted: true }";
        let same = distance(recorded, "Vote { id: 9, epoch: 1, granted: true }");
        let other = distance(recorded, "Vote { id: 9, epoch: 2, granted: true }");

        assert!(same.unwrap() < other.unwrap());
    }
}
