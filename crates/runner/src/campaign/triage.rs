//! Minimises a campaign's failures within a time limit.
//!
//! A waiting schedule is stored only if minimising shows that it needs something else than the
//! stored ones. Every result is committed as it arrives, so the next merge continues where this one
//! stops.

use std::fs;
use std::num::NonZeroUsize;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use modelfuzz_report::{ReproFile, printable};

use super::Campaign;
use super::directory::{DRAFTS, Directory, REPORT};
use super::failures::{MAX_WAITING, replay_all, store, store_other_symptom, template};
use super::state::{State, StoredFailure};
use crate::fuzz::keep_going::Failing;
use crate::fuzz::{shutdown, subcommand};
use crate::minimize::{DOES_NOT_FAIL, printed_cause};
use crate::needs::Cause;
use crate::schedule_files::read_repro_file;
use crate::{Activity, CommandError, Exit, Needs, print_message};

/// Replays the stored failures, and minimises with all cores until `limit` has passed.
#[expect(clippy::disallowed_methods, reason = "the user limits the time")]
pub(super) fn run(
    campaign: &Campaign<'_>,
    state: &mut State,
    limit: Duration,
) -> Result<(), CommandError> {
    if state.failures.is_empty() || shutdown::is_requested() {
        return Ok(());
    }

    let _activity = Activity::start("minimising failures");
    replay_all(campaign, state)?;

    let triage = Triage {
        directory: &campaign.directory,
        options: campaign.settings.replay_args(campaign.target),
        max_choices: campaign.settings.options.max_choices,
        template: template(campaign),
        deadline: Instant::now() + limit,
    };

    triage.in_parallel(state, recheck_tasks(state), Triage::recheck)?;

    // The other schedules of a signature can only be compared with a minimised one.
    triage.in_parallel(state, stored_tasks(state), Triage::perform)?;
    triage.in_parallel(state, waiting_tasks(state), Triage::perform)
}

/// A schedule to minimise.
enum Task {
    Stored(StoredFailure),
    /// A schedule that waits under this signature.
    Waiting(String, Failing),
}

fn recheck_tasks(state: &State) -> Vec<StoredFailure> {
    let failures = state.failures.iter();
    failures.filter(|it| it.doubt.is_some()).cloned().collect()
}

fn stored_tasks(state: &State) -> Vec<Task> {
    let mut failures = state.failures.clone();
    failures.retain(|failure| failure.reproduces && failure.cause.is_none());
    failures.sort_by_key(|failure| failure.turns);
    failures.into_iter().map(Task::Stored).collect()
}

/// Lists the first waiting schedule of every signature, then the second, and so on.
fn waiting_tasks(state: &State) -> Vec<Task> {
    let mut tasks = Vec::new();
    for position in 0..MAX_WAITING {
        for (signature, sightings) in &state.signatures {
            let failing = sightings.waiting.get(position).cloned();
            tasks.extend(failing.map(|failing| Task::Waiting(signature.clone(), failing)));
        }
    }
    tasks
}

/// Translates the exit code of `replay` for [`StoredFailure::doubt`].
fn doubt(file: &ReproFile, replay: &subcommand::Finished) -> Option<&'static str> {
    if replay.exited_with(Exit::Success) {
        file.script
            .is_none()
            .then_some("its schedule passes, but has no recording to follow")
    } else if replay.exited_with(Exit::Failure) {
        Some("its schedule now fails in another way")
    } else if replay.exited_with(Exit::Differs) {
        Some("its scenario no longer takes place")
    } else if replay.exited_with(Exit::Unknown) {
        Some("the check that found it does not run")
    } else {
        Some("its schedule could not be replayed")
    }
}

/// The result of `minimize`.
struct Minimized {
    file: ReproFile,
    /// The normal form, unless time ran out.
    cause: Option<Cause>,
}

struct Triage<'a> {
    directory: &'a Directory,
    options: Vec<String>,
    max_choices: usize,
    template: ReproFile,
    deadline: Instant,
}

impl Triage<'_> {
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    fn must_stop(&self) -> bool {
        Instant::now() >= self.deadline || shutdown::is_requested()
    }

    fn in_parallel<T: Send>(
        &self,
        state: &mut State,
        tasks: Vec<T>,
        perform: impl Fn(&Self, usize, &T, &Mutex<&mut State>) -> Result<(), CommandError> + Sync,
    ) -> Result<(), CommandError> {
        let tasks = Mutex::new(tasks.into_iter().enumerate());
        let state = Mutex::new(state);

        let work = || {
            while !self.must_stop() {
                let Some((number, task)) = tasks.lock().expect("no thread panics").next() else {
                    break;
                };
                // A `CommandError` cannot leave its thread.
                perform(self, number, &task, &state)
                    .map_err(|error| (error.exit(), error.to_string()))?;
            }
            Ok(())
        };

        let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        let result = std::thread::scope(|scope| {
            let threads = Vec::from_iter((0..cores).map(|_| scope.spawn(work)));
            let mut threads = threads.into_iter();
            threads.try_for_each(|thread| thread.join().expect("no thread panics"))
        });
        result.map_err(|(exit, message)| match exit {
            Exit::Usage => CommandError::Usage(message),
            _ => CommandError::Internal(message),
        })
    }

    /// Asks `replay` whether a failure is fixed.
    /// A variation that still fails replaces the schedule.
    fn recheck(
        &self,
        number: usize,
        failure: &StoredFailure,
        state: &Mutex<&mut State>,
    ) -> Result<(), CommandError> {
        let Some(mut file) = self.read(&failure.file()) else {
            return Ok(());
        };
        let input = format!("{DRAFTS}/{number}");
        file.options.clone_from(&self.template.options);
        self.directory.write(&input, file.text().as_bytes())?;

        // This search cannot be resumed, so with a deadline it might never finish on a slow server.
        let arguments = ["replay", "--format=events"];
        let replay = self.run_child(&arguments, &input, &shutdown::is_requested)?;

        let mut found = None;
        if replay.exited_with(Exit::Failure) {
            let out = format!("{input}.txt");
            let option = format!("--out={}", self.directory.argument(&out));
            let arguments = ["minimize", "--runs=1", &option];
            let child = self.run_child(&arguments, &input, &shutdown::is_requested)?;
            found = self.take_result(&child, &out)?;
        }
        if shutdown::is_requested() {
            return Ok(());
        }

        let mut state = state.lock().expect("no thread panics");
        let doubt = doubt(&file, &replay);
        let is_fixed = doubt.is_none() && !state.is_outdated;
        let fixed_in = is_fixed.then(|| state.version.clone());

        let stored = state.failure_mut(failure.id);
        stored.fixed_in = fixed_in;
        stored.doubt = doubt.map(str::to_owned);
        stored.reproduces = found
            .as_ref()
            .is_some_and(|file| file.failure.as_ref() == Some(&failure.signature));

        let found = found.map(|file| Minimized { file, cause: None });
        self.replace(&mut state, failure.id, found)?;
        state.write(self.directory)
    }

    fn perform(
        &self,
        number: usize,
        task: &Task,
        state: &Mutex<&mut State>,
    ) -> Result<(), CommandError> {
        let draft = format!("{DRAFTS}/{number}");
        let input = match task {
            Task::Stored(failure) => failure.file(),
            Task::Waiting(signature, failing) => {
                let file = self.template.clone().with_schedule(failing.schedule());
                let text = file.with_signature(signature).text();
                self.directory.write(&draft, text.as_bytes())?;
                draft.clone()
            }
        };
        let mut minimized = self.minimize(&input, &format!("{draft}.txt"))?;

        // Ctrl-C also reaches the minimiser's children, and their death looks like another symptom.
        if shutdown::is_requested() {
            let expected = match task {
                Task::Stored(failure) => &failure.signature,
                Task::Waiting(signature, _) => signature,
            };
            minimized = minimized.filter(|it| it.file.failure.as_ref() == Some(expected));
        }

        let changed = {
            let mut state = state.lock().expect("no thread panics");
            let changed = self.record(&mut state, task, minimized)?;
            state.write(self.directory)?;
            changed
        };
        match changed {
            Some(failure) => self.write_replay_page(&failure, &format!("{draft}.html")),
            None => Ok(()),
        }
    }

    /// Returns `None` if the schedule does not fail, or if the minimiser was stopped early.
    fn minimize(&self, input: &str, out: &str) -> Result<Option<Minimized>, CommandError> {
        let option = format!("--out={}", self.directory.argument(out));
        let arguments = ["minimize", "--print-cause", &option];
        let child = self.run_child(&arguments, input, &|| self.must_stop())?;

        let file = self.take_result(&child, out)?;
        // The report already says so if a failure does not reproduce.
        if file.is_none() && !self.must_stop() && !child.output.contains(DOES_NOT_FAIL) {
            let output = printable(child.output.trim_end());
            print_message(format_args!(
                "warning: could not minimise a failure\n{output}\n"
            ));
        }
        Ok(file.map(|file| Minimized {
            file,
            cause: printed_cause(&child.output),
        }))
    }

    /// Removes the minimiser's output file, and returns it if it has a failing schedule.
    fn take_result(
        &self,
        child: &subcommand::Finished,
        out: &str,
    ) -> Result<Option<ReproFile>, CommandError> {
        let file = self.read(out);
        self.directory.remove(out)?;
        Ok(file.filter(|file| child.exited_with(Exit::Success) && file.failure.is_some()))
    }

    fn read(&self, name: &str) -> Option<ReproFile> {
        read_repro_file(&self.directory.path(name), &self.template.text_format)
    }

    fn run_child(
        &self,
        arguments: &[&str],
        input: &str,
        must_stop: &dyn Fn() -> bool,
    ) -> Result<subcommand::Finished, CommandError> {
        // A stored schedule may be longer than those that workers try now.
        let length = self.read(input).map_or(0, |file| file.schedule.0.len());
        let mut options = self.options.clone();
        if length > self.max_choices {
            options.retain(|option| !option.starts_with("--max-choices="));
            options.push(format!("--max-choices={length}"));
        }

        let input = self.directory.argument(input);
        let failed = |reason| {
            CommandError::Internal(format!("`{}` of {input} failed: {reason}", arguments[0]))
        };

        match subcommand::run(arguments, &options, &input, must_stop) {
            Ok(child) if child.exited_with(Exit::Internal) => Err(failed(child.output)),
            Ok(child) => Ok(child),
            Err(error) => Err(failed(error.to_string())),
        }
    }

    /// Applies a task's result to the state. Returns the stored failure if its schedule is new.
    fn record(
        &self,
        state: &mut State,
        task: &Task,
        minimized: Option<Minimized>,
    ) -> Result<Option<StoredFailure>, CommandError> {
        let (signature, failing) = match task {
            Task::Stored(failure) => return self.replace(state, failure.id, minimized),
            Task::Waiting(signature, failing) => (signature, failing),
        };
        if minimized.is_none() && self.must_stop() {
            return Ok(None);
        }

        let waiting = &mut state
            .signatures
            .get_mut(signature)
            .expect("it was counted")
            .waiting;
        waiting.retain(|other| other.bytes != failing.bytes);

        // With changed code, the schedule may pass or fail in another way.
        let Some(Minimized { file, cause }) = minimized else {
            return Ok(None);
        };
        if file.failure.as_ref() != Some(signature) {
            store_other_symptom(self.directory, state, &file)?;
            return Ok(None);
        }

        let failing = Failing::new(&file.schedule, &file.schedule.0, &file.text_format);
        if cause.is_none() {
            waiting.insert(0, failing);
            return Ok(None);
        }

        let is_duplicate = state.with_signature(signature).any(|stored| {
            stored.reproduces
                && (stored.cause == cause || failing.needs.is_explained_by(&stored.needs))
        });
        if is_duplicate {
            return Ok(None);
        }

        let round = state.rounds.len();
        let failure = store(self.directory, state, round, &file, failing.needs)?;
        failure.cause = cause;
        Ok(Some(failure.clone()))
    }

    /// Replaces a stored schedule with a smaller one.
    fn replace(
        &self,
        state: &mut State,
        id: u32,
        minimized: Option<Minimized>,
    ) -> Result<Option<StoredFailure>, CommandError> {
        let failure = state.failure_mut(id);
        failure.turns += 1;

        let Some(Minimized { file, cause }) = minimized else {
            return Ok(None);
        };
        if file.failure.as_ref() != Some(&failure.signature) {
            store_other_symptom(self.directory, state, &file)?;
            return Ok(None);
        }

        self.directory
            .write_durably(&failure.file(), file.text().as_bytes())?;
        failure.needs = Needs::of(&file.schedule.0, &file.text_format);
        failure.cause = cause;
        Ok(Some(failure.clone()))
    }

    /// Writes the HTML report of a failure's execution. A schedule that kills the process has none.
    fn write_replay_page(&self, failure: &StoredFailure, draft: &str) -> Result<(), CommandError> {
        let option = format!("--out={}", self.directory.argument(draft));
        let arguments = ["replay", "--format=html", &option];
        self.run_child(&arguments, &failure.file(), &shutdown::is_requested)?;

        let page = self.directory.path(REPORT).join(failure.replay_page());
        let draft = self.directory.path(draft);
        if draft.exists() {
            fs::rename(draft, &page).map_err(|error| CommandError::unwritable(&page, error))?;
        }
        Ok(())
    }
}
