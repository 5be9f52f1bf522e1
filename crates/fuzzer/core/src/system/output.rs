//! Groups servers' log lines by log template.
//!
//! ```text
//! 12:00:03 INFO raft 8e9e05c52164694d became leader at term 2
//! 12:00:09 INFO raft 91bc3c398fb3c146 became leader at term 7
//! ```
//!
//! Both lines have the template `INFO raft became leader at term`.

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The number of words in a template. Later words are often data, such as a list of keys.
const MAX_WORDS: usize = 16;

/// Hashes the first words of a line, skipping numbers and names that contain digits.
pub fn log_template(line: &str) -> u64 {
    let words = line.split(|character: char| !character.is_alphanumeric());

    let mut hash = 0;
    for word in words.filter(|word| !is_number(word)).take(MAX_WORDS) {
        hash = xxh3_64_with_seed(word.as_bytes(), hash);
    }
    hash
}

/// Returns whether a word could be a number or a numbered name. A short hexadecimal number may
/// consist entirely of letters.
fn is_number(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
        || word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_words_determine_the_template() {
        let kind = log_template("12:00:03 INFO raft 8e9e05c5 became leader at term 2");

        for same in [
            "12:00:09 INFO raft n2 became leader at term 77",
            "1.5 [INFO] raft: fade became leader at term 0x1f",
        ] {
            assert_eq!(log_template(same), kind, "{same}");
        }
        for other in [
            "12:00:03 INFO raft 8e9e05c5 became follower at term 2",
            "12:00:03 INFO raft 8e9e05c5 leader became at term 2",
        ] {
            assert_ne!(log_template(other), kind, "{other}");
        }
    }

    #[test]
    fn the_end_of_a_long_line_does_not_count() {
        let start = "word ".repeat(MAX_WORDS);
        assert_eq!(log_template(&format!("{start}one")), log_template(&start));
    }
}
