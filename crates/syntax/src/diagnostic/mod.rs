//! Error messages that show the source line and point at the error, and their hints for misspelt
//! names.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::fmt;
use std::ops::Range;

use unicode_width::UnicodeWidthChar;

use crate::source::{FileId, SourceFile, SourceMap, Span};

#[cfg(test)]
mod tests;

/// An error in a spec or its configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The error, with the value that was found and what was expected.
    pub message: String,
    /// The place of the error, or `None` if it has none (for example, if a file cannot be read).
    pub span: Option<Span>,
    /// Further places, each with a text that explains it.
    pub labels: Vec<(Span, String)>,
    /// Advice and further facts, printed below the source lines.
    pub notes: Vec<String>,
}

impl Diagnostic {
    /// Creates an error at a place.
    pub fn new(span: Span, message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            message: message.into(),
            span: Some(span),
            labels: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Creates an error without a place.
    pub fn nowhere(message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            message: message.into(),
            span: None,
            labels: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Adds a further place with a text that explains it.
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

    /// Adds a note with the candidate that is most similar to a misspelt name, if there is one.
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

    /// Prints the message with its source lines in the style of rustc. The text ends with a
    /// newline. Only the first line of a span is shown.
    pub fn render(&self, sources: &SourceMap) -> String {
        let places = self.marked_lines(sources);
        let last_line = places.iter().map(|place| place.snippet.line).max();
        let width = last_line.unwrap_or(0).to_string().len();
        let gutter = " ".repeat(width);

        let mut text = format!("error: {}\n", shorten(&self.message));
        for (index, place) in places.iter().enumerate() {
            let arrow = if index == 0 { "-->" } else { ":::" };
            let line = place.snippet.line;
            text += &format!("{gutter}{arrow} {}:{line}:{}\n", place.path, place.column);
            text += &format!("{gutter} |\n");

            text += format!("{line:width$} | {}", place.snippet.text).trim_end();
            text.push('\n');

            for (marks, note) in &place.notes {
                text += format!("{gutter} | {marks} {}", shorten(note)).trim_end();
                text.push('\n');
            }
        }

        for note in &self.notes {
            text += &format!("{gutter} = note: {}\n", shorten(note));
        }
        text
    }

    /// Finds the source lines to print. Places in the same line share this line.
    fn marked_lines(&self, sources: &SourceMap) -> Vec<MarkedLine> {
        let mut lines = Vec::new();
        if let Some(span) = self.span {
            lines.extend(MarkedLine::new(span, '^', "", sources));
        }

        for (span, note) in &self.labels {
            let Some(new) = MarkedLine::new(*span, '-', note, sources) else {
                continue;
            };

            let same_line = lines.iter_mut().find(|old| {
                old.file == new.file && old.path == new.path && old.snippet.line == new.snippet.line
            });
            match same_line {
                // A long line is cut around each mark, so the two texts can differ.
                Some(old) if old.snippet.text == new.snippet.text => old.notes.extend(new.notes),
                _ => lines.push(new),
            }
        }
        lines
    }
}

/// Prints only the message. [`Diagnostic::render`] also prints the source lines and the notes.
impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shorten(&self.message))
    }
}

impl std::error::Error for Diagnostic {}

/// A source line to print, with the marks below it.
struct MarkedLine {
    file: FileId,
    path: String,
    column: usize,
    snippet: Snippet,
    /// Each mark with its text.
    notes: Vec<(String, String)>,
}

impl MarkedLine {
    /// Marks a span. Returns `None` if `sources` does not have the file of the span.
    fn new(span: Span, mark: char, note: &str, sources: &SourceMap) -> Option<MarkedLine> {
        let (file, span) = sources.locate(span)?;
        let (_, column) = file.position(span.start);
        let snippet = Snippet::new(file, span);

        Some(MarkedLine {
            file: span.file,
            path: file.path.display().to_string(),
            column,
            notes: vec![(snippet.marks(mark), note.to_owned())],
            snippet,
        })
    }
}

/// The distance of tab stops, which is also the one that junction lists use.
const TAB_WIDTH: usize = 8;
/// The most columns of a line that are shown before its mark.
const MAX_COLUMNS_BEFORE: usize = 100;
/// The most columns of a line that are shown from the start of its mark.
const MAX_COLUMNS_AFTER: usize = 100;
/// The number of bytes that are read on each side of the start of a mark.
const CONTEXT_BYTES: usize = 4096;
const ELLIPSIS: &str = "...";

/// The first line of a span, ready to print.
#[derive(Debug, PartialEq, Eq)]
struct Snippet {
    /// Its number, counted from 1.
    pub line: usize,
    /// Its text, with tabs and control characters replaced.
    pub text: String,
    /// The number of columns before the mark.
    pub indent: usize,
    /// The number of columns of the mark, at least one.
    pub width: usize,
}

/// A character and its place in the line.
struct Cell {
    shown: char,
    width: usize,
    column: usize,
    byte: usize,
    marked: bool,
}

impl Snippet {
    /// Finds the first line of a span.
    pub fn new(file: &SourceFile, span: Span) -> Snippet {
        let (line, _) = file.position(span.start);
        let line_start = file.line_start(line);
        let start = span.start as usize - line_start;
        let end = (span.end as usize).saturating_sub(line_start);
        let (cells, end_column) = cells(file.line(line), &(start..end));

        // A span can start after the last character, for example at the end of the file.
        let first_cell = cells.iter().find(|cell| cell.byte >= start);
        let first = first_cell.map_or(end_column, |cell| cell.column);

        let marked = cells.iter().filter(|cell| cell.marked);
        let width: usize = marked.map(|cell| cell.width).sum();
        Snippet::cut(line, &cells, first, width.max(1))
    }

    /// Cuts a long line down to the columns around the mark.
    fn cut(line: usize, cells: &[Cell], first: usize, width: usize) -> Snippet {
        let from = first.saturating_sub(MAX_COLUMNS_BEFORE);
        let to = first.saturating_add(MAX_COLUMNS_AFTER);
        let shown = cells
            .iter()
            .filter(|cell| cell.column >= from && cell.column < to);
        let begin = shown.clone().next().map_or(first, |cell| cell.column);

        let mut text = String::new();
        if begin > 0 {
            text.push_str(ELLIPSIS);
        }
        let indent = text.len() + first - begin;

        for cell in shown {
            // A tab becomes as many blanks as it is wide.
            let count = if cell.shown == ' ' { cell.width } else { 1 };
            text.extend(std::iter::repeat_n(cell.shown, count));
        }
        if cells.last().is_some_and(|last| last.column >= to) {
            text.push_str(ELLIPSIS);
        }

        Snippet {
            line,
            text,
            indent,
            width: width.min(MAX_COLUMNS_AFTER),
        }
    }

    /// Returns the line with the marks.
    pub fn marks(&self, mark: char) -> String {
        " ".repeat(self.indent) + &mark.to_string().repeat(self.width)
    }
}

/// Returns the characters near the mark, and the column after the last one. In very long lines the
/// columns are only approximate.
fn cells(text: &str, marked: &Range<usize>) -> (Vec<Cell>, usize) {
    let from = floor_char_boundary(text, marked.start.saturating_sub(CONTEXT_BYTES));
    let to = floor_char_boundary(text, marked.start.saturating_add(CONTEXT_BYTES));
    // The skipped start of a very long line counts one column for each byte.
    let mut column = from;
    let mut cells = Vec::new();

    for (at, character) in text[from..to].char_indices() {
        let (shown, width) = match (character, character.width()) {
            ('\t', _) => (' ', TAB_WIDTH - column % TAB_WIDTH),
            (_, Some(width)) => (character, width),
            // Control characters must not reach the terminal.
            (_, None) => (char::REPLACEMENT_CHARACTER, 1),
        };

        cells.push(Cell {
            shown,
            width,
            column,
            byte: from + at,
            marked: marked.contains(&(from + at)),
        });
        column += width;
    }
    (cells, column)
}

/// The longest word that is printed in full, in bytes.
const MAX_WORD_BYTES: usize = 500;
/// How much is printed of the start and of the end of a longer word, in bytes. The end of a path
/// matters most.
const HEAD_BYTES: usize = 300;
const TAIL_BYTES: usize = 100;

/// The longest line that is printed in full, in bytes.
const MAX_LINE_BYTES: usize = 10_000;

/// Shortens a text for a message. Cuts the middle out of very long words, and the end off very long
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

    let head = &word[..floor_char_boundary(word, HEAD_BYTES)];
    let tail = &word[floor_char_boundary(word, word.len() - TAIL_BYTES)..];
    short.extend([head, ELLIPSIS, tail]);
}

/// Returns the start of the character that contains this byte, or the end of the text. Replaces
/// `str::floor_char_boundary`, which needs Rust 1.91.
pub fn floor_char_boundary(text: &str, byte: usize) -> usize {
    let mut start = byte.min(text.len());
    while !text.is_char_boundary(start) {
        start -= 1;
    }
    start
}

/// The longest name for which a similar one is searched, in bytes. The search takes quadratic time.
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

    // Leaving out a character is the most common mistake, so longer candidates come first.
    similar.sort_by_key(|(edits, candidate)| (*edits, Reverse(candidate.chars().count())));
    similar.first().map(|(_, candidate)| *candidate)
}

/// Returns true for names and options, and false for operator symbols.
fn is_word(text: &str) -> bool {
    let is_name_char = |c: char| c.is_alphanumeric() || c == '_' || c == '!';
    text.starts_with(char::is_alphabetic) || text.chars().all(is_name_char)
}

/// Returns the Levenshtein distance of two texts, ignoring case, if it is at most `max`.
fn edit_distance(from: &str, to: &str, max: usize) -> Option<usize> {
    let from = from.to_lowercase();
    let to = to.to_lowercase();

    // The length alone rejects long candidates, for which the distance would take long to compute.
    if from.chars().count().abs_diff(to.chars().count()) > max {
        return None;
    }

    let distance = strsim::levenshtein(&from, &to);
    (distance <= max).then_some(distance)
}
