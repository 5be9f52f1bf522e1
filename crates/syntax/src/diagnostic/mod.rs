//! Error messages that show the source line and point at the error, and their hints for misspelt names.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::fmt::Write;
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

    /// Prints the message with its source lines in the style of rustc. The text ends with a newline. Only the first
    /// line of a span is shown.
    pub fn render(&self, sources: &SourceMap) -> String {
        let shown = places(self, sources);
        let gutter = shown
            .iter()
            .map(|place| place.snippet.line)
            .max()
            .unwrap_or(0)
            .to_string()
            .len();
        let mut text = format!("error: {}\n", shorten(&self.message));
        for (index, place) in shown.iter().enumerate() {
            let arrow = if index == 0 { "-->" } else { ":::" };
            // Writing to a string cannot fail.
            let _ = writeln!(
                text,
                "{:gutter$}{arrow} {}:{}:{}",
                "", place.path, place.snippet.line, place.column
            );
            let _ = writeln!(text, "{:gutter$} |", "");
            let _ = writeln!(
                text,
                "{}",
                format!("{:gutter$} | {}", place.snippet.line, place.snippet.text).trim_end()
            );
            for (marks, note) in &place.notes {
                let _ = writeln!(
                    text,
                    "{}",
                    format!("{:gutter$} | {marks} {}", "", shorten(note)).trim_end()
                );
            }
        }
        for note in &self.notes {
            let _ = writeln!(text, "{:gutter$} = note: {}", "", shorten(note));
        }
        text
    }
}

/// A source line to print, with the marks below it.
struct Shown {
    file: FileId,
    path: String,
    column: usize,
    snippet: Snippet,
    /// Each mark with its text.
    notes: Vec<(String, String)>,
}

/// Finds the source lines to print. Places in the same line share it.
fn places(error: &Diagnostic, sources: &SourceMap) -> Vec<Shown> {
    let mut places: Vec<Shown> = Vec::new();
    let primary = error.span.map(|span| (span, '^', ""));
    let labels = error
        .labels
        .iter()
        .map(|(span, text)| (*span, '-', text.as_str()));
    for (span, mark, note) in primary.into_iter().chain(labels) {
        let Some(new) = place(span, mark, note, sources) else {
            continue;
        };
        let same = |old: &&mut Shown| old.file == new.file && old.snippet.line == new.snippet.line;
        match places.iter_mut().find(same) {
            Some(old) if old.snippet.text == new.snippet.text => old.notes.extend(new.notes),
            _ => places.push(new),
        }
    }
    places
}

fn place(span: Span, mark: char, note: &str, sources: &SourceMap) -> Option<Shown> {
    let file = sources.file(span.file)?;
    let snippet = Snippet::new(file, span);
    let (_, column) = file.position(span.start);
    let notes = vec![(snippet.marks(mark), note.to_owned())];
    Some(Shown {
        file: span.file,
        path: file.path.display().to_string(),
        column,
        snippet,
        notes,
    })
}

/// The distance of tab stops, which is also the one that junction lists use.
const TAB: usize = 8;
/// The most columns of a line that are shown before its mark.
const BEFORE: usize = 100;
/// The most columns of a line that are shown from the start of its mark.
const AFTER: usize = 100;
/// The number of bytes that are read on each side of the start of a mark.
const NEAR: usize = 4096;
const CUT: &str = "...";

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
        let text = file.line(line);
        let start = file.line_start(line);
        let marked =
            (span.start as usize).saturating_sub(start)..(span.end as usize).saturating_sub(start);
        let (cells, end) = cells(text, &marked);
        let first = cells
            .iter()
            .find(|cell| cell.marked)
            .map_or(column_of(&cells, end, marked.start), |cell| cell.column);
        let width = cells
            .iter()
            .filter(|cell| cell.marked)
            .map(|cell| cell.width)
            .sum::<usize>();
        Snippet::cut(line, &cells, first, width.max(1))
    }

    /// Cuts a long line down to the columns around the mark.
    fn cut(line: usize, cells: &[Cell], first: usize, width: usize) -> Snippet {
        let from = first.saturating_sub(BEFORE);
        let to = first.saturating_add(AFTER);
        let shown = cells
            .iter()
            .filter(|cell| cell.column >= from && cell.column < to);
        let begin = shown.clone().next().map_or(first, |cell| cell.column);
        let mut text = String::new();
        if begin > 0 {
            text.push_str(CUT);
        }
        let cut = if begin > 0 { CUT.len() } else { 0 };
        for cell in shown {
            // A tab becomes as many blanks as it is wide.
            text.extend(std::iter::repeat_n(
                cell.shown,
                if cell.shown == ' ' { cell.width } else { 1 },
            ));
        }
        if cells.last().is_some_and(|last| last.column >= to) {
            text.push_str(CUT);
        }
        Snippet {
            line,
            text,
            indent: first - begin + cut,
            width: width.min(AFTER),
        }
    }

    /// Returns the line with the marks.
    pub fn marks(&self, mark: char) -> String {
        let blanks = std::iter::repeat_n(' ', self.indent);
        blanks
            .chain(std::iter::repeat_n(mark, self.width))
            .collect()
    }
}

/// Returns the characters near the mark, and the column after the last one. In very long lines the columns are only
/// approximate.
fn cells(text: &str, marked: &Range<usize>) -> (Vec<Cell>, usize) {
    let from = floor_char_boundary(text, marked.start.saturating_sub(NEAR));
    let to = floor_char_boundary(text, marked.start.saturating_add(NEAR));
    let mut column = from;
    let mut cells = Vec::new();
    for (at, character) in text.get(from..to).unwrap_or("").char_indices() {
        let (shown, width) = match character {
            '\t' => (' ', TAB - column % TAB),
            other => other
                .width()
                .map_or(('\u{fffd}', 1), |width| (other, width)),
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

/// Returns the column of a byte outside the marked characters: an empty span, or the end of the line.
fn column_of(cells: &[Cell], end: usize, byte: usize) -> usize {
    cells
        .iter()
        .find(|cell| cell.byte >= byte)
        .map_or(end, |cell| cell.column)
}

/// The longest word that is printed in full, in bytes.
const WORD: usize = 500;
/// How much is printed of the start and of the end of a longer word, in bytes. The end of a path matters most.
const HEAD: usize = 300;
const TAIL: usize = 100;

/// The longest line that is printed in full, in bytes.
const LINE: usize = 10_000;

/// Shortens a text for a message. Cuts the middle out of very long words, and the end off very long lines.
pub fn shorten(text: &str) -> Cow<'_, str> {
    if text.len() <= WORD {
        return Cow::Borrowed(text);
    }
    let mut short = String::new();
    for line in text.split_inclusive('\n') {
        let start = short.len();
        for word in line.split_inclusive(char::is_whitespace) {
            if short.len() - start > LINE {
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
    if word.len() <= WORD {
        return short.push_str(word);
    }
    let tail = word.len() - TAIL;
    short.push_str(
        word.get(..floor_char_boundary(word, HEAD))
            .unwrap_or_default(),
    );
    short.push_str("...");
    short.push_str(
        word.get(floor_char_boundary(word, tail)..)
            .unwrap_or_default(),
    );
}

/// Returns the start of the character that contains this byte, or the end of the text. Replaces
/// `str::floor_char_boundary`, which needs Rust 1.91.
pub fn floor_char_boundary(text: &str, byte: usize) -> usize {
    let byte = byte.min(text.len());
    // A character has at most four bytes.
    (byte.saturating_sub(3)..=byte)
        .rev()
        .find(|at| text.is_char_boundary(*at))
        .unwrap_or(0)
}

/// The longest name for which a similar one is searched, in bytes. The search takes quadratic time.
const LONGEST: usize = 200;

/// Finds the candidate that is most similar to a misspelt name, if one is similar enough.
///
/// Of equally similar candidates, the longest is preferred, then the first.
///
/// ```
/// assert_eq!(modelfuzz_syntax::nearest("Nxt", ["Nat", "Next"]), Some("Next"));
/// ```
pub fn nearest<'c>(name: &str, candidates: impl IntoIterator<Item = &'c str>) -> Option<&'c str> {
    if name.len() > LONGEST {
        return None;
    }
    // At least one character of the name must remain, and a name never becomes an operator symbol.
    let allowed = (1 + name.chars().count() / 4).min(name.chars().count().saturating_sub(1));
    let alike = candidates
        .into_iter()
        .filter(|candidate| is_word(candidate) == is_word(name));
    let close = alike
        .filter_map(|candidate| edits(name, candidate, allowed).map(|edits| (edits, candidate)));
    // Leaving out a character is the most common mistake, so longer candidates come first.
    close
        .min_by_key(|(edits, candidate)| (*edits, Reverse(candidate.chars().count())))
        .map(|(_, candidate)| candidate)
}

/// Returns true for names and options, and false for operator symbols.
fn is_word(text: &str) -> bool {
    text.chars()
        .all(|c| c.is_alphanumeric() || c == '_' || c == '!')
        || text.chars().next().is_some_and(char::is_alphabetic)
}

/// Returns the Levenshtein distance of two texts, ignoring case, if it is at most `allowed`.
fn edits(from: &str, to: &str, allowed: usize) -> Option<usize> {
    let (from, to) = (from.to_lowercase(), to.to_lowercase());
    // The length alone rejects long candidates, for which the distance would take long to compute.
    let close = from.chars().count().abs_diff(to.chars().count()) <= allowed;
    close
        .then(|| strsim::levenshtein(&from, &to))
        .filter(|edits| *edits <= allowed)
}
