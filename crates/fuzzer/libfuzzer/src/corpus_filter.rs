//! Decides which of the inputs that libFuzzer reads from files may run.

use modelfuzz_core::schedule::Schedule;
use modelfuzz_pipeline::Session;
use modelfuzz_runner::fuzz::recorded_input::input_name;
use modelfuzz_runner::warn;
use modelfuzz_tla::hash::{Set, stable128};

use crate::job::Job;

#[derive(Default)]
pub(crate) struct CorpusFilter {
    /// The hashes of the inputs so far.
    loaded: Set<u128>,
    has_skipped_schedule: bool,
    /// Whether libFuzzer has loaded its corpus, and started to request new inputs.
    pub is_searching: bool,
}

impl CorpusFilter {
    /// Returns an input's schedule, unless it must not run.
    pub fn load(&mut self, input: &[u8], session: &Session<'_>, job: &mut Job) -> Option<Schedule> {
        // libFuzzer reloads recent files after a second. If those inputs affected the search, the
        // run would depend on timing.
        let is_reloaded = !self.loaded.insert(stable128(input)) && self.is_searching;
        let is_fatal = (job.line.fatal_inputs.iter()).any(|name| *name == input_name(input));
        if is_reloaded || is_fatal || job.seeds.is_ignored(input) {
            return None;
        }

        let schedule = Schedule::from_bytes(input, session.settings.options.max_choices);
        self.admits(&schedule, session, job).then_some(schedule)
    }

    /// Returns whether the run may use a stored schedule, warning about the first one it rejects.
    pub fn admits(&mut self, schedule: &Schedule, session: &Session<'_>, job: &mut Job) -> bool {
        // Files that the user has named run as they would in `replay`.
        let disabled = session.search.disabled_choice(schedule);
        let Some(choice) = disabled.filter(|_| job.line.artifacts.files().is_empty()) else {
            return true;
        };

        if !std::mem::replace(&mut self.has_skipped_schedule, true) {
            let warning = format!(
                "skipping corpus inputs and dictionary entries with disabled choices, such as `{}`",
                session.template.text_format.show(choice)
            );
            warn(&warning);
            job.skipped_inputs.insert(warning);
        }
        false
    }

    /// Warns if a fuzz run ends before it has tried a new schedule.
    pub fn warn_if_nothing_is_new(&self, job: &Job) {
        if job.line.directories.is_some() && !self.loaded.is_empty() && !self.is_searching {
            warn(
                "the run only loaded its corpus and tried no new schedules; \
                 run longer, or prune the corpus with `modelfuzz merge`",
            );
        }
    }
}
