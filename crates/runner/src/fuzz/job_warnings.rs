//! Extracts warnings from job output so that the parent process can show them.
//!
//! A warning may reveal that a job checked nothing, so it must not stay buried in a file.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use crate::fuzz::status::COUNTERS_WARNING;

/// The prefixes of modelfuzz's warnings and of libFuzzer's unrecognised-flag warning.
const STARTS: [&str; 2] = ["modelfuzz: warning: ", "WARNING: unrecognized flag"];

/// The output of a job that may still be running.
pub(crate) struct Output {
    reader: BufReader<File>,
    /// A partially written line.
    line: Vec<u8>,
}

impl Output {
    /// Opens the file to which a job writes.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be opened.
    pub(crate) fn open(path: &Path) -> io::Result<Output> {
        Ok(Output {
            reader: BufReader::new(File::open(path)?),
            line: Vec::new(),
        })
    }

    /// Returns the warnings since the last call that are not in `shown`, and adds them to `shown`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read.
    pub(crate) fn new_warnings(&mut self, shown: &mut BTreeSet<String>) -> io::Result<Vec<String>> {
        let mut warnings = Vec::new();
        loop {
            self.reader.read_until(b'\n', &mut self.line)?;
            if !self.line.ends_with(b"\n") {
                return Ok(warnings);
            }

            let line = String::from_utf8_lossy(&self.line).into_owned();
            self.line.clear();

            // The system writes to the same file, and it may have left its last line unfinished.
            let Some(offset) = STARTS.iter().find_map(|start| line.find(start)) else {
                continue;
            };
            let warning = &line[offset..];

            // The parent process has its own warning about the counters.
            if !COUNTERS_WARNING.starts_with(warning) && shown.insert(warning.to_owned()) {
                warnings.push(warning.trim_start_matches("modelfuzz: ").to_owned());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn each_complete_warning_is_returned_once() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let mut output = Output::open(file.path()).unwrap();
        let mut shown = BTreeSet::new();
        let mut write = |text: &str| {
            file.write_all(text.as_bytes()).unwrap();
            output.new_warnings(&mut shown).unwrap()
        };

        assert!(write("a line of the system\nmodelfuzz: warning: no").is_empty());
        assert_eq!(write(" calls\n"), ["warning: no calls\n"]);
        assert!(write("modelfuzz: warning: no calls\n").is_empty());
        assert!(write(COUNTERS_WARNING).is_empty());
    }

    #[test]
    fn a_warning_may_follow_unterminated_system_output() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        writeln!(file, "starting...modelfuzz: warning: no calls").unwrap();
        writeln!(file, "starting...WARNING: unrecognized flag '-sed=1'").unwrap();
        write!(file, "starting...{COUNTERS_WARNING}").unwrap();

        let mut output = Output::open(file.path()).unwrap();
        assert_eq!(
            output.new_warnings(&mut BTreeSet::new()).unwrap(),
            [
                "warning: no calls\n",
                "WARNING: unrecognized flag '-sed=1'\n"
            ]
        );
    }
}
