//! A spec's Quint source files and the locations of expressions in them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::loader::{Directories, Loader};
use modelfuzz_tla::origin::{self, Origin, Place};
use modelfuzz_tla::source::{SourceFile, SourceMap, Span};

use crate::ir::{Id, Locations, Position};
use crate::{Error, Result};

// The translator builds code from the inside out, so it does not know the final offset of an
// expression. It surrounds the code with these characters instead, which no string may contain.
const ID_START: char = '\u{1}';
const CODE_START: char = '\u{2}';
const CODE_END: char = '\u{3}';

/// The number of the file that Quint reads first.
const ROOT: u64 = 0;

/// Marks code as the translation of an expression. [`Sources::attach_to`] removes the marks.
pub fn mark(id: Id, code: &str) -> String {
    format!("{ID_START}{id}{CODE_START}{code}{CODE_END}")
}

/// Reads a file, applying the same symlink rules as for TLA+ modules. Normalises line endings to
/// `\n`.
pub fn read(path: &Path) -> Result<String> {
    let loader = Directories::new(vec![PathBuf::new()]);
    match loader.load(&path.to_string_lossy()) {
        Some(Ok((_, text))) => Ok(text.replace('\r', "")),
        Some(Err(error)) => Err(Error(error.to_string())),
        None => Err(Error(format!("no such file: {}", path.display()))),
    }
}

/// The files that Quint has read.
pub struct Sources {
    locations: Locations,
    /// The files by their numbers, with the paths that reports show.
    files: BTreeMap<u64, SourceFile>,
}

impl Sources {
    /// Reads the files of the spec `root`.
    pub fn new(root: &Path, locations: Locations) -> Result<Sources> {
        let Some(directory) = locations
            .source_index
            .get(&ROOT)
            .and_then(|path| path.parent())
        else {
            return Err(Error(format!(
                "{} has no module\nhelp: begin the spec with `module NAME {{`",
                root.display()
            )));
        };

        // Users commit the translation, so it must not contain machine-specific paths.
        let mut files = BTreeMap::new();
        for (number, path) in &locations.source_index {
            files.insert(
                *number,
                SourceFile::new(&relative(directory, path), read(path)?),
            );
        }
        Ok(Sources { locations, files })
    }

    /// Returns the absolute path of each file.
    pub fn paths(&self) -> Vec<PathBuf> {
        self.locations.source_index.values().cloned().collect()
    }

    /// Returns whether all files are unchanged.
    pub fn are_current(&self) -> bool {
        let mut files = self.paths().into_iter().zip(self.files.values());
        files.all(|(path, file)| read(&path).is_ok_and(|text| text == file.text))
    }

    /// Returns whether a declaration is in the file that the user has named.
    pub fn is_in_root(&self, id: Id) -> bool {
        matches!(self.locations.map.get(&id), Some((ROOT, ..)))
    }

    /// Creates an error that shows the line of an expression.
    pub fn error(&self, id: Id, message: &str, help: &str) -> Error {
        let mut error = Diagnostic::nowhere(message);
        let mut sources = SourceMap::default();
        if let Some((number, range)) = self.range(id) {
            let file = &self.files[&number];
            error.span = Some(Span {
                file: sources.add(&file.path, file.text.clone()),
                start: range.start as u32,
                end: range.end as u32,
            });
        }
        Error(format!("{}help: {help}", error.describe(&sources)))
    }

    /// Removes the marks from a module, and appends the Quint files with the marked locations.
    pub fn attach_to(&self, marked: &str) -> String {
        let mut origins = BTreeMap::new();
        for (number, file) in self.files.clone() {
            let places = Vec::new();
            origins.insert(number, Origin { file, places });
        }

        let (mut module, expressions) = remove_marks(marked);
        for (id, translated) in expressions {
            if let Some((number, original)) = self.range(id) {
                let origin = origins.get_mut(&number).expect("each file has an origin");
                origin.places.push(Place {
                    translated,
                    original,
                });
            }
        }

        // `modelfuzz::generated::check_quint` looks for these hashes.
        for file in self.files.values() {
            let hash = stable64(file.text.as_bytes());
            module += &format!("\\* The hash of a Quint file: {hash:#018x}\n");
        }
        origin::append(&module, &origins.into_values().collect::<Vec<_>>())
    }

    /// Returns an expression's file and byte range, unless Quint generated the expression.
    fn range(&self, id: Id) -> Option<(u64, Range<usize>)> {
        let (number, first, last) = self.locations.map.get(&id)?;
        let file = self.files.get(number)?;
        Some((
            *number,
            character(file, first)?.start..character(file, last)?.end,
        ))
    }
}

/// Returns the byte range of the character at a position.
fn character(file: &SourceFile, position: &Position) -> Option<Range<usize>> {
    let line_start = file.offset(position.line? + 1, 0)?;
    let (offset, found) = file.text[line_start..].char_indices().nth(position.col?)?;

    let start = line_start + offset;
    Some(start..start + found.len_utf8())
}

/// Returns the code without marks, and the byte range of each marked expression.
fn remove_marks(marked: &str) -> (String, Vec<(Id, Range<usize>)>) {
    let mut code = String::new();
    let mut open = Vec::new();
    let mut expressions = Vec::new();

    let mut chars = marked.chars();
    while let Some(c) = chars.next() {
        if c == ID_START {
            let id: String = chars.by_ref().take_while(|c| *c != CODE_START).collect();
            open.push((id.parse().expect("a mark has a number"), code.len()));
        } else if c == CODE_END {
            let (id, start) = open.pop().expect("marks are nested");
            expressions.push((id, start..code.len()));
        } else {
            code.push(c);
        }
    }
    (code, expressions)
}

/// Returns a file's path relative to a directory.
fn relative(directory: &Path, file: &Path) -> PathBuf {
    let mut path = PathBuf::new();
    for ancestor in directory.ancestors() {
        if let Ok(rest) = file.strip_prefix(ancestor) {
            return path.join(rest);
        }
        path.push("..");
    }
    file.to_owned()
}
