//! Measures what becomes of stored failures after harmless changes and after fixes.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use micro_raft_target::simulation;
use modelfuzz_core::Options;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::regression::{self, Recorder, StoredFailure, Verdict};
use modelfuzz_testkit::{options, parse_schedule};

use crate::harmless_changes::{Change, Changed};

const SYMPTOMS: &str = "symptoms-only=on";

/// The target's hard bugs, which a short search would not simply find again.
const BUGS: [(&str, &[&str]); 12] = [
    ("batch_trusted", &[]),
    ("change_before_commit", &["nodes=4", SYMPTOMS]),
    ("commit_past_log", &[SYMPTOMS]),
    ("duplicates_after_snapshot", &["nodes=7"]),
    ("duplicates_forgotten", &["nodes=7"]),
    ("earlier_reply", &[SYMPTOMS]),
    ("leaver_counts", &[SYMPTOMS]),
    ("matches_kept", &[]),
    ("quorum_cached", &["nodes=5", SYMPTOMS]),
    ("reads_kept", &[SYMPTOMS]),
    ("stale_read_reply", &["nodes=5", SYMPTOMS]),
    ("term_not_persisted", &[SYMPTOMS]),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Bug {
    Kept,
    Fixed,
    /// The failure is recorded with the full spec, which rejects the first incorrect step.
    FixedAtCause,
}

/// Returns how many schedules fail as written, still fail, are fixed, and no longer apply.
fn measure(change: Change, fate: Bug) -> [usize; 4] {
    let original = simulation();
    let changed = Changed(&original, change);

    let (mut as_written, mut still_fails, mut fixed, mut outdated) = (0, 0, 0, 0);
    for (bug, settings) in BUGS {
        let path = format!("../../../benches/hard_bugs/schedules/{bug}.txt");
        let schedule = parse_schedule(&original, &std::fs::read_to_string(path).unwrap());
        let mut options = options(&original, settings);
        options.injected_bug = Some(bug.to_owned());
        if fate == Bug::FixedAtCause {
            use_full_spec(&mut options);
        }

        let mut recorder = Recorder::default();
        let mut runner = Runner::new(&original, &options).unwrap();
        let failure = runner.run(&schedule, &mut recorder).unwrap().unwrap();
        let stored = StoredFailure {
            reported: &[],
            setup: regression::RecordedSetup::default(),
            obligation: None,
            calls: Vec::new(),
            last_choice: None,
            schedule: &schedule,
            script: &recorder.into_script(&schedule),
            signature: &failure.signature.to_string(),
            fixed_at: None,
        };

        if fate != Bug::Kept {
            use_full_spec(&mut options);
            options.injected_bug = None;
        }
        let mut runner = Runner::new(&changed, &options).unwrap();
        as_written += usize::from(runner.run(&schedule, &mut ()).unwrap().is_some());

        let outcome = regression::check(&mut runner, stored).unwrap();
        println!("{change:?}, {bug}: {}", outcome.text);
        match outcome.verdict {
            Verdict::Unchecked => panic!("{}", outcome.text),
            Verdict::StillFails => {
                let again = runner.run(&outcome.schedule, &mut ()).unwrap();
                assert_eq!(again.unwrap().signature, failure.signature);
                still_fails += 1;
            }
            Verdict::Fixed => fixed += 1,
            Verdict::NoLongerApplies => outdated += 1,
            Verdict::FailsDifferently => panic!("{bug} fails differently"),
        }
    }
    [as_written, still_fails, fixed, outdated]
}

fn use_full_spec(options: &mut Options) {
    options.extra.insert("symptoms-only".into(), "off".into());
}

#[test]
fn bugs_are_found_after_a_new_greeting() {
    assert_eq!(measure(Change::Greeting, Bug::Kept), [0, 12, 0, 0]);
}

#[test]
#[ignore = "daily"]
fn bugs_are_found_among_extra_messages() {
    assert_eq!(measure(Change::ExtraMessages, Bug::Kept), [0, 12, 0, 0]);
}

#[test]
#[ignore = "daily"]
fn bugs_are_found_with_changed_fields() {
    assert_eq!(measure(Change::Fields, Bug::Kept), [12, 12, 0, 0]);
}

#[test]
#[ignore = "daily"]
fn bugs_are_found_with_a_longer_timeout() {
    assert_eq!(measure(Change::LongerTimeout, Bug::Kept), [0, 12, 0, 0]);
}

#[test]
#[ignore = "slow: runs all variations of every schedule"]
fn fixes_are_recognised() {
    assert_eq!(measure(Change::None, Bug::Fixed), [0, 0, 11, 1]);
}

#[test]
#[ignore = "slow: runs all variations of every schedule"]
fn fixes_are_recognised_despite_a_harmless_change() {
    assert_eq!(measure(Change::Greeting, Bug::FixedAtCause), [0, 0, 12, 0]);
}
