//! Tests busy-waiting threads, none of which is a failure.

use modelfuzz_engine::runner::Runner;
use modelfuzz_server::Server;

use crate::python::python;
use crate::{Running, Setup, assert_contains, output, text_format, write_and_read};

fn configure(setup: &Setup, kind: &str) {
    let command = format!("['{{here}}/busy_wait', '{{node}}', '{{port.n1}}', '{kind}']");
    setup.write(
        "cluster.toml",
        format!("nodes = 2\nbootstrap.settle_time = '0s'\ntime.per_tick = '350ms'\nserver.command = {command}"),
    );
}

fn start(setup: &Setup, kind: &str) -> Running {
    configure(setup, kind);
    setup.start()
}

#[test]
fn a_message_ends_each_kind_of_loop_at_the_same_point_in_each_run() {
    let setup = Setup::new();
    setup.compile("busy_wait", &[]);

    for kind in ["clock", "poll", "file", "mutex", "spin", "long_spin"] {
        let lines = output(&mut *start(&setup, kind), "tick 4");
        assert!(lines.concat().starts_with("n2: ready"), "{kind}: {lines:?}");
        assert_eq!(output(&mut *start(&setup, kind), "tick 4"), lines, "{kind}");
    }
}

#[test]
#[ignore = "takes 20 seconds"]
fn a_loop_that_only_counts_until_a_message_arrives_is_a_limit() {
    let setup = Setup::new();
    setup.compile("busy_wait", &[]);
    configure(&setup, "count");

    // The trial run at startup already reaches the loop.
    let error = setup.start_error();
    assert_contains(&error, "a thread that counts in a loop");
    assert!(!error.contains("allow"), "{error}");
}

#[test]
fn time_passes_for_a_server_that_always_polls() {
    let code = "
        import select, time

        def poll():
            due = time.time() + 0.9
            while True:
                select.select([], [], [], 0)
                if time.time() > due:
                    print('second')
                    due += 1

        def write():
            in_thread(poll)";

    let lines = output(&mut *python(1, "", code).start(), "call n1 write\ntick 6");
    assert_eq!(lines, ["n1: second"; 3]);
}

#[test]
fn a_spinning_thread_is_reported_unless_it_stops_or_polls_by_design() {
    let mut setup = Setup::new();
    setup.options.oracles = "conformance,liveness".parse().unwrap();
    setup.compile("busy_thread", &[]);

    for (mode, is_reported) in [
        ("read", true),
        ("lock", true),
        ("brief", false),
        ("design", false),
    ] {
        let command = format!("server.command = ['{{here}}/busy_thread', '{{port}}', '{mode}']");
        let operations = write_and_read("SET", "GET");
        setup.write(
            "cluster.toml",
            format!(
                "nodes = 1\nclient.protocol = 'lines'\ncheck.stable_calls = ['read']\n{command}\n{operations}"
            ),
        );

        let schedule = text_format()
            .parse("call n1 read\nclient n1 break\ntick 4")
            .unwrap();
        let mut runner = Runner::new(&Server, &setup.options).unwrap();
        assert!(runner.run(&schedule, &mut ()).unwrap().is_none(), "{mode}");

        let processes = runner.execution_mut().system_mut().processes().unwrap();
        let notes = processes.notes().concat();
        assert_eq!(
            notes.contains("still busy-waiting"),
            is_reported,
            "{mode}: {notes}"
        );
        assert_eq!(
            notes.contains("serve (busy_thread+"),
            is_reported,
            "{notes}"
        );
    }
}
