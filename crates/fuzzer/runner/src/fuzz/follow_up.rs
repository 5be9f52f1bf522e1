//! What `modelfuzz run` and `cargo fuzz run` do after their one failure: minimise it, write the HTML
//! report, and print the replay command.
//!
//! The failure has already been stored, so nothing here can lose it or change the exit code.

use std::time::{Duration, Instant};

use modelfuzz_core::Target;
use modelfuzz_report::{counted, printable};

use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{BugStore, Sighting, sanitizer};
use crate::fuzz::artifacts::Artifacts;
use crate::json::{self, FailureEntry};
use crate::{Settings, print_message, warn};

/// After a search with a time limit, the minimiser gets as many seconds again, but at least these.
const MIN_SECONDS: u64 = 20;

/// The further time for starting the system and confirming the result, after which even an execution is abandoned.
const EXTRA_SECONDS: u64 = 100;

/// Unless the user has limited the search's time, only work counts, so that a seed reproduces the result.
#[expect(clippy::disallowed_methods, reason = "the user limits the time")]
fn policy(search_seconds: Option<u32>) -> Policy {
    let seconds = search_seconds.map(|it| u64::from(it).max(MIN_SECONDS));
    let mut policy = Policy {
        deadline: seconds.map(|it| Instant::now() + Duration::from_secs(it + EXTRA_SECONDS)),
        writes_pages: true,
        ..Policy::default()
    };
    policy.limits.seconds = seconds;
    policy
}

/// Prints a failure that a job has saved, and follows up on it.
pub(super) fn run(
    target: &dyn Target,
    settings: &Settings,
    seconds: Option<u32>,
    sighting: Sighting,
) {
    let mut triage = Triage::new(target, settings, policy(seconds));
    print_message(format_args!("\n{}", sighting.text(&triage.known_bugs)));

    let path = sighting.file.clone().expect("the job has saved it");
    let mut artifacts = Artifacts::from_arguments(&[format!("-artifact_prefix={path}-").into()]);
    let mut store = BugStore::default();
    (store.add(sighting, &triage.template, &mut artifacts)).expect("it needs no new file");
    let length = |store: &BugStore| store.failures[0].failing.schedule().0.len();
    let original = length(&store);

    // Only libFuzzer can repeat these failures, and it reads no text schedules.
    let signature = &store.failures[0].signature;
    if !sanitizer::is_needed_for(signature) && !sanitizer::needs_job(signature) {
        print_message(format_args!(
            "\nmodelfuzz: saved {}; minimising (Ctrl-C to skip)\n",
            printable(&path)
        ));
        if let Err(error) = triage.run(&mut store, &mut artifacts) {
            warn(format_args!("gave up minimising: {error}"));
        }
    }

    let failure = &store.failures[0];
    json::add_failure(|| FailureEntry::of_stored(failure, &triage.template.text_format));
    if !failure.reproduces {
        warn("gave up minimising: the failure did not reproduce");
    } else if failure.failing.turns > 0 {
        print_message(format_args!(
            "  minimised from {original} to {} in {}\n",
            counted(length(&store), "choice"),
            counted(triage.spent.executions as usize, "execution")
        ));
    }
    print_message(failure.next_steps(target, settings));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_user_sets_a_time_limit() {
        let default = policy(None);
        assert_eq!((default.deadline, default.limits.seconds), (None, None));
        assert_eq!(policy(Some(60)).limits.seconds, Some(60));
    }
}
