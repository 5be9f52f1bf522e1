//! What `modelfuzz run` and `cargo fuzz run` do after their one failure: minimise it, write the HTML
//! report, and print the replay command.
//!
//! The failure has already been stored, so nothing here can lose it or change the exit code.

use std::time::{Duration, Instant};

use modelfuzz_core::Target;
use modelfuzz_pipeline::Settings;
use modelfuzz_report::{counted, printable};

use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{BugStore, Sighting, sanitizer};
use crate::fuzz::artifacts::Artifacts;
use crate::{print_message, warn};

/// How long the minimiser searches, not counting the system's start-up.
const MINIMIZE_SECONDS: u64 = 20;

/// Minimising is abandoned after this long, even in the middle of an execution.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Prints a failure that a job has saved, and follows up on it.
#[expect(clippy::disallowed_methods, reason = "a time limit needs a clock")]
pub(super) fn run(target: &dyn Target, settings: &Settings, sighting: Sighting) {
    let mut policy = Policy {
        deadline: Some(Instant::now() + TIMEOUT),
        writes_pages: true,
        ..Policy::default()
    };
    policy.limits.seconds = Some(MINIMIZE_SECONDS);
    let mut triage = Triage::new(target, settings, policy);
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
