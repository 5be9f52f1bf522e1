//! Diagnostics that quote the source line, point at the error and suggest corrections for misspelt
//! names.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::fmt;

use crate::source::{SourceMap, Span};

mod snippets;
#[cfg(test)]
mod tests;

/// An error in a spec or its configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The error, with the value that was found and what was expected.
    pub message: String,
    /// The error's location, or `None` if it has none (for example, if a file cannot be read).
    pub span: Option<Span>,
    /// Secondary locations, each with a label.
    pub labels: Vec<(Span, String)>,
    /// Hints and extra context, printed below the source lines.
    pub notes: Vec<String>,
}

impl Diagnostic {
    /// Creates an error at a location.
    pub fn new(span: Span, message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            message: message.into(),
            span: Some(span),
            labels: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Creates an error without a location.
    pub fn nowhere(message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            message: message.into(),
            span: None,
            labels: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Adds a labelled secondary location.
    #[must_use]
    pub fn label(mut self, span: Span, text: impl Into<String>) -> Diagnostic {
        self.labels.push((span, text.into()));
        self
    }

    /// Adds a note.
    #[must_use]
    pub fn note(mut self, text: impl Into<String>) -> Diagnostic {
        self.notes.push(text.into());
        self
    }

    /// Adds a "did you mean" note if any candidate is close to the misspelt name.
    pub(crate) fn suggest<'c>(
        self,
        name: &str,
        candidates: impl IntoIterator<Item = &'c str>,
    ) -> Diagnostic {
        match nearest(name, candidates) {
            Some(similar) => self.note(format!("did you mean `{similar}`?")),
            None => self,
        }
    }

    /// Formats the diagnostic for printing, like rustc: `error: `, then [`Diagnostic::describe`].
    pub fn render(&self, sources: &SourceMap) -> String {
        format!("error: {}", self.describe(sources))
    }

    /// Formats the message, source lines and notes without a severity, for use in a warning or in
    /// another error. Only the first line of a span is shown. The result ends with a newline.
    pub fn describe(&self, sources: &SourceMap) -> String {
        self.describe_styled(sources, false)
    }

    /// Like [`Diagnostic::describe`], with ANSI colours if `use_colour` is set.
    pub fn describe_styled(&self, sources: &SourceMap, use_colour: bool) -> String {
        snippets::render(self, sources, use_colour)
    }
}

/// Prints only the message. [`Diagnostic::render`] also prints the source lines and the notes.
impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shorten(&self.message))
    }
}

impl std::error::Error for Diagnostic {}

const ELLIPSIS: &str = "...";

/// The longest word that is printed in full, in bytes.
const MAX_WORD_BYTES: usize = 500;
/// How many bytes to keep from the start and end of a longer word. The end of a path matters most.
const HEAD_BYTES: usize = 300;
const TAIL_BYTES: usize = 100;

/// The longest line that is printed in full, in bytes.
const MAX_LINE_BYTES: usize = 10_000;

/// Shortens a string for display by eliding the middle of very long words and truncating very long
/// lines.
pub fn shorten(text: &str) -> Cow<'_, str> {
    if text.len() <= MAX_WORD_BYTES {
        return Cow::Borrowed(text);
    }

    let mut short = String::new();
    for line in text.split_inclusive('\n') {
        let start = short.len();
        for word in line.split_inclusive(char::is_whitespace) {
            if short.len() - start > MAX_LINE_BYTES {
                let end = if line.ends_with('\n') { "\n" } else { "" };
                short.push_str(&format!("... (cut: {} bytes in all){end}", line.len()));
                break;
            }
            push_word(word, &mut short);
        }
    }
    Cow::Owned(short)
}

fn push_word(word: &str, short: &mut String) {
    if word.len() <= MAX_WORD_BYTES {
        short.push_str(word);
        return;
    }

    let head = &word[..word.floor_char_boundary(HEAD_BYTES)];
    let tail = &word[word.floor_char_boundary(word.len() - TAIL_BYTES)..];
    short.extend([head, ELLIPSIS, tail]);
}

/// The longest name to find suggestions for, in bytes. The search takes quadratic time.
const MAX_NAME_BYTES: usize = 200;

/// Finds the candidate that is most similar to a misspelt name, if one is similar enough.
///
/// If several candidates are equally similar, the longest is preferred, then the first.
///
/// ```
/// assert_eq!(modelfuzz_syntax::nearest("Nxt", ["Nat", "Next"]), Some("Next"));
/// ```
pub fn nearest<'c>(name: &str, candidates: impl IntoIterator<Item = &'c str>) -> Option<&'c str> {
    if name.len() > MAX_NAME_BYTES {
        return None;
    }

    // Allow one edit, and another for every four characters. At least one character of the name
    // must remain.
    let length = name.chars().count();
    let max_edits = (1 + length / 4).min(length.saturating_sub(1));

    let mut similar = Vec::new();
    for candidate in candidates {
        // A name is never a misspelt operator symbol.
        if is_word(candidate) == is_word(name)
            && let Some(edits) = edit_distance(name, candidate, max_edits)
        {
            similar.push((edits, candidate));
        }
    }

    // Omitting a character is the most common typo, so longer candidates come first.
    similar.sort_by_key(|(edits, candidate)| (*edits, Reverse(candidate.chars().count())));
    similar.first().map(|(_, candidate)| *candidate)
}

/// Returns true for names and options, and false for operator symbols.
fn is_word(text: &str) -> bool {
    let is_name_char = |c: char| c.is_alphanumeric() || c == '_' || c == '!';
    text.starts_with(char::is_alphabetic) || text.chars().all(is_name_char)
}

/// Returns the case-insensitive Levenshtein distance between two strings, if it is at most `max`.
fn edit_distance(from: &str, to: &str, max: usize) -> Option<usize> {
    let from = from.to_lowercase();
    let to = to.to_lowercase();

    // Compare lengths first, because the distance is expensive to compute for long candidates.
    if from.chars().count().abs_diff(to.chars().count()) > max {
        return None;
    }

    let distance = strsim::levenshtein(&from, &to);
    (distance <= max).then_some(distance)
}
