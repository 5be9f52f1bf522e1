//! Measures how similar two names are.

/// The shortest common prefix that makes two words similar.
const MIN_PREFIX: usize = 3;

/// Compares two names, from 0 for no common words to 1 for the same words.
pub(crate) fn similarity(a: &str, b: &str) -> f64 {
    let a = words(a);
    let b = words(b);
    if a.is_empty() || b.is_empty() {
        return 0.0;
    }

    (sum_of_best_matches(&a, &b) + sum_of_best_matches(&b, &a)) / (a.len() + b.len()) as f64
}

fn sum_of_best_matches(words: &[String], others: &[String]) -> f64 {
    let mut sum = 0.0;
    for word in words {
        let similarities = others.iter().map(|other| word_similarity(word, other));
        sum += similarities.fold(0.0, f64::max);
    }
    sum
}

/// Returns 1 for equal words, less for words like `synced` and `sync`, and otherwise 0.
fn word_similarity(a: &str, b: &str) -> f64 {
    if a == b {
        return 1.0;
    }

    let prefix = a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count();
    if prefix < MIN_PREFIX {
        return 0.0;
    }

    let longest = a.chars().count().max(b.chars().count());
    0.9 * prefix as f64 / longest as f64
}

/// Splits a name such as `HandleVote` or `handle_vote` into lowercase words.
fn words(name: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut previous = '_';

    for letter in name.chars() {
        if letter.is_alphanumeric() {
            let starts_word =
                !previous.is_alphanumeric() || (letter.is_uppercase() && !previous.is_uppercase());
            match words.last_mut() {
                Some(word) if !starts_word => word.extend(letter.to_lowercase()),
                _ => words.push(letter.to_lowercase().collect()),
            }
        }
        previous = letter;
    }

    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_compared_by_their_words() {
        assert_eq!(words("HandleVoteRequest"), ["handle", "vote", "request"]);

        assert_eq!(similarity("HandleVoteRequest", "handle_vote_request"), 1.0);
        assert_eq!(similarity("ReceiveVote", "HandleVote"), 0.5);
        assert_eq!(similarity("Apply", "Timeout"), 0.0);
        assert_eq!(similarity("", ""), 0.0);
    }

    #[test]
    fn only_a_long_prefix_makes_words_similar() {
        assert_eq!(similarity("Snap", "Snapshot"), 0.45);
        assert_eq!(similarity("Response", "Request"), 0.0);
    }
}
