//! Replays the target's corpus, so that a long search guards every later change.

use std::path::Path;

use modelfuzz_engine::prune::default_budget;
use modelfuzz_pipeline::corpus::{self, Entry, File, Rank, Reader, Replayer};
use modelfuzz_pipeline::{Helpers, Outcome, Session, Settings};
use modelfuzz_report::{counted, printable};

use super::project::Project;
use super::running::Stage;
use super::{RunningTest, TestError, failure};

/// What a test has replayed.
#[derive(Default)]
pub struct Corpus {
    pub count: usize,
    /// A line for each directory.
    pub notes: Vec<String>,
}

/// Replays the committed corpus, and then the start of the one that fuzz runs write. Neither needs to exist. Returns a
/// session for the search.
///
/// # Errors
///
/// Returns the first failure, or says why a file cannot be checked.
pub fn replay_all<'t>(
    test: &mut RunningTest,
    session: Session<'t>,
    helpers: &mut dyn Helpers,
) -> Result<(Corpus, Session<'t>), TestError> {
    let (project, target) = (Project::find(), session.runner.target());
    let mut replay = Replay {
        budget: default_budget(session.runner.target().description().runtime),
        settings: session.settings.clone(),
        replayer: Replayer::new(session),
        corpus: Corpus::default(),
        test,
        helpers,
    };

    for (parent, is_committed) in [("corpus", true), ("fuzz/corpus", false)] {
        let directory = project.root.join(parent).join(target.name());
        if directory.is_dir() {
            replay.directory(&directory, is_committed)?;
        }
    }

    if let Some(reason) = replay.replayer.unknown() {
        let reason = failure::with_undecided(replay.test, replay.replayer.session(), reason);
        return Err(TestError::Unknown(reason));
    }
    if let Some(reason) = project.misplaced_corpus(Reader {
        target,
        settings: &replay.settings,
    }) {
        return Err(TestError::Unknown(reason));
    }
    Ok((replay.corpus, replay.replayer.into_session()?))
}

struct Replay<'a, 't> {
    test: &'a mut RunningTest,
    helpers: &'a mut dyn Helpers,
    replayer: Replayer<'t>,
    /// The test's settings, which are also those of its helpers.
    settings: Settings,
    /// The work for the files that fuzz runs have left behind.
    budget: u64,
    corpus: Corpus,
}

impl Replay<'_, '_> {
    /// Replays a directory. Unless it is committed, it grows with every run and must not slow the test down without end,
    /// so the files that searches have added get only a budget and a share of the time.
    fn directory(&mut self, directory: &Path, is_committed: bool) -> Result<(), TestError> {
        let name = printable(&directory.to_string_lossy());
        let entries = corpus::list(directory)
            .map_err(|error| TestError::Setup(format!("could not read {name}: {error}")))?;

        let time = self.test.limit.for_corpus(self.test.start);
        let (mut count, mut work, mut skipped, mut reason) = (0, 0, 0, "");
        for (index, entry) in entries.iter().enumerate() {
            let is_optional = !is_committed && entry.rank == Rank::Found;
            if is_optional && (work >= self.budget || time.is_late()) {
                skipped += entries.len() - index;
                reason = if work >= self.budget {
                    "; to select the best, prune it with `merge`"
                } else {
                    ", in half of the time limit"
                };
                break;
            }

            let total = entries.len();
            (self.test).show(format!("replaying {name}, {} of {total}", index + 1));
            let Some(file) = self.replayer.read(entry).map_err(TestError::setup)? else {
                continue;
            };

            let session = self.replayer.session_for(entry, &file)?;
            match session.objection(&file.schedule) {
                None => (count, work) = (count + 1, work + self.file(entry, &file)?),
                Some(_) if is_optional => {
                    (skipped, reason) = (skipped + 1, "; the others have disabled choices");
                }
                Some(objection) => self.replayer.unchecked.add(entry, &objection),
            }
        }

        self.corpus.count += count;
        let (all, notes) = (counted(count + skipped, "schedule"), &mut self.corpus.notes);
        match (count, skipped) {
            (0, 0) => {}
            (_, 0) => notes.push(format!("replayed {all} in {name}")),
            _ => notes.push(format!("replayed {count} of {all} in {name}{reason}")),
        }
        Ok(())
    }

    /// Replays a file, and returns its work.
    fn file(&mut self, entry: &Entry, file: &File) -> Result<u64, TestError> {
        let before = self.replayer.session().runner.work_of_choices();
        match file.own_settings {
            Some(_) => self.check_with_own_settings(entry, file)?,
            None => self.check(entry, file)?,
        }
        Ok(self.replayer.session().runner.work_of_choices() - before)
    }

    /// Runs a file, and minimises and stores its failure.
    fn check(&mut self, entry: &Entry, file: &File) -> Result<(), TestError> {
        let origin = format!("with {}", entry.name());
        self.test.enter(Stage::Searching(origin.clone()));
        let Outcome::Failed(found) = self.replayer.check(entry, file, self.test)? else {
            return Ok(());
        };

        // The helpers would cut a schedule that is longer than the test's own.
        let session = self.replayer.session();
        let helpers: &mut dyn Helpers = if session.settings == self.settings {
            self.helpers
        } else {
            &mut ()
        };
        Err(failure::report_new(
            self.test, session, *found, &origin, None, helpers,
        ))
    }

    /// Runs a file like a stored failure. The test's other jobs lack its settings, so they could not minimise it.
    fn check_with_own_settings(&mut self, entry: &Entry, file: &File) -> Result<(), TestError> {
        self.test.enter(Stage::Stored(entry.name()));
        let Outcome::Failed(found) = self.replayer.check(entry, file, &mut ())? else {
            return Ok(());
        };

        let session = self.replayer.session();
        let explanation = (session.settings).explain(&mut session.runner, &file.schedule)?;
        Err(TestError::Failure {
            signature: found.failure.signature.to_string(),
            explanation: failure::report_stored(self.test, explanation, "", &entry.path),
        })
    }
}
