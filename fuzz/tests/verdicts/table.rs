//! Runs each situation through each entry point.

use super::*;

#[derive(Clone, Copy, PartialEq)]
enum Verdict {
    Passed,
    /// The schedule violates this obligation.
    Violated(&'static str),
    /// No execution meets this obligation.
    Unknown(&'static str),
}

use Verdict::{Passed, Unknown, Violated};

/// Checks that all commands agree on a setup whose corpus has this schedule, as text.
#[track_caller]
fn check(project: &Project, schedule: &str, verdict: Verdict) {
    let name = match verdict {
        Unknown(name) => format!("`{name}`"),
        _ => String::new(),
    };
    let expect = |command: &str, [passed, violated, unknown]: [i32; 3]| {
        let _ = fs::remove_dir_all(project.path("seeds"));
        project.write_schedule("seeds/seed.txt", schedule);

        let code = match verdict {
            Passed => passed,
            Violated(_) => violated,
            Unknown(_) => unknown,
        };
        let part = if code == UNKNOWN { &name } else { "" };
        project.expect(&format!("{command} --max-choices=8"), code, part)
    };

    for form in ["", "run", "run --jobs=2", "run --keep-going"] {
        expect(
            &format!("{form} seeds --seed=1 --runs=5"),
            [PASSED, FOUND, UNKNOWN],
        );
    }

    // A short job of a continuous fuzzing service only lists its gaps, unless a library's missed control has made it longer.
    let is_server = project.binary == env!("CARGO_BIN_EXE_server");
    let of_gap = if is_server { PASSED } else { UNKNOWN };
    let job = "seeds -seed=1 -runs=5 -max_total_time=600";
    assert!(expect(job, [PASSED, FOUND, of_gap]).contains(&name));

    project.start_campaign(schedule);
    expect(
        "campaign night --jobs=1 --runs=2",
        [PASSED, FAILED, UNKNOWN],
    );

    // Single schedules are not held to the obligations of a search.
    expect("replay seeds/seed.txt", [PASSED, FAILED, PASSED]);
    expect("minimize seeds", [PASSED, FAILED, PASSED]);

    // A comparison needs two different answers to see a write.
    project.write("other.txt", "heal");
    expect(
        "coverage other.txt seeds --format=json --out=report.json",
        [PASSED, FAILED, PASSED],
    );
    for report in ["report.json", "night/report/report.json"] {
        check_rows(&fs::read_to_string(project.path(report)).unwrap(), verdict);
    }

    // `check-target` reads no corpus, and takes longest.
    if let Unknown(_) = verdict {
        expect("coverage --runs=20", [PASSED, FAILED, UNKNOWN]);
        expect("check-target --runs=20", [PASSED, FAILED, UNKNOWN]);
    }
}

#[track_caller]
fn check_rows(report: &str, verdict: Verdict) {
    let report: serde_json::Value = report.parse().unwrap();
    let rows = &report["properties"];
    let has_row = |name: &str, verdict: &str| {
        let mut rows = rows.as_array().unwrap().iter();
        rows.any(|row| row["name"] == name && row["verdict"] == verdict)
    };

    let agrees = match verdict {
        // Two schedules do not have every fault.
        Passed => rows.as_array().unwrap().iter().all(|row| {
            !matches!(row["verdict"].as_str(), Some("violated" | "unknown"))
                || row["name"].as_str().unwrap().starts_with("fault/")
        }),
        Violated(name) => has_row(name, "violated"),
        Unknown(name) => has_row(name, "unknown"),
    };
    assert!(agrees, "{rows:#}");
}

#[test]
fn a_correct_store() {
    check(&Project::store("", &[API, RESTART]), LOST_WRITE, Passed);
}

#[test]
fn a_lost_write() {
    check(
        &Project::store("forget", &[API]),
        LOST_WRITE,
        Violated("api"),
    );
}

#[test]
fn a_store_that_refuses_every_write() {
    let project = Project::store("forget read-only", &[API]);
    check(&project, LOST_WRITE, Unknown("api/read-after-write"));
}

#[test]
fn a_waived_gap() {
    let waiver = "waivers.'api/read-after-write' = 'It is a mirror.'\nwaivers.'api/set' = 'a test'";
    let project = Project::store("read-only", &[API, waiver]);

    check(&project, LOST_WRITE, Passed);
    project.search(
        LOST_WRITE,
        PASSED,
        "waived `api/read-after-write`: It is a mirror.",
    );
    assert!(
        fs::read_to_string(project.path("night/report/index.html"))
            .unwrap()
            .contains("a mirror")
    );
}

#[test]
fn data_behind_a_login() {
    let project = Project::store("forget auth", &[RESTART, HEALTH]);
    check(
        &project,
        "call n1 health; call n1 set key=key1",
        Unknown("restart/read-after-write"),
    );
}

/// Libraries have one more entry point.
#[test]
#[cfg(feature = "canary")]
fn a_library() {
    use modelfuzz::TestError;

    let schedule = "timeout n1; ".repeat(5) + "timeout n3; crash n3 lose; deliver n3->n1";
    for (option, verdict) in [
        ("--nodes=3", Passed),
        ("--inject=forbidden", Violated("conformance")),
        ("--inject=mute", Unknown("conformance/step")),
    ] {
        let project = Project::of(env!("CARGO_BIN_EXE_canary"), option);
        check(&project, &schedule, verdict);

        let mut simulation = canary_target::simulation().max_choices(8);
        if let Some(bug) = option.strip_prefix("--inject=") {
            simulation = simulation.inject(bug);
        }
        project.write_schedule(
            "stored/seed.txt",
            &format!("# modelfuzz schedule, format 1; {schedule}"),
        );

        let test = modelfuzz::test(&simulation).failures(project.path("stored"));
        match (test.runs(20).try_run(), verdict) {
            (Ok(_), Passed) => {}
            (Err(TestError::Failure { signature, .. }), Violated(name))
                if signature.starts_with(name) => {}
            (Err(TestError::Unknown(text)), Unknown(name)) if text.contains(name) => {}
            (result, _) => panic!("{option}: {result:?}"),
        }
    }
}
