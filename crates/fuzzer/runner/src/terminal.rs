//! Standard output and standard error, with colour when they are terminals.
//!
//! Messages are built as plain text, because most of them also end up in files and test output.
//! Labels such as `error:` and `failure:` are coloured here, on their way to the terminal.

use std::fmt::{self, Display};
use std::io::{self, IsTerminal, Write};
use std::sync::OnceLock;

use anstream::{AutoStream, ColorChoice};
use anstyle::AnsiColor;
use modelfuzz_report::printable;

use crate::{json, progress};

/// The labels that are highlighted at the start of a line.
const LABELS: [(&str, AnsiColor); 15] = [
    ("error:", AnsiColor::Red),
    ("failure:", AnsiColor::Red),
    ("FAILURE ", AnsiColor::Red),
    ("PROBLEM ", AnsiColor::Red),
    ("UNKNOWN ", AnsiColor::Yellow),
    ("warning:", AnsiColor::Yellow),
    ("modelfuzz: warning:", AnsiColor::Yellow),
    ("unknown:", AnsiColor::Yellow),
    ("note:", AnsiColor::Cyan),
    ("help:", AnsiColor::Cyan),
    ("ok:", AnsiColor::Green),
    ("ok  ", AnsiColor::Green),
    ("minimise:", AnsiColor::Green),
    ("replay:", AnsiColor::Green),
    ("report:", AnsiColor::Green),
];

/// Whether each [`Stream`] uses colour. Unit tests never set this, so their output stays plain.
static HAS_COLOUR: OnceLock<[bool; 2]> = OnceLock::new();

/// Enables colour on terminals, honouring `NO_COLOR` and `CLICOLOR_FORCE`. Call this from `main`.
pub fn detect_colour() {
    let choices = [
        AutoStream::choice(&io::stdout()),
        AutoStream::choice(&io::stderr()),
    ];
    HAS_COLOUR.get_or_init(|| choices.map(|choice| choice != ColorChoice::Never));
}

/// Prints to [`Stream::Stderr`]. Unlike `eprint!`, this does not panic on a closed pipe.
pub fn print_message(text: impl Display) {
    let _ = write!(Stream::Stderr, "{text}");
}

/// Prints a warning, or has the parent process print it. A job's own output may go to a file, where a
/// warning that it checked nothing must not stay buried.
pub fn warn(text: impl Display) {
    #[cfg(target_os = "linux")]
    {
        use crate::child::{Message, has_parent, send};
        if has_parent() && send(&Message::Warning(text.to_string())).is_ok() {
            return;
        }
    }
    json::update(|results| results.warnings.push(text.to_string()));
    print_message(format_args!("modelfuzz: warning: {text}\n"));
}

/// A standard stream that erases the status line before it writes, and highlights labels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stream {
    /// Standard output, for results.
    Stdout,
    /// Standard error, for messages.
    Stderr,
}

impl Stream {
    fn is_terminal(self) -> bool {
        match self {
            Stream::Stdout => io::stdout().is_terminal(),
            Stream::Stderr => io::stderr().is_terminal(),
        }
    }

    /// Returns whether text for this stream may contain ANSI colours.
    pub fn has_colour(self) -> bool {
        HAS_COLOUR
            .get()
            .is_some_and(|streams| streams[self as usize])
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        progress::erase_line();

        #[cfg(target_os = "linux")]
        if let (Stream::Stderr, Some(mut file)) = (*self, crate::fuzz::standard_error::kept()) {
            return file.write(bytes);
        }

        // Without colour, anstream would strip control characters from results.
        match self {
            Stream::Stdout if self.has_colour() => anstream::stdout().write(bytes),
            Stream::Stderr if self.has_colour() => anstream::stderr().write(bytes),
            Stream::Stdout => io::stdout().write(bytes),
            Stream::Stderr => io::stderr().write(bytes),
        }
    }

    fn write_fmt(&mut self, arguments: fmt::Arguments<'_>) -> io::Result<()> {
        let mut text = arguments.to_string();
        if self.is_terminal() {
            text = without_commands(&text);
        }
        if self.has_colour() {
            text = text.split_inclusive('\n').map(highlight).collect();
        }
        self.write_all(text.as_bytes())
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Stream::Stdout => io::stdout().flush(),
            Stream::Stderr => io::stderr().flush(),
        }
    }
}

/// Replaces all control characters except those that select a colour. Any message may quote a server
/// or a file.
fn without_commands(text: &str) -> String {
    let mut pieces = text.split("\x1b[");
    let mut safe = printable(pieces.next().expect("`split` is never empty"));

    for piece in pieces {
        let command = piece.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';');
        safe += if command.starts_with('m') {
            "\x1b["
        } else {
            "\u{fffd}["
        };
        safe += &printable(piece);
    }
    safe
}

fn highlight(line: &str) -> String {
    for (label, colour) in LABELS {
        if line.trim_start().starts_with(label) {
            let style = colour.on_default().bold();
            return line.replacen(label, &format!("{style}{label}{style:#}"), 1);
        }
    }
    line.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_reach_a_terminal() {
        let shown = without_commands("\x1b[1;31mred\n\x1b]0;title\x07\x1b[2J\u{9b}\r");
        assert_eq!(
            shown.replace('\u{fffd}', "?"),
            "\x1b[1;31mred\n?]0;title??[2J??"
        );
    }
}
