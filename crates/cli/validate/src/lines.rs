//! Reads the lines of a log, and reports files that are not UTF-8 text.

use std::fmt;
use std::io::{self, BufRead, Read};
use std::rc::Rc;

/// The longest line, in bytes. It limits the memory for input that has no line breaks.
const MAX_LINE: u64 = 16 << 20;

/// The magic numbers of gzip, zstd, bzip2 and xz.
const COMPRESSED: [&[u8]; 4] = [b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"BZh", b"\xfd7zXZ"];

/// The byte order marks of UTF-16.
const UTF16_MARKS: [&[u8]; 2] = [b"\xff\xfe", b"\xfe\xff"];

/// The byte order mark of UTF-8.
const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// An error in a log, such as a line that is not JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputError {
    /// The log name.
    pub log: String,
    /// The line number, starting at 1, or `None` if the error concerns the whole log.
    pub line: Option<u64>,
    /// What went wrong.
    pub message: String,
    /// How to fix it.
    pub help: String,
}

impl InputError {
    /// Creates an error that concerns a whole log.
    pub(crate) fn new(log: &str, message: &str, help: &str) -> InputError {
        InputError {
            log: log.to_owned(),
            line: None,
            message: message.to_owned(),
            help: help.to_owned(),
        }
    }

    pub(crate) fn unreadable(log: &str, error: &io::Error) -> InputError {
        let message = format!("could not read the log: {error}");
        let help = "check that the path refers to a readable file";
        InputError::new(log, &message, help)
    }
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.log)?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        write!(f, ": {}\nhelp: {}", self.message, self.help)
    }
}

impl std::error::Error for InputError {}

/// An error in a log line, without its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineError {
    /// What went wrong.
    pub message: String,
    /// How to fix it.
    pub help: String,
}

impl LineError {
    pub(crate) fn new(message: impl Into<String>, help: impl Into<String>) -> LineError {
        LineError {
            message: message.into(),
            help: help.into(),
        }
    }

    /// Adds the line's location.
    pub(crate) fn at(self, log: &str, line: u64) -> InputError {
        InputError {
            log: log.to_owned(),
            line: Some(line),
            message: self.message,
            help: self.help,
        }
    }
}

impl fmt::Display for LineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\nhelp: {}", self.message, self.help)
    }
}

impl std::error::Error for LineError {}

/// A log, read line by line.
pub(crate) struct Lines<'r> {
    pub log: Rc<str>,
    input: Box<dyn BufRead + 'r>,
    buffer: Vec<u8>,
    /// The number of the last line.
    pub number: u64,
}

/// One line, without its line break.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Line<'l> {
    pub text: &'l str,
    /// Whether the line ends with a line break. Only the last line may lack one.
    pub is_complete: bool,
}

impl<'r> Lines<'r> {
    pub fn new(log: &str, input: Box<dyn BufRead + 'r>) -> Lines<'r> {
        Lines {
            log: log.into(),
            input,
            buffer: Vec::new(),
            number: 0,
        }
    }

    /// Returns the next line that is not blank, or `None` at the end.
    ///
    /// # Errors
    ///
    /// Fails if the log cannot be read, or if the line is not UTF-8 or very long.
    pub fn next(&mut self) -> Result<Option<Line<'_>>, InputError> {
        loop {
            self.buffer.clear();
            let read = (&mut self.input)
                .take(MAX_LINE)
                .read_until(b'\n', &mut self.buffer);
            match read {
                Ok(0) => return Ok(None),
                Ok(_) => self.number += 1,
                Err(error) => return Err(InputError::unreadable(&self.log, &error)),
            }

            if !self.buffer.trim_ascii().is_empty() {
                break;
            }
        }

        self.check().map_err(|error| self.error(error))?;

        let is_complete = self.buffer.ends_with(b"\n");
        // Some programs start a file with a byte order mark.
        let bytes = self.buffer.strip_prefix(UTF8_MARK).unwrap_or(&self.buffer);
        match std::str::from_utf8(bytes) {
            Ok(text) => Ok(Some(Line {
                text: text.trim_end_matches(['\n', '\r']),
                is_complete,
            })),
            Err(error) => {
                let byte = error.valid_up_to() + 1;
                let message = format!("byte {byte} of this line is not valid UTF-8");
                let help = "write the log as UTF-8, or convert it: \
                            iconv -f LATIN1 -t UTF-8 FILE > NEW_FILE";
                Err(self.error(LineError::new(message, help)))
            }
        }
    }

    /// Reports lines that are too long, and the first bytes of files that are not text.
    fn check(&self) -> Result<(), LineError> {
        if self.buffer.len() as u64 >= MAX_LINE {
            let message = format!("this line is longer than {} MiB", MAX_LINE >> 20);
            return Err(LineError::new(message, "write one event per line"));
        }

        if self.file_starts_with(&COMPRESSED) {
            return Err(LineError::new(
                "the file is compressed",
                "decompress it first, for example: zcat FILE | modelfuzz validate SPEC.tla -",
            ));
        }

        // In UTF-16, each ASCII character has a zero byte.
        let has_zero = self.buffer.iter().take(64).any(|byte| *byte == 0);
        if has_zero || self.file_starts_with(&UTF16_MARKS) {
            return Err(LineError::new(
                "the file is not UTF-8 but probably UTF-16",
                "convert it: iconv -f UTF-16 -t UTF-8 FILE > NEW_FILE",
            ));
        }
        Ok(())
    }

    fn file_starts_with(&self, marks: &[&[u8]]) -> bool {
        self.number == 1 && marks.iter().any(|mark| self.buffer.starts_with(mark))
    }

    /// Adds the location of the last line to an error.
    pub fn error(&self, error: LineError) -> InputError {
        error.at(&self.log, self.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Result<Vec<(String, bool)>, String> {
        let mut lines = Lines::new("a.log", Box::new(bytes));
        let mut all = Vec::new();
        while let Some(line) = lines.next().map_err(|error| error.to_string())? {
            all.push((line.text.to_owned(), line.is_complete));
        }
        Ok(all)
    }

    #[test]
    fn lines_have_no_line_breaks_and_are_not_blank() {
        let lines = read(b"\xef\xbb\xbfone\r\n\n  \ntwo").unwrap();
        assert_eq!(lines, [("one".to_owned(), true), ("two".to_owned(), false)]);
    }

    #[test]
    fn other_encodings_are_reported_with_a_command_that_converts_them() {
        let cases: [(&[u8], &str, &str); 5] = [
            (
                b"one\ntw\xe9\n",
                "a.log:2: byte 3 of this line is not valid UTF-8",
                "iconv -f LATIN1",
            ),
            (
                b"\xff\xfe{\0}\0\n\0",
                "a.log:1: the file is not UTF-8 but probably UTF-16",
                "iconv -f UTF-16",
            ),
            (
                b"{\0}\0\n\0",
                "a.log:1: the file is not UTF-8 but probably UTF-16",
                "iconv -f UTF-16",
            ),
            (
                b"\x1f\x8b\x08\0abc",
                "a.log:1: the file is compressed",
                "zcat",
            ),
            (
                &vec![b'x'; 17 << 20],
                "a.log:1: this line is longer than 16 MiB",
                "one event per line",
            ),
        ];

        for (bytes, message, help) in cases {
            let error = read(bytes).unwrap_err();
            assert!(
                error.starts_with(message) && error.contains(help),
                "{error}"
            );
        }
    }

    #[test]
    fn only_the_first_line_can_mark_a_compressed_file() {
        assert_eq!(read(b"one\nBZh\n").unwrap().len(), 2);
    }
}
