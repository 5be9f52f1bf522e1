//! Groups the stored failures into bugs, and describes each one once.
//!
//! ```text
//! conformance: Confirm needs synced
//!   needs crash, put; 4 choices; 177 executions with 2 signatures
//!   also: linearizability: the API spec needs result' = value
//!   replay: modelfuzz replay server crash-f161.short.txt
//! ```

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_report::{counted, join_options, printable, quoted};
use modelfuzz_tla::shorten;

use super::{BugStore, KnownBugs, StoredFailure, needs, sanitizer};
use crate::Settings;
use crate::json::{self, FailureEntry};
use crate::printed_command::shell_command;

/// What to say about a failure that [is unfinished](StoredFailure::is_unfinished).
pub(crate) const UNFINISHED: &str =
    "the schedule is only partly minimised, because the minimiser was stopped or reached its limit";

/// Failures with the same normal form.
#[derive(Debug)]
pub(crate) struct Bug<'a> {
    /// The failures, with the shortest first. Those that a known bug explains come last, so that they
    /// cannot hide a new one.
    pub failures: Vec<&'a StoredFailure>,
    pub signatures: BTreeSet<&'a String>,
    /// The number of executions that failed with one of the signatures.
    pub count: u64,
    /// Whether another bug has one of the signatures, so that `count` includes its executions.
    pub shares_count: bool,
}

impl BugStore {
    /// Returns the bugs, with the most frequent first.
    pub(crate) fn bugs(&self, known: &KnownBugs) -> Vec<Bug<'_>> {
        // A failure without a normal form is a group of its own.
        let mut groups: BTreeMap<_, Vec<&StoredFailure>> = BTreeMap::new();
        for failure in &self.failures {
            let key = failure.cause.as_ref().ok_or(failure.id);
            groups.entry(key).or_default().push(failure);
        }

        let mut bugs = Vec::new();
        for mut failures in groups.into_values() {
            failures.sort_by_key(|it| (it.is_known(known), it.failing.bytes.len()));

            let signatures = BTreeSet::from_iter(failures.iter().map(|it| &it.signature));
            let symptoms = signatures.iter().filter_map(|it| self.symptoms.get(*it));
            let related = self
                .failures
                .iter()
                .filter(|it| signatures.contains(&it.signature));
            bugs.push(Bug {
                count: symptoms.map(|symptom| symptom.count).sum(),
                shares_count: related.count() > failures.len(),
                failures,
                signatures,
            });
        }

        bugs.sort_by_key(|bug| std::cmp::Reverse(bug.count));
        bugs
    }
}

impl StoredFailure {
    /// Returns whether the `findings` directory explains the failure.
    pub(crate) fn is_known(&self, known: &KnownBugs) -> bool {
        // A long schedule contains the needs of almost any known bug.
        self.is_minimized
            && known
                .explanation(&self.signature, &self.failing.needs)
                .is_some()
    }

    /// Returns the lines that tell the user what to do next.
    pub(crate) fn next_steps(&self, target: &dyn Target, settings: &Settings) -> String {
        let mut text = String::new();
        if self.reproduces && self.is_unfinished {
            push_line!(text, "  note: {UNFINISHED}");
        }

        // Only `minimize DIR` may have nowhere to write a schedule.
        let Some(file) = &self.file else {
            return text + "  help: pass --out=DIR to save this schedule\n";
        };
        let options = settings
            .allowing(&self.failing.schedule())
            .replay_args(target);

        if sanitizer::is_needed_for(&self.signature) {
            let arguments = format!(
                "{} {} -- {}",
                target.name(),
                quoted(file),
                join_options(&options)
            );
            let arguments = arguments.trim_end_matches(" -- ");
            return format!(
                "{text}  minimise: cargo fuzz tmin {arguments}\n  replay: cargo fuzz run {arguments}\n"
            );
        }

        let command = |name| shell_command(name, target.name(), &[file], &options);

        if self.reproduces && (self.is_unfinished || !self.is_minimized) {
            push_line!(text, "  minimise: {}", command("minimize"));
        }
        if let Some(page) = &self.page {
            push_line!(text, "  report: {}", printable(page));
        }
        push_line!(text, "  replay: {}", command("replay"));
        text
    }
}

impl Bug<'_> {
    /// Adds all failures to the command's result.
    pub(crate) fn add_to_json(&self, format: &TextFormat) {
        for failure in &self.failures {
            json::add_failure(|| FailureEntry::of_stored(failure, format));
        }
    }

    /// Returns a phrase such as `needs crash, put`.
    pub(crate) fn needs_text(&self) -> String {
        let first = self.failures[0];
        match &first.cause {
            Some(cause) => format!("needs {}", needs::list(&cause.needs)),
            None if !first.reproduces => "its schedule does not reproduce it".to_owned(),
            None if first.failing.turns > 0 => "partly minimised".to_owned(),
            None => "not minimised yet".to_owned(),
        }
    }

    /// Returns a phrase such as `12 executions with 3 signatures`, if the unit is "execution".
    pub(crate) fn count_text(&self, unit: &str) -> String {
        let mut text = counted(self.count as usize, unit);
        if self.signatures.len() > 1 {
            text += &format!(" with {} signatures", self.signatures.len());
        }
        if self.shares_count {
            text += ", shared with another bug";
        }
        text
    }

    /// Returns the lines that precede [`StoredFailure::next_steps`].
    pub(crate) fn text(&self, unit: &str, known: &KnownBugs) -> String {
        let first = self.failures[0];
        let mut text = format!(
            "{}\n  {}; {}; {}\n",
            shorten(&first.signature),
            self.needs_text(),
            counted(first.failing.schedule().0.len(), "choice"),
            self.count_text(unit)
        );

        // The grouping is a heuristic, so the user needs a way to the other schedules.
        for other in &self.failures[1..] {
            let file = other.file.as_ref().map(|file| format!(" ({file})"));
            push_line!(
                text,
                "  also: {}{}",
                shorten(&other.signature),
                file.unwrap_or_default()
            );
        }
        for note in known.notes(&first.signature, &first.failing.needs) {
            push_line!(text, "  {note}");
        }
        printable(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bugs::Cause;
    use crate::bugs::store::tests::failing;
    use crate::toy::Toy;

    #[test]
    fn the_symptoms_of_one_bug_are_listed_once_with_the_shortest_schedule() {
        let mut store = BugStore::default();
        for (signature, schedule) in [("lost", "call n1 write; heal"), ("stale", "call n1 write")] {
            store.symptom_mut(signature).count = 3;
            store.insert(signature, failing(schedule)).cause = Some(Cause {
                symptom: None,
                needs: ["write".to_owned()].into(),
            });
        }

        let known = KnownBugs::default();
        let texts = Vec::from_iter(store.bugs(&known).iter().map(|it| it.text("file", &known)));
        assert_eq!(
            texts,
            ["stale\n  needs write; 1 choice; 6 files with 2 signatures\n  also: lost\n"]
        );
    }

    #[test]
    fn an_unfinished_result_says_how_to_continue_even_if_it_gets_no_further_turn() {
        let mut store = BugStore::default();
        let failure = store.insert("lost", failing("heal"));
        (failure.file, failure.is_minimized) = (Some("short.txt".to_owned()), true);

        for is_unfinished in [false, true] {
            failure.is_unfinished = is_unfinished;
            let text = failure.next_steps(&Toy, &Settings::defaults(&Toy));
            assert_eq!(text.contains("partly minimised"), is_unfinished, "{text}");
            assert_eq!(text.contains("  minimise: "), is_unfinished, "{text}");
        }
    }

    #[test]
    fn a_failure_without_a_file_says_how_to_get_one() {
        let mut store = BugStore::default();
        let failure = store.insert("lost", failing("heal"));
        assert!(
            failure
                .next_steps(&Toy, &Settings::defaults(&Toy))
                .contains("--out")
        );
    }
}
