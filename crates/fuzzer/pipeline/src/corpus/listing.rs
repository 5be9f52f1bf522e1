//! Finds the files of a corpus.

use std::path::{Path, PathBuf};
use std::{fs, io};

use modelfuzz_report::printable;

use super::Rank;

/// The start of the name of a file that modelfuzz is still writing.
const DRAFT: &str = ".modelfuzz-";

/// A file in a corpus, which need not be a schedule. Entries sort best first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// What its name and its place say about it.
    pub rank: Rank,
    /// Its path, which starts with that of the corpus.
    pub path: PathBuf,
}

impl Entry {
    /// Describes a file at the top of a corpus, or outside of any.
    pub fn new(path: impl Into<PathBuf>) -> Entry {
        let path = path.into();
        Entry {
            rank: Rank::of(&path),
            path,
        }
    }

    /// Returns the path in a form that is safe to print.
    pub fn name(&self) -> String {
        printable(&self.path.to_string_lossy())
    }
}

/// Lists the files in a directory and its subdirectories, best first. Like libFuzzer, it skips hidden subdirectories.
///
/// # Errors
///
/// Fails if one of the directories cannot be read.
pub fn list(directory: &Path) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for child in fs::read_dir(directory)? {
        let child = child?;
        let name = child.file_name().to_string_lossy().into_owned();

        if !child.file_type()?.is_dir() {
            entries.extend((!name.starts_with(DRAFT)).then(|| Entry::new(child.path())));
        } else if !name.starts_with('.') {
            // No search creates a subdirectory, so a person has chosen its files.
            let rank = Rank::Own;
            let files = list(&child.path())?;
            entries.extend(files.into_iter().map(|it| Entry { rank, ..it }));
        }
    }

    entries.sort();
    Ok(entries)
}
