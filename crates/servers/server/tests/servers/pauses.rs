//! Tests the `pause` choice, which stops one thread.

use modelfuzz_core::system::System;

use crate::python::python;
use crate::runtimes::{build, is_installed};
use crate::schedules::store;
use crate::{Setup, events, output};

/// The lines of a cluster file with which `timeout n1` starts the race.
const ONE_HOUR: &str = "nodes = 1\ntime.per_timeout = '3600s'";

/// Returns one node of `race.c`, with extra cluster file lines.
fn race(mode: &str, lines: &str) -> Setup {
    let setup = Setup::new();
    setup.compile("race", &["-rdynamic"]);

    let command = format!("server.command = ['{{here}}/race', '{mode}']");
    setup.write("cluster.toml", format!("{command}\n{ONE_HOUR}\n{lines}"));
    setup
}

/// Starts the race with a pause, and applies further choices. Returns the output as one line.
fn run(system: &mut dyn System, point: u16, rest: &str) -> String {
    let lines = output(system, &format!("pause n1 {point}\ntimeout n1\n{rest}"));
    lines.join(", ").replace("n1: ", "")
}

/// Returns the first preemption point that leaves the race in its first stage for one tick.
fn point_of_first_stage(system: &mut dyn System) -> u16 {
    let point = (1..200).find(|&point| run(system, point, "tick 1").contains("stage 1"));
    point.expect("a pause shows the first stage")
}

#[test]
fn a_thread_stops_after_each_reading_of_the_clock_and_around_each_call() {
    let system = &mut *race("sleep", "").start();
    let first = point_of_first_stage(system);

    let seen = Vec::from_iter((first..first + 4).map(|point| run(system, point, "tick 1")));
    let expected = ["stage 1", "stage 2", "stage 3", "written, stage 3"];
    assert_eq!(seen, expected);
}

#[test]
fn a_pause_ends_in_the_second_tick_or_at_a_heal() {
    let system = &mut *race("sleep", "").start();
    let point = point_of_first_stage(system);

    for (rest, expected) in [
        ("tick 2", "stage 1, written, stage 4"),
        ("tick 1\nheal", "stage 1, written"),
        ("clock-jump n1 +8\ntick 1", "stage 1"),
    ] {
        assert_eq!(run(system, point, rest), expected, "{rest}");
    }

    // A heal and a crash also cancel a pause that has not begun.
    for cancel in ["heal", "crash n1 keep\nrestart n1"] {
        let schedule = format!("pause n1 {point}\n{cancel}\ntimeout n1\ntick 1");
        assert_eq!(output(system, &schedule), ["n1: written", "n1: stage 4"]);
    }
}

#[test]
fn a_thread_that_waits_for_a_paused_thread_has_no_hang() {
    for mode in ["spin", "poll", "clock"] {
        // The pause would last longer than a thread may spin.
        let system = &mut *race(mode, "time.per_tick = '20s'").start();
        let point = point_of_first_stage(system);
        assert_eq!(run(system, point, "tick 1"), "stage 1, written, stage 4");
    }
}

#[test]
fn a_snapshot_keeps_a_paused_thread() {
    let system = &mut *race("sleep", "").start();
    let point = point_of_first_stage(system);
    run(system, point, "tick 1");
    assert!(system.save_snapshot());

    for _ in 0..2 {
        system.restore_snapshot();
        system.apply("heal".parse().unwrap(), &mut Vec::new());
        assert_eq!(system.processes().unwrap().take_output()[0].1, "written");
    }
}

#[test]
fn a_thread_can_stop_before_it_creates_a_child() {
    let code = "
        def write():
            if os.fork() == 0:
                os._exit(7)
            print(os.waitstatus_to_exitcode(os.wait()[1]))";
    let system = &mut *python(1, "", code).start();

    for point in 1..30 {
        let schedule = format!("pause n1 {point}\ncall n1 write\nheal");
        assert_eq!(output(system, &schedule), ["n1: 7"], "{schedule}");
    }
}

#[test]
fn status_requests_do_not_use_up_points() {
    let last_point_of_second_write = |status: &str| {
        let setup = store("");
        let text = std::fs::read_to_string(setup.path("cluster.toml")).unwrap();
        setup.write("cluster.toml", text + status);
        let system = &mut *setup.start();

        (1..80).rfind(|point| {
            let schedule = format!("call n1 write\npause n1 {point}\ncall n1 write\ncall n1 write");
            !events(system, &schedule)
                .concat()
                .contains("Returned(call = 3")
        })
    };

    let without_status = last_point_of_second_write("");
    assert!(without_status.is_some());
    assert_eq!(
        last_point_of_second_write("[status.Value]\nrequest = 'GET'"),
        without_status
    );
}

/// Checks that a pause shows the first stage of a race, and that the race then ends.
fn check_runtime(setup: &Setup, lines: &str) {
    setup.write("cluster.toml", format!("{ONE_HOUR}\n{lines}"));
    let system = &mut *setup.start();
    let point = point_of_first_stage(system);

    assert_eq!(run(system, point, "tick 2"), "stage 1, stage 2");
    let digest = system.digest();
    run(system, point, "tick 2");
    assert_eq!(system.digest(), digest);
}

#[test]
fn a_pause_shows_a_race_in_go() {
    if is_installed("go", "version") {
        let setup = build("race.go", &["go", "build", "race.go"]);
        check_runtime(
            &setup,
            "server.command = ['{here}/race']\nserver.environment.GOMAXPROCS = '2'",
        );
    }
}

#[test]
fn a_pause_shows_a_race_in_the_jvm() {
    if is_installed("javac", "-version") {
        let setup = build("Race.java", &["javac", "Race.java"]);
        check_runtime(&setup, "server.command = ['java', '-cp', '{here}', 'Race']");
    }
}
