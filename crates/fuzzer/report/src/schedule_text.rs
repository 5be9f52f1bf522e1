//! Tells text schedules from binary ones, and decodes them.
//!
//! Every byte string is a binary schedule, so a text that is mistaken for one runs other choices, and probably passes.

use std::borrow::Cow;
use std::path::Path;

use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::text::TextFormat;

use crate::repro_file::{MAGIC, ReproFile, ReproFileError};

const BYTE_ORDER_MARK: &str = "\u{feff}";
const UTF16_MARKS: [&[u8]; 2] = [b"\xff\xfe", b"\xfe\xff"];

/// The length of the shortest hash in a name that a fuzzer gives to its inputs.
const HASH_DIGITS: usize = 16;

/// The starts of header lines that change what a schedule tests, or what it takes to pass.
const HEADER_LINES: [&str; 5] = [
    "# modelfuzz schedule",
    "# nodes ",
    "# options ",
    "# defaults ",
    "# finding ",
];

impl ReproFile {
    /// Returns whether a file starts with the line that announces a header.
    pub fn has_header(bytes: &[u8]) -> bool {
        let bytes = bytes
            .strip_prefix(BYTE_ORDER_MARK.as_bytes())
            .unwrap_or(bytes);
        bytes.starts_with(MAGIC.as_bytes())
    }

    /// Returns whether a file is meant as a text schedule, valid or not.
    pub fn is_text(path: &Path, bytes: &[u8], faults: FaultTable) -> bool {
        let text = String::from_utf8_lossy(bytes);
        // This crate is not optimised, and a search for one character is much faster than one for either.
        let lines = text.trim_start_matches(BYTE_ORDER_MARK).split('\n');
        let lines = lines.flat_map(|line| line.split('\r'));
        let mut first_words = lines.filter_map(|line| line.split_whitespace().next());

        path.extension()
            .is_some_and(|it| it.eq_ignore_ascii_case("txt"))
            || ReproFile::has_header(bytes)
            || first_words.any(|word| faults.kind(word).is_some())
    }

    /// Returns whether a file holds text of any kind. A fuzzer's input may do so by chance, and does not count.
    pub fn is_any_text(path: &Path, bytes: &[u8]) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let mut digits = name.split(|c: char| !c.is_ascii_hexdigit());
        let is_printable = |byte: &u8| !byte.is_ascii_control() || byte.is_ascii_whitespace();

        !digits.any(|run| run.len() >= HASH_DIGITS)
            && (UTF16_MARKS.iter().any(|mark| bytes.starts_with(mark))
                || !bytes.trim_ascii().is_empty() && bytes.iter().all(is_printable))
    }

    /// Returns the text of a file, without its byte order mark and with lines that [`str::lines`] can split.
    ///
    /// # Errors
    ///
    /// Fails if the file is not UTF-8.
    pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, ReproFileError> {
        let text = str::from_utf8(bytes).map_err(ReproFileError::Encoding)?;
        let text = text.trim_start_matches(BYTE_ORDER_MARK);

        Ok(if text.contains('\n') {
            text.into()
        } else {
            text.replace('\r', "\n").into()
        })
    }

    /// Parses a file in a corpus. Returns `None` if it is a binary schedule.
    ///
    /// # Errors
    ///
    /// Fails like [`ReproFile::from_text`].
    pub fn from_bytes(
        path: &Path,
        bytes: &[u8],
        format: &TextFormat,
    ) -> Result<Option<ReproFile>, ReproFileError> {
        ReproFile::is_text(path, bytes, format.faults)
            .then(|| ReproFile::from_text(bytes, format))
            .transpose()
    }

    /// Parses a text schedule, which may be bare choices.
    ///
    /// # Errors
    ///
    /// Fails like [`ReproFile::parse`], and if a file without a header has header lines or no choices.
    pub fn from_text(bytes: &[u8], format: &TextFormat) -> Result<ReproFile, ReproFileError> {
        let text = ReproFile::decode(bytes)?;
        if ReproFile::has_header(bytes) {
            return ReproFile::parse(&text, format);
        }

        // As a mere comment, `# nodes 5` would let the schedule pass on a smaller cluster.
        let lines = text.lines().map(str::trim);
        let mut head = lines.take_while(|line| line.is_empty() || line.starts_with('#'));
        let is_header = |line: &&str| HEADER_LINES.iter().any(|start| line.starts_with(start));
        if let Some(line) = head
            .find(is_header)
            .or_else(|| text.lines().find(|it| is_setting(it)))
        {
            return Err(ReproFileError::NoHeader(line.to_owned()));
        }

        // This may be all that is left of a stored failure.
        let schedule = format.parse(&text).map_err(ReproFileError::Schedule)?;
        if schedule.0.is_empty() {
            return Err(ReproFileError::NoChoices);
        }
        Ok(ReproFile::default().with_schedule(schedule))
    }

    /// Returns whether a person has written the choices, so that each must happen as it stands.
    pub fn is_hand_written(&self) -> bool {
        self.steps.is_empty() && self.script.is_none() && self.failure.is_none()
    }
}

/// Returns whether a comment is meant to set the nodes or the options, however it is spelt.
pub(crate) fn is_setting(line: &str) -> bool {
    let Some(comment) = line.trim().strip_prefix('#') else {
        return false;
    };

    let comment = comment.to_ascii_lowercase().replace([':', '='], " ");
    match Vec::from_iter(comment.split_whitespace())[..] {
        ["nodes", count] => count.parse::<u64>().is_ok(),
        ["options", first, ..] => first.starts_with("--"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str, bytes: &[u8]) -> Result<Option<String>, String> {
        let file = ReproFile::from_bytes(name.as_ref(), bytes, &TextFormat::default());
        let file = file.map_err(|error| error.to_string())?;
        Ok(file.map(|file| format!("{:?} {}", file.nodes, file.schedule)))
    }

    #[test]
    fn byte_order_marks_and_line_ends_change_nothing() {
        for clean in [
            "# a\nheal\n",
            "# modelfuzz schedule, format 1\n# nodes 5\nheal\n",
        ] {
            let expected = read("a", clean.as_bytes());
            assert!(matches!(expected, Ok(Some(_))));

            for end in ["\n", "\r\n", "\r"] {
                for mark in ["", BYTE_ORDER_MARK] {
                    let text = format!("{mark}{}", clean.replace('\n', end));
                    assert_eq!(read("a", text.as_bytes()), expected, "{text:?}");
                }
            }
        }
    }

    #[test]
    fn a_broken_text_is_never_read_as_binary() {
        let header = "# modelfuzz schedule, format 1\n";
        for (name, bytes, cause) in [
            ("a", &b"# caf\xe9\nheal\n"[..], "UTF-8"),
            ("a.TXT", b"\xff\xfeh\0e\0a\0l\0", "UTF-8"),
            ("a.txt", b"{\"crash\": 1}", "line 1, column 1"),
            ("a.txt", b"# heal\n", "no choices"),
            ("a", b"# nodes 5\nheal", "does not start with a header"),
            ("a", b"heal\n#Nodes: 5", "does not start with a header"),
            (
                "a",
                format!("{header}heal\n# nodes 5").as_bytes(),
                "would be ignored",
            ),
            (
                "a",
                format!("{header}# Nodes = 5\nheal").as_bytes(),
                "would be ignored",
            ),
        ] {
            let error = read(name, bytes).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }

    #[test]
    fn only_a_fuzzer_may_name_text_as_a_binary_schedule() {
        let is_text = |name: &str, bytes: &[u8]| ReproFile::is_any_text(name.as_ref(), bytes);
        assert!(is_text("trace.json", b"{}\n") && is_text("a", b"\xff\xfeh\0"));
        assert!(!is_text("crash-adc83b19e793491b", b"a") && !is_text("a", &[0; 16]));
    }
}
