//! The libFuzzer modes that cargo-fuzz and fuzzing services use. `.ci/lib/crash-states` adds ClusterFuzz's own parsers.

use crate::runner::{CRASH, Directory, FAILING_SCHEDULE, SUCCESS, TIMEOUT, UNKNOWN, USAGE, bytes};

fn with_seed(name: &str, contents: impl AsRef<[u8]>) -> Directory {
    let directory = Directory::new();
    for name in ["corpus/mine", "pruned", "found"] {
        std::fs::create_dir_all(directory.path().join(name)).unwrap();
    }
    directory.write(&format!("corpus/{name}"), contents);
    directory
}

#[test]
fn a_failing_seed_ends_a_forked_run() {
    for contents in [FAILING_SCHEDULE.into(), bytes(FAILING_SCHEDULE)] {
        let directory = with_seed("seed", contents);
        let output = directory.canary("--inject=panic -fork=1 -runs=1 corpus", CRASH);
        assert!(output.failure().starts_with("crash: panic"), "{output:#?}");
    }
}

#[test]
#[ignore = "daily"]
fn a_forked_run_starts_from_a_text_seed() {
    let directory = with_seed("seed.txt", FAILING_SCHEDULE);
    let output = directory.canary("-fork=1 -runs=1 corpus", SUCCESS);
    output.reports("-fork=1: 1 seed inputs");
}

#[test]
#[ignore = "daily"]
fn a_hang_ends_a_forked_run() {
    let arguments = "--inject=hang -fork=1 -timeout=1 -seed=1 -runs=500000";
    let directory = Directory::new();
    directory.canary(arguments, TIMEOUT);
    assert_eq!(directory.schedules(".").len(), 1);
}

#[test]
fn a_merge_runs_text_schedules_and_keeps_them_as_they_are() {
    for mode in ["merge", "set_cover_merge"] {
        let text = format!("# My notes.\n{FAILING_SCHEDULE}");
        let directory = with_seed("mine/seed.txt", &text);

        let command = format!("--inject=panic -{mode}=1 -artifact_prefix=found/ pruned corpus");
        let output = directory.canary(&command, SUCCESS);
        output.reports("ERROR: libFuzzer: failure of crash panic");

        assert_eq!(directory.text("pruned/mine/seed.txt"), text);
        assert_eq!(directory.files("found").len(), 1, "only inputs belong here");
    }
}

#[test]
fn an_invalid_text_schedule_stops_a_search_and_a_merge() {
    for text in [&b"timeout nobody"[..], b"# caf\xe9\nheal"] {
        for flags in ["-runs=1", "-fork=1 -runs=1", "-merge=1 pruned"] {
            let directory = with_seed("typo.txt", text);
            let output = directory.canary(&format!("{flags} corpus"), USAGE);
            output.reports("corpus/typo.txt is not a schedule");
        }
    }
}

#[test]
fn a_failure_is_shown_although_libfuzzer_closes_the_output() {
    let directory = with_seed("seed", bytes(FAILING_SCHEDULE));
    let output = directory.canary("--inject=panic -close_fd_mask=3 corpus", CRASH);

    for text in ["failure: crash: panic", "written to", "FuzzerHash="] {
        output.reports(text);
    }
}

#[test]
fn an_unknown_verdict_has_a_crash_state() {
    let output = Directory::new().canary("--inject=mute -seed=1 -runs=200", UNKNOWN);
    output.reports("modelfuzz unknown the run checked too little");
}
