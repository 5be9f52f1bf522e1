//! Finds the directory with a test's corpus, and the corpora that were meant for the test but lie elsewhere.

use std::path::{Path, PathBuf};
use std::{env, fs};

use modelfuzz_pipeline::corpus::{self, Contents, Entry, Rank, Reader};
use modelfuzz_report::printable;

/// The directories in which people keep corpora.
const PARENTS: [&str; 4] = ["corpus", "corpora", "tests/corpus", "fuzz/corpora"];

/// The directories around a test, relative to the current one.
pub struct Project {
    /// The nearest one with a cargo-fuzz package, or else the current one. That is where `modelfuzz run` keeps its corpora.
    pub root: PathBuf,
    /// The number of levels up to the outermost package or workspace of the repository.
    levels: usize,
}

impl Project {
    pub fn find() -> Project {
        let current = env::current_dir().unwrap_or_default();
        let ancestors = Vec::from_iter(current.ancestors());
        let nearest = |path: &str| ancestors.iter().position(|it| it.join(path).exists());

        let root = nearest("fuzz/Cargo.toml").unwrap_or(0);
        let repository = &ancestors[..nearest(".git").map_or(ancestors.len(), |it| it + 1)];
        let workspace = (repository.iter()).rposition(|it| it.join("Cargo.toml").is_file());
        Project {
            root: up(root),
            levels: root.max(workspace.unwrap_or(0)),
        }
    }

    /// Returns the verdict for a test whose corpus, or a part of it, is where the test does not look.
    pub fn misplaced_corpus(&self, reader: Reader<'_>) -> Option<String> {
        let name = reader.target.name();
        let expected = self.root.join("corpus").join(name);
        let replayed = [expected.clone(), self.root.join("fuzz/corpus").join(name)];
        let replayed = Vec::from_iter(replayed.iter().flat_map(|it| it.canonicalize()));

        let mut parents = (0..=self.levels).flat_map(|level| PARENTS.map(|it| up(level).join(it)));
        let found = parents.find_map(|parent| {
            let children = fs::read_dir(parent).into_iter().flatten().flatten();
            let mut paths = Vec::from_iter(children.map(|it| it.path()));
            paths.sort();

            // A link, or a file system that ignores case, may give a replayed directory another name.
            let is_elsewhere = |path: &Path| !replayed.iter().any(|it| is_in(path, it));
            (paths.into_iter()).find(|path| is_meant_for(path, reader) && is_elsewhere(path))
        })?;

        Some(printable(&format!(
            "unknown: the test has not replayed {}, because the corpus of the simulation `{name}` is {}\n  \
             help: move the schedules there, or delete them\n",
            found.display(),
            expected.display()
        )))
    }
}

fn up(levels: usize) -> PathBuf {
    PathBuf::from_iter(std::iter::repeat_n("..", levels))
}

fn is_in(path: &Path, directory: &Path) -> bool {
    path.canonicalize()
        .is_ok_and(|it| it.starts_with(directory))
}

/// Returns whether a path is a corpus with some spelling of the target's name, or a schedule that belongs to no corpus.
fn is_meant_for(path: &Path, reader: Reader<'_>) -> bool {
    if !path.is_dir() {
        // Any bytes decode as choices, so only its name can show that a binary file is a schedule.
        let entry = Entry::new(path);
        let is_text = || matches!(reader.read(&entry), Ok(Contents::Schedule(it)) if it.is_text && !it.schedule.0.is_empty());
        return matches!(entry.rank, Rank::Selected(_)) || entry.rank == Rank::Own && is_text();
    }

    let letters = |text: &str| {
        text.replace(|c: char| !c.is_alphanumeric(), "")
            .to_lowercase()
    };
    let own = path.file_name().unwrap_or_default().to_string_lossy();
    letters(&own) == letters(reader.target.name())
        && corpus::list(path).is_ok_and(|files| !files.is_empty())
}
