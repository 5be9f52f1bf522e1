//! Replays the target's corpus, so that a long search guards every later change.

use std::path::{Path, PathBuf};
use std::{fs, io};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::prune::default_budget;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_pipeline::corpus::Rank;
use modelfuzz_pipeline::{Helpers, Outcome, Session};
use modelfuzz_report::{ReproFile, counted, join_options, printable};

use super::running::Stage;
use super::{RunningTest, TestError, failure};

/// What a test has replayed.
#[derive(Default)]
pub struct Corpus {
    pub count: usize,
    /// A line for each directory.
    pub notes: Vec<String>,
    pub warnings: Vec<String>,
}

/// Replays the committed corpus, and then the start of the one that fuzz runs write. Neither needs to exist.
///
/// # Errors
///
/// Returns the first failure, or says why a file cannot be checked.
pub fn replay_all(
    test: &mut RunningTest,
    session: &mut Session<'_>,
    helpers: &mut dyn Helpers,
) -> Result<Corpus, TestError> {
    let (root, target) = (project_root(), session.runner.target());

    // The second directory grows with every run, and must not slow the test down without end.
    let budget = default_budget(target.description().runtime);
    let mut corpus = Corpus::default();
    for (parent, budget) in [("corpus", u64::MAX), ("fuzz/corpus", budget)] {
        let directory = root.join(parent).join(target.name());
        if directory.is_dir() {
            corpus.replay(test, session, helpers, &directory, budget)?;
        }
    }

    if corpus.count > 0 {
        if let Some(reason) = session.totals.ledger().unknown(Scope::Schedules) {
            return Err(TestError::Unknown(failure::with_undecided(
                test, session, reason,
            )));
        }

        // A seed gives the same new schedules with any corpus.
        session.restart()?;
    }
    Ok(corpus)
}

impl Corpus {
    /// Replays a directory, until its generated files have used up a `budget` of work or their share of the time.
    fn replay(
        &mut self,
        test: &mut RunningTest,
        session: &mut Session<'_>,
        helpers: &mut dyn Helpers,
        directory: &Path,
        budget: u64,
    ) -> Result<(), TestError> {
        let name = printable(&directory.to_string_lossy());
        let mut paths = Vec::new();
        add_files(directory, &mut paths)
            .map_err(|error| TestError::Setup(format!("could not read {name}: {error}")))?;
        paths.sort_by_cached_key(|path| (Rank::of(path), path.clone()));

        let (time, before) = (test.limit.for_corpus(test.start), self.count);
        let (mut work, mut left_out) = (0, String::new());
        for (index, path) in paths.iter().enumerate() {
            let rank = Rank::of(path);
            if rank != Rank::Own && (work >= budget || time.is_late()) {
                left_out = if work >= budget {
                    "; to select the best, prune it with `merge`".to_owned()
                } else {
                    ", in half of the time limit".to_owned()
                };
                break;
            }
            test.show(format!(
                "replaying {name}, {} of {}",
                index + 1,
                paths.len()
            ));

            let schedule = self.read(session, path)?;
            let origin = format!("with {}", printable(&path.to_string_lossy()));
            test.enter(Stage::Searching(origin.clone()));

            match session.replay(schedule, rank, test)? {
                Some(Outcome::Failed(found)) => {
                    return Err(failure::report_new(
                        test, session, *found, &origin, None, helpers,
                    ));
                }
                Some(_) => (self.count, work) = (self.count + 1, work + session.search.work()),
                None => left_out = "; the others have disabled choices".to_owned(),
            }
        }

        let all = counted(paths.len(), "schedule");
        match self.count - before {
            _ if paths.is_empty() => {}
            count if count == paths.len() => self.notes.push(format!("replayed {all} in {name}")),
            count => (self.notes).push(format!("replayed {count} of {all} in {name}{left_out}")),
        }
        Ok(())
    }

    /// Reads a schedule, which runs with the test's settings.
    fn read(&mut self, session: &Session<'_>, path: &Path) -> Result<Schedule, TestError> {
        let name = printable(&path.to_string_lossy());
        let unusable = |error| TestError::Setup(format!("could not replay {name}: {error}"));
        let bytes = fs::read(path).map_err(|error| unusable(error.to_string()))?;

        let limit = session.settings.options.max_choices;
        let text = ReproFile::from_bytes(path, &bytes, &session.template.text_format);
        let Some(file) = text.map_err(|error| unusable(error.to_string()))? else {
            return Ok(Schedule::from_bytes(&bytes, limit));
        };

        let file = file.with_size_in_schedule(&session.settings.options);
        if !file.options.is_empty() {
            let options = printable(&join_options(&file.options));
            (self.warnings).push(format!("{name} ran without its options: {options}"));
        }
        if file
            .node_count()
            .is_ok_and(|it| it.is_some_and(|it| it != session.settings.options.nodes))
        {
            (self.warnings).push(format!("{name} ran without its `# nodes` line"));
        }
        if file.schedule.0.len() > limit {
            (self.warnings).push(format!("only the first {limit} choices of {name} ran"));
        }
        Ok(file.schedule)
    }
}

/// Returns the nearest directory with a cargo-fuzz package, relative to the current one. That is where `modelfuzz run`
/// keeps its corpora.
fn project_root() -> PathBuf {
    let current = std::env::current_dir().unwrap_or_default();
    let mut ancestors = current.ancestors();
    let levels = ancestors.position(|it| it.join("fuzz/Cargo.toml").is_file());
    PathBuf::from_iter(std::iter::repeat_n("..", levels.unwrap_or(0)))
}

/// Lists the files in a directory and its subdirectories, except hidden ones such as `.gitattributes`.
fn add_files(directory: &Path, paths: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with('.') {
            continue;
        }

        if entry.file_type()?.is_dir() {
            add_files(&entry.path(), paths)?;
        } else if entry.path().is_file() {
            paths.push(entry.path());
        }
    }
    Ok(())
}
