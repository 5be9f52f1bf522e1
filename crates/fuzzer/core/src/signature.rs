//! Failure signatures: how they are normalised, and which ones the user expects.

/// A failure that the user expects, so that a run counts it instead of reporting it.
///
/// Setup errors, spec errors and failures before the first choice never match a signature. Neither
/// does a system that hangs or terminates the modelfuzz process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownFailure {
    /// A substring of the failure signature, such as `invariant: Durable`. For a tolerated failure,
    /// this is only a label.
    pub pattern: String,
    /// Why the failure is suppressed. A run prints it next to the number of matches.
    pub reason: String,
    /// Whether the system recognises the failure itself and continues the execution. Otherwise a
    /// match ends the execution, and `replay` still shows the failure.
    pub is_tolerated: bool,
}

impl KnownFailure {
    /// Creates an entry for the failures whose signature contains `text`.
    pub fn signature(text: impl Into<String>, reason: impl Into<String>) -> KnownFailure {
        KnownFailure {
            pattern: text.into(),
            reason: reason.into(),
            is_tolerated: false,
        }
    }
}

/// Replaces numbers, addresses and hexadecimal IDs with `#`, so that one bug has one signature.
pub fn without_numbers(text: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric();

    let mut result = String::new();
    for part in text.split_inclusive(is_separator) {
        let word = part.trim_end_matches(is_separator);
        let is_hexadecimal = word.contains(|c: char| c.is_ascii_digit())
            && word.chars().all(|c| c.is_ascii_hexdigit() || c == 'x');

        for character in part.chars() {
            // Names such as `n2` and `key1` also vary between executions.
            let is_masked =
                character.is_ascii_digit() || is_hexadecimal && !is_separator(character);
            if !is_masked {
                result.push(character);
            } else if !result.ends_with('#') {
                result.push('#');
            }
        }
    }
    result
}
