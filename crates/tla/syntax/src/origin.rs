//! The origin of a module that was translated from another language, such as Quint.
//!
//! Such a module ends with comments that embed the original files, so any copy of it can report the
//! lines that the user wrote:
//!
//! ```text
//! \* modelfuzz translated this module from the following files.
//! \* file clock.qnt
//! \* |  val isLate = hour > 22
//! \* places 7,10,7,21,1,15,1,24
//! ```
//!
//! A location consists of four positions: an expression's start and end in the module, and in the
//! most recently named file. A position is a line and a byte offset within it, because git may
//! convert line endings.

use std::ops::Range;
use std::path::Path;

use crate::source::SourceFile;

const HEADER: &str = r"\* modelfuzz translated this module from the following files.";
const FILE: &str = r"\* file ";
const LINE: &str = r"\* |";
const PLACES: &str = r"\* places ";

const PLACES_PER_LINE: usize = 8;

/// A file from which a module was translated.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The original file. Its lines end with `\n`.
    pub file: SourceFile,
    /// The expressions of the module that come from this file.
    pub places: Vec<Place>,
}

/// An expression and its translation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The byte range in the translated module.
    pub translated: Range<usize>,
    /// The byte range in the original file.
    pub original: Range<usize>,
}

/// Appends the original files to the text of a translated module.
pub fn append(module: &str, origins: &[Origin]) -> String {
    let translated = SourceFile::new(Path::new(""), module.to_owned());
    let mut text = format!("{module}\n{HEADER}\n");

    for origin in origins {
        let path = origin.file.path.to_string_lossy();
        text += &format!("{FILE}{}\n", path.replace(char::is_control, "?"));
        for line in origin.file.text.lines() {
            text += &format!("{LINE}{line}\n");
        }

        for places in origin.places.chunks(PLACES_PER_LINE) {
            let mut words = Vec::new();
            for place in places {
                let from = write_range(&translated, &place.translated);
                let to = write_range(&origin.file, &place.original);
                words.push(format!("{from},{to}"));
            }
            text += &format!("{PLACES}{}\n", words.join(" "));
        }
    }
    text
}

fn write_range(file: &SourceFile, range: &Range<usize>) -> String {
    let positions = [range.start, range.end].map(|byte| {
        let (line, _) = file.position(byte as u32);
        format!("{line},{}", byte - file.line_start(line))
    });
    positions.join(",")
}

/// Reads a module's original files. Malformed locations are skipped, so reports fall back to
/// showing the module itself.
pub(crate) fn read(module: &SourceFile) -> Vec<Origin> {
    let Some((_, comments)) = module.text.split_once(&format!("\n{HEADER}")) else {
        return Vec::new();
    };

    let mut origins = Vec::new();
    for section in comments.split(&format!("\n{FILE}")).skip(1) {
        let mut lines = section.lines();
        let path = Path::new(lines.next().unwrap_or_default());

        let mut text = String::new();
        let mut words = Vec::new();
        for line in lines {
            if let Some(original) = line.strip_prefix(LINE) {
                text.extend([original, "\n"]);
            } else if let Some(places) = line.strip_prefix(PLACES) {
                words.extend(places.split_whitespace());
            }
        }

        let file = SourceFile::new(path, text);
        let mut places = Vec::new();
        for word in words {
            places.extend(read_place(word, module, &file));
        }
        origins.push(Origin { file, places });
    }
    origins
}

fn read_place(word: &str, module: &SourceFile, original: &SourceFile) -> Option<Place> {
    let mut numbers = word.split(',').map_while(|number| number.parse().ok());
    let mut read_range = |file: &SourceFile| {
        let start = file.offset(numbers.next()?, numbers.next()?)?;
        let end = file.offset(numbers.next()?, numbers.next()?)?;
        file.text.get(start..end).map(|_| start..end)
    };

    Some(Place {
        translated: read_range(module)?,
        original: read_range(original)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnostic::Diagnostic;
    use crate::source::{SourceMap, Span};

    fn translation() -> String {
        let origin = Origin {
            file: SourceFile::new(Path::new("a.qnt"), "// é\nval a = s.contains(1)".into()),
            places: vec![Place {
                translated: 5..14,
                original: 14..27,
            }],
        };
        append("a ==\n(1 \\in s)\n", &[origin])
    }

    /// Returns the text that a report shows for a part of a module, and an error at this part.
    fn report(module: &str, part: &str) -> (String, String) {
        let mut sources = SourceMap::default();
        let file = sources.add(Path::new("a.tla"), module.to_owned());
        let start = module.find(part).unwrap() as u32;
        let end = start + part.len() as u32;

        let span = Span { file, start, end };
        let error = Diagnostic::new(span, "wrong").render(&sources);
        (sources.text(span).to_owned(), error)
    }

    #[test]
    fn reports_show_the_original_with_any_line_endings() {
        for module in [translation(), translation().replace('\n', "\r\n")] {
            let (text, error) = report(&module, r"1 \in s");
            assert_eq!(text, "s.contains(1)");
            assert!(error.contains("a.qnt:2:9"), "{error}");
        }
    }

    #[test]
    fn a_part_without_an_original_keeps_its_text() {
        let (text, error) = report(&translation(), "1");
        assert_eq!(text, "1");
        assert!(error.contains("a.qnt:2:9"), "{error}");
    }

    #[test]
    fn malformed_locations_are_skipped() {
        for line in ["0", "99", "x"] {
            let module = translation().replace("places 2", &format!("places {line}"));
            assert!(report(&module, "1").1.contains("a.tla:2:2"));
        }
    }
}
