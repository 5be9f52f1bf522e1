//! Dictionaries: sequences of choices with which the search starts some schedules and tails.
//!
//! ```text
//! # timeout n1
//! "\x40\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
//! ```
//!
//! This is libFuzzer's dictionary format, and libFuzzer reads the same file. Each entry holds
//! encoded choices; the comments are ignored.

use std::path::Path;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_core::schedule::text::TextFormat;

use crate::{CommandError, files, warn};

/// Formats an entry with a leading blank line, ready to be appended to a dictionary.
pub fn entry(schedule: &Schedule, format: &TextFormat) -> String {
    let mut text = "\n".to_owned();
    for choice in &schedule.0 {
        push_line!(text, "# {}", format.show(*choice));
    }

    let bytes = schedule.to_bytes();
    let escaped: String = bytes.iter().map(|byte| format!("\\x{byte:02x}")).collect();
    push_line!(text, "\"{escaped}\"");
    text
}

/// Reads a dictionary's entries. It may be shared with other fuzz targets, so entries that are not whole choices only
/// cause a warning.
///
/// # Errors
///
/// Returns an error if the file cannot be read or a line is not an entry.
pub fn read(path: &Path) -> Result<Vec<Schedule>, CommandError> {
    files::regular(path)?;
    let text =
        std::fs::read_to_string(path).map_err(|error| CommandError::unreadable(path, error))?;

    let (mut entries, mut foreign) = (Vec::new(), Vec::new());
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let entry = parse_line(line).map_err(|reason| {
            CommandError::usage(format!(
                "{}:{number}: {reason}\n\
                 help: `modelfuzz replay TARGET FILE --format=dictionary` prints an entry",
                path.display()
            ))
        })?;
        if entry.is_empty() || !entry.len().is_multiple_of(CHOICE_BYTES) {
            foreign.push((number, entry.len()));
        } else {
            entries.push(Schedule::from_bytes(&entry, usize::MAX));
        }
    }

    if let Some((number, length)) = foreign.first() {
        warn(format_args!(
            "{}:{number}: the entry has {length} bytes, but each choice needs {CHOICE_BYTES}; \
             skipping all such entries, {} in total",
            path.display(),
            foreign.len()
        ));
    }
    Ok(entries)
}

/// Parses a line of the form `name="bytes"`. The name is optional.
fn parse_line(line: &str) -> Result<Vec<u8>, &'static str> {
    let quoted = line.strip_suffix('"').and_then(|line| line.split_once('"'));
    let bytes = quoted.and_then(|(_, text)| unescape(text.as_bytes()));
    bytes.ok_or(r"expected a quoted string, with escapes such as `\x40`")
}

/// Replaces the escapes `\\`, `\"` and `\xAB`. Returns `None` for other escapes.
fn unescape(mut text: &[u8]) -> Option<Vec<u8>> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);

    let mut bytes = Vec::new();
    loop {
        let (byte, rest) = match text {
            [] => return Some(bytes),
            [b'\\', b'x', high, low, rest @ ..] => (16 * digit(high)? + digit(low)?, rest),
            [b'\\', byte @ (b'\\' | b'"'), rest @ ..] => (*byte, rest),
            [b'\\', ..] => return None,
            [byte, rest @ ..] => (*byte, rest),
        };
        bytes.push(byte);
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_bytes_of_an_entry_survive() {
        for byte in 0..=255 {
            let schedule = Schedule::from_bytes(&[byte; 2 * CHOICE_BYTES], usize::MAX);
            let text = entry(&schedule, &TextFormat::default());
            assert_eq!(
                parse_line(text.lines().last().unwrap()),
                Ok(schedule.to_bytes())
            );
        }
    }

    #[test]
    fn an_entry_can_have_a_name_and_plain_characters() {
        let entry = parse_line(r#"start="@\"\\aaaaaaaaaaaaa""#).unwrap();
        assert_eq!(Schedule::from_bytes(&entry, 9).to_string(), "timeout n35");
    }

    #[test]
    fn other_lines_are_errors() {
        for line in ["timeout n1", r#""\x4""#, r#""\n234567""#] {
            assert!(parse_line(line).is_err(), "{line}");
        }
    }

    #[test]
    fn entries_for_other_fuzz_targets_are_skipped() {
        let schedule: Schedule = "timeout n1".parse().unwrap();
        let ours = entry(&schedule, &TextFormat::default());

        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("\"EXTENDS\"\n\"\"\n{ours}")).unwrap();
        assert_eq!(read(file.path()).unwrap(), [schedule]);
    }
}
