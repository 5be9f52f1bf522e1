//! Tests the ways in which modelfuzz avoids simulating more than it has to.

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::execution::ShortPhase;
use modelfuzz_engine::rerun::Checkpoints;
use modelfuzz_engine::runner::Runner;
use modelfuzz_server::Server;

use crate::python::python;
use crate::{Setup, choices};

#[test]
fn an_unanswered_trial_request_does_not_delay_later_ones() {
    let operations = "
        operations.hang = { request = '$ sleep 1000', check = false }
        operations.use = { request = '$ echo {handle}', check = false }
        operations.time = { request = '$ date +%s', check = false }
        arguments.handle = { result_of = 'hang' }";
    let server = python(1, operations, "def write(): pass\nread = write");

    let mut system = server.start();
    let times = system.processes().unwrap().healthy_results("time").unwrap();
    assert!(times.len() == 2 && times[0] == times[1], "{times:?}");
}

#[test]
fn a_trial_waits_only_briefly_for_a_silent_node_once_another_has_answered() {
    let operation = "operations.time = { request = '$ [ {node} = n1 ] || sleep 1000; date +%s', check = false }";
    let mut system = python(2, operation, "def write(): pass\nread = write").start();

    let times = system.processes().unwrap().healthy_results("time").unwrap();
    let seconds = |index: usize| {
        times[index]
            .to_string()
            .trim_matches('"')
            .parse::<i64>()
            .unwrap()
    };
    assert_eq!(seconds(1) - seconds(0), 1);
}

#[test]
fn a_candidate_runs_from_a_checkpoint_as_it_does_from_the_start() {
    let code = "
        def write():
            append('log', 'a')
        def read():
            if os.path.exists('log') and os.path.getsize('log') == 3:
                os._exit(1)";
    let setup = python(1, "", code);
    let [mut plain, mut runner] = [(); 2].map(|()| Runner::new(&Server, &setup.options).unwrap());

    let original = choices(
        "call n1 write\ntick n1\ncall n1 write\ncrash n1 keep\nrestart n1\ncall n1 read\n\
         call n1 write\nheal\ncall n1 read",
    );
    let mut checkpoints = Checkpoints::default();
    let mut failures = 0;

    for index in (0..original.len()).rev().chain(0..original.len()) {
        let mut candidate = Schedule(original.clone());
        candidate.0.remove(index);

        let failed = checkpoints.run(&mut runner, &candidate, true).unwrap();
        assert_eq!(
            failed,
            plain.failed_run(&candidate, true).unwrap(),
            "{index}"
        );
        failures += usize::from(failed.is_some());

        let digests = [&mut plain, &mut runner].map(|it| it.execution_mut().system_mut().digest());
        assert_eq!(digests[0], digests[1], "{index}");
    }
    assert!(failures > 0);
}

/// Returns a server that stops answering after a write, and a schedule with one.
fn stuck_server() -> (Setup, Schedule) {
    let code = "
        import time
        def write():
            append('stuck', 'a')
        def read():
            if os.path.exists('stuck'):
                time.sleep(100000)";

    let setup = python(1, "check.stable_calls = ['read']", code);
    (setup, Schedule(choices("call n1 write")))
}

#[test]
fn a_short_stable_phase_shows_a_failure_sooner_and_leaves_later_phases_alone() {
    let (setup, schedule) = stuck_server();
    let mut runner = Runner::new(&Server, &setup.options).unwrap();
    let run = |runner: &mut Runner<'_>| {
        let failure = runner.run(&schedule, &mut ()).unwrap().unwrap();
        (failure.signature, runner.execution().system().elapsed())
    };

    let (signature, full_time) = run(&mut runner);
    let short = runner.with_short_phase(Some(ShortPhase::all_for(&signature)[0]), run);
    assert!(
        short.0 == signature && short.1 < full_time / 10,
        "{short:?}"
    );
    assert_eq!(run(&mut runner), (signature, full_time));
}

#[test]
fn an_interrupted_stable_phase_neither_passes_nor_fails() {
    let (setup, schedule) = stuck_server();
    let mut runner = Runner::new(&Server, &setup.options).unwrap();

    runner.interrupt_when(Some(Box::new(|| true)));
    assert!(
        runner
            .run(&schedule, &mut ())
            .unwrap()
            .unwrap()
            .is_interruption()
    );
    assert!(!runner.evidence(&schedule).unwrap().has_passed("executions"));

    runner.interrupt_when(None);
    assert!(
        runner
            .run(&schedule, &mut ())
            .unwrap()
            .unwrap()
            .is_lack_of_success()
    );
}
