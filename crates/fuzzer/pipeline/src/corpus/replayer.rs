//! Runs the schedules of a corpus, each with the setup that it asks for.

use modelfuzz_core::Target;
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::search::Plan;
use modelfuzz_engine::verdict::Scope;

use super::{Contents, Entry, File, ReadError, Reader, Unchecked};
use crate::{Input, Outcome, Reporter, Session, Settings};

/// The session for a corpus, and what it has failed to check.
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
pub struct Replayer<'t> {
    target: &'t dyn Target,
    /// The settings of the test or the command.
    settings: Settings,
    /// Only one system exists at a time, because nodes may own resources such as files.
    session: Option<Session<'t>>,
    /// The [`File::own_settings`] with which the session has started.
    own_settings: Option<Settings>,
    /// The files that make the verdict unknown.
    pub unchecked: Unchecked,
    /// What the checks say about the undecided ones.
    doubts: Option<String>,
}

impl<'t> Replayer<'t> {
    /// Takes over a session with the settings of the test or the command.
    pub fn new(session: Session<'t>) -> Replayer<'t> {
        Replayer {
            target: session.runner.target(),
            settings: session.settings.clone(),
            session: Some(session),
            own_settings: None,
            unchecked: Unchecked::default(),
            doubts: None,
        }
    }

    /// Returns a file's schedule, if it has one that can run.
    ///
    /// # Errors
    ///
    /// Fails like [`Reader::read`].
    pub fn read(&mut self, entry: &Entry) -> Result<Option<Box<File>>, ReadError> {
        let (target, settings) = (self.target, &self.settings);
        match (Reader { target, settings }).read(entry)? {
            Contents::Schedule(file) => return Ok(Some(file)),
            Contents::Unusable(reason) => self.unchecked.add(entry, &reason),
            Contents::Other => {}
        }
        Ok(None)
    }

    /// Returns a session that can run all of a file.
    ///
    /// # Errors
    ///
    /// Fails like [`Session::new`].
    pub fn session_for(
        &mut self,
        entry: &Entry,
        file: &File,
    ) -> Result<&mut Session<'t>, SetUpError> {
        if file.own_settings != self.own_settings {
            (self.session, self.own_settings) = (None, file.own_settings.clone());

            let settings = self.own_settings.as_ref().unwrap_or(&self.settings);
            let session = Session::new(self.target, settings.clone()).map_err(|error| {
                SetUpError::Options(format!(
                    "{}\nnote: this happened with the header of {}",
                    error.to_string().trim_end(),
                    entry.name()
                ))
            })?;
            self.session = Some(session);
        }

        let session = self.session();
        session.allow(&file.schedule);
        Ok(session)
    }

    /// Returns the session of the last file.
    pub fn session(&mut self) -> &mut Session<'t> {
        (self.session.as_mut()).expect("an error in starting a session ends the replay")
    }

    /// Runs a file with all checks, but without features.
    ///
    /// # Errors
    ///
    /// Fails like [`Session::run`].
    pub fn check(
        &mut self,
        entry: &Entry,
        file: &File,
        reporter: &mut dyn Reporter,
    ) -> Result<Outcome, SetUpError> {
        let plan = &mut Plan::replay(file.schedule.clone(), true);
        self.run(entry, file, Input::Planned(plan), reporter)
    }

    /// Runs a file's schedule as this input, and notes the file if a check cannot decide it.
    ///
    /// # Errors
    ///
    /// Fails like [`Session::run`].
    pub fn run(
        &mut self,
        entry: &Entry,
        file: &File,
        input: Input<'_>,
        reporter: &mut dyn Reporter,
    ) -> Result<Outcome, SetUpError> {
        let undecided = |session: &Session<'_>| -> u64 {
            let gaps = session.totals.ledger().gaps(Scope::Schedules);
            gaps.iter().map(|it| it.undecided).sum()
        };

        let session = self.session_for(entry, file)?;
        let before = undecided(session);
        let outcome = session.run(input, &mut |_, _| {}, reporter)?;

        if undecided(session) > before {
            session.report_undecided(reporter);
            self.doubts = session.totals.ledger().unknown(Scope::Schedules);
            self.unchecked.add(entry, "is undecided");
        }
        Ok(outcome)
    }

    /// Explains why the files so far do not amount to a pass, if so.
    pub fn unknown(&self) -> Option<String> {
        Some(self.doubts.clone().unwrap_or_default() + &self.unchecked.unknown()?)
    }

    /// Returns a session with the original settings, which knows nothing of the corpus. A seed thus gives the same new
    /// schedules with any corpus.
    ///
    /// # Errors
    ///
    /// Fails like [`Session::new`].
    pub fn into_session(self) -> Result<Session<'t>, SetUpError> {
        match self.session.filter(|it| it.settings == self.settings) {
            Some(session) if session.search.statistics().executions == 0 => Ok(session),
            Some(mut session) => session.restart().map(|()| session),
            None => Session::new(self.target, self.settings),
        }
    }
}
