//! Source files, and locations in them.

use std::path::{Path, PathBuf};

use crate::origin::{self, Origin, Place};

/// The index of a file in its [`SourceMap`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileId(pub u32);

/// A range of bytes in a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span {
    /// The file that contains it.
    pub file: FileId,
    /// The offset of the first byte.
    pub start: u32,
    /// The offset after the last byte.
    pub end: u32,
}

impl Span {
    /// Returns the span from the start of `self` to the end of `other`, which must be in the same
    /// file.
    #[must_use]
    pub fn to(self, other: Span) -> Span {
        Span {
            file: self.file,
            start: self.start,
            end: other.end.max(self.start),
        }
    }
}

/// The path suffix that marks a built-in standard module.
pub(crate) const STANDARD_MODULE: &str = " (standard module)";

/// One source file.
#[derive(Clone, Debug)]
pub struct SourceFile {
    /// The path that messages show.
    pub path: PathBuf,
    /// The text of the file.
    pub text: String,
    line_starts: Vec<u32>,
    /// The original files, if this file is a translation.
    origins: Vec<Origin>,
}

/// All files that a spec was loaded from.
#[derive(Clone, Debug, Default)]
pub struct SourceMap {
    files: Vec<SourceFile>,
}

impl SourceMap {
    /// Adds a file.
    pub fn add(&mut self, path: &Path, text: String) -> FileId {
        let mut file = SourceFile::new(path, text);
        file.origins = origin::read(&file);

        self.files.push(file);
        FileId(self.files.len() as u32 - 1)
    }

    /// Returns whether a module with this file's name was loaded, or a standard module in its place.
    pub fn has_module(&self, file: &str) -> bool {
        let wanted = Path::new(file).file_stem();
        self.files.iter().any(|it| {
            let path = it.path.to_string_lossy();
            let path = Path::new(path.trim_suffix(STANDARD_MODULE));
            path.file_stem() == wanted && path.extension().is_none_or(|end| end != "cfg")
        })
    }

    /// Returns the file with this index.
    pub fn file(&self, id: FileId) -> Option<&SourceFile> {
        self.files.get(id.0 as usize)
    }

    /// Returns the start of the file that was added last.
    pub fn start_of_last(&self) -> Span {
        Span {
            file: FileId(self.files.len().saturating_sub(1) as u32),
            start: 0,
            end: 0,
        }
    }

    /// Returns the file that a report names for a span, and the byte range in that file. For a
    /// [translated module](origin), this is the original file.
    pub fn locate(&self, span: Span) -> Option<(&SourceFile, Span)> {
        let file = self.file(span.file)?;
        let Some((original, place)) = file.place_around(span) else {
            return Some((file, span));
        };

        let start = place.original.start as u32;
        let end = place.original.end as u32;
        Some((original, Span { start, end, ..span }))
    }

    /// Returns the text of a span as the user wrote it, or an empty string if the span is invalid.
    pub fn text(&self, span: Span) -> &str {
        if let Some(file) = self.file(span.file)
            && let Some((original, place)) = file.place_around(span)
        {
            // A part of a translation may have a different value from the original expression.
            let padding = ['(', ')', ' ', '\r', '\n'];
            let whole = &file.text[place.translated.clone()];
            if whole.trim_matches(padding) == self.code(span).trim_matches(padding) {
                return &original.text[place.original.clone()];
            }
        }
        self.code(span)
    }

    /// Returns the TLA+ code of a span, or an empty string if the span is invalid.
    pub fn code(&self, span: Span) -> &str {
        let Some(file) = self.file(span.file) else {
            return "";
        };
        let range = span.start as usize..span.end as usize;
        file.text.get(range).unwrap_or("")
    }
}

impl SourceFile {
    /// Creates a file that is not part of a [`SourceMap`].
    pub fn new(path: &Path, text: String) -> SourceFile {
        let mut line_starts = vec![0];
        for (newline, _) in text.match_indices('\n') {
            line_starts.push(newline as u32 + 1);
        }

        SourceFile {
            path: path.to_owned(),
            text,
            line_starts,
            origins: Vec::new(),
        }
    }

    /// Finds the smallest translated expression that contains a span, and its original file.
    fn place_around(&self, span: Span) -> Option<(&SourceFile, &Place)> {
        let mut around = Vec::new();
        for origin in &self.origins {
            for place in &origin.places {
                let range = &place.translated;
                if range.start <= span.start as usize && span.end as usize <= range.end {
                    around.push((&origin.file, place));
                }
            }
        }
        around
            .into_iter()
            .min_by_key(|(_, place)| place.translated.len())
    }

    /// Converts a one-based line number and a byte within that line to a file offset, if the line
    /// exists.
    pub fn offset(&self, line: usize, byte: usize) -> Option<usize> {
        let start = *self.line_starts.get(line.checked_sub(1)?)?;
        byte.checked_add(start as usize)
    }

    /// Returns whether the text is a standard module that is part of this crate.
    pub fn is_standard(&self) -> bool {
        self.path.to_string_lossy().ends_with(STANDARD_MODULE)
    }

    /// Returns the line and the column of a byte, both counted from 1. Columns count characters.
    pub fn position(&self, byte: u32) -> (usize, usize) {
        // A byte's line number equals the count of lines that start at or before it.
        let line = self.line_starts.partition_point(|start| *start <= byte);
        let end = self.text.floor_char_boundary(byte as usize);
        let before = &self.text[self.line_start(line)..end];
        (line, before.chars().count() + 1)
    }

    /// Returns the byte offset at which a line starts. Lines are counted from 1.
    pub(crate) fn line_start(&self, line: usize) -> usize {
        self.line_starts[line - 1] as usize
    }

    /// Returns the text of a line, without its newline. Lines are counted from 1.
    pub(crate) fn line(&self, line: usize) -> &str {
        let rest = &self.text[self.line_start(line)..];
        // The line after the final newline is empty.
        rest.lines().next().unwrap_or("")
    }
}
