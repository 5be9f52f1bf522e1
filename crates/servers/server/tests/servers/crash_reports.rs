//! Tests runtime and sanitizer crash reports, which are always failures.

use modelfuzz_core::system::System;

use crate::python::python;
use crate::runtimes::{build, is_installed};
use crate::schedules::write_spec;
use crate::{Running, Setup, assert_contains, choices, events, write_and_read};

/// Returns the current failure's signature.
fn current_cause(system: &mut dyn System) -> Option<String> {
    assert_eq!(system.setup_error(), None);
    let failure = system.check().err()?.to_string();
    failure.lines().next().map(str::to_owned)
}

/// Returns a schedule's failure signature. As in a fuzz run, output is not recorded.
pub(crate) fn signature(system: &mut dyn System, schedule: &str) -> Option<String> {
    events(system, schedule);
    current_cause(system)
}

/// Starts one node of a program. Its `write` operation stores a file, and `read` sends a request.
fn start(setup: &Setup, program: &str, request: &str) -> Running {
    let cluster = format!(
        "nodes = 1
        server.command = ['{{here}}/{program}', '{{port}}']
        client.protocol = 'lines'
        {}",
        write_and_read("store", request)
    );
    setup.write("cluster.toml", cluster);
    setup.start()
}

#[test]
fn a_go_runtime_error_is_a_failure_but_a_panic_about_the_disk_is_not() {
    if !is_installed("go", "version") {
        return;
    }
    let setup = build("crashes.go", &["go", "build", "crashes.go"]);

    let nil = "invalid memory address or nil pointer dereference";
    for (request, error) in [
        ("read", format!("{nil} in main.readTerm")),
        ("write", format!("{nil} in main.writeTerm")),
        ("recover", format!("{nil} in main.readTerm")),
        (
            "unlock",
            "sync: unlock of unlocked mutex in main.unlock".into(),
        ),
    ] {
        let mut system = start(&setup, "crashes", request);
        let expected = Some(format!("a server reported a runtime error: {error}"));

        assert_eq!(signature(&mut *system, "call n1 read"), expected);
        assert_eq!(
            signature(&mut *system, "disk n1 full\ncall n1 read"),
            expected
        );

        let found = events(&mut *system, "disk n1 full\ncall n1 write");
        assert!(found.contains(&"Crash(i = n1, kept = TRUE)".to_owned()));
        assert_eq!(current_cause(&mut *system), None);
    }
}

#[test]
#[ignore = "slow: compiles Go's standard library again, for the race detector"]
fn a_go_data_race_is_a_failure() {
    if !is_installed("go", "version") {
        return;
    }
    let setup = build("crashes.go", &["go", "build", "-race", "crashes.go"]);

    assert_eq!(
        signature(&mut *start(&setup, "crashes", "race"), "call n1 read").unwrap(),
        "a server reported a data race in main.decrease and main.increase"
    );
}

#[test]
fn a_panic_in_a_rust_thread_is_a_failure() {
    let setup = build("panics.rs", &["rustc", "--edition=2021", "panics.rs"]);
    let mut system = start(&setup, "panics", "find");

    assert_eq!(
        signature(&mut *system, "call n1 read").unwrap(),
        "a server reported a panic at panics.rs:11: no entry #"
    );
    assert_contains(&system.check().unwrap_err().to_string(), "panicked at");

    // The process has not exited, but the user can still examine it.
    let commands = system.processes().unwrap().dump(&setup.path("dump"));
    assert_eq!(commands.unwrap().len(), 1);

    assert_eq!(signature(&mut *system, "call n1 write"), None);
    assert_contains(
        &signature(&mut *system, "disk n1 full\ncall n1 write").unwrap(),
        "a server reported a panic at panics.rs:9: could not store",
    );
}

#[test]
fn a_sanitizer_report_is_a_failure_even_after_a_disk_error() {
    for (flag, report) in [
        (
            "-fsanitize=undefined",
            "undefined behaviour at sanitized.c:19: signed integer overflow",
        ),
        (
            "-fsanitize=address",
            "AddressSanitizer: heap-use-after-free in read_entry",
        ),
    ] {
        let setup = Setup::new();
        setup.compile("sanitized", &["-g", flag]);
        setup.write(
            "cluster.toml",
            "nodes = 1\ntime.per_timeout = '3600s'\nserver.command = ['{here}/sanitized']",
        );
        let mut system = setup.start();

        for schedule in ["timeout n1", "disk n1 fails\ntimeout n1"] {
            let expected = format!("a server reported {report}");
            assert_eq!(signature(&mut *system, schedule), Some(expected));
        }
    }
}

#[test]
fn an_uncaught_java_exception_is_a_failure_unless_the_cluster_file_allows_it() {
    if !is_installed("javac", "-version") {
        return;
    }
    let setup = build("Throws.java", &["javac", "Throws.java"]);
    let cluster = "nodes = 1\nserver.command = ['java', '-cp', '{here}', 'Throws']\ntime.per_timeout = '3600s'";

    let failure = "a server reported an uncaught exception: java.lang.IllegalStateException: \
                   session # has no owner in Throws.expire";
    for (line, expected) in [
        ("", Some(failure)),
        (
            "known_failures.a = { exception = 'no owner', reason = 'a test' }",
            None,
        ),
    ] {
        setup.write("cluster.toml", format!("{cluster}\n{line}"));
        let found = signature(&mut *setup.start(), "timeout n1");
        assert_eq!(found.as_deref(), expected);
    }

    setup.write(
        "cluster.toml",
        format!("{cluster}\nknown_failures.a = {{ exception = 'Null|', reason = 'a test' }}"),
    );
    assert_contains(&setup.start_error(), "matches an empty line");
}

#[test]
fn a_server_finishes_its_report_before_the_signature_is_taken() {
    let code = "
        import time

        def read():
            print('thread 1 panicked at log.rs:7:5:')
            time.sleep(0.02)
            print('no entry')";

    assert_eq!(
        signature(&mut *python(1, "", code).start(), "call n1 read").unwrap(),
        "a server reported a panic at log.rs:7: no entry"
    );
}

#[test]
fn a_report_can_begin_before_a_snapshot() {
    let code = "
        def write():
            print('fatal error: concurrent map writes')

        def read():
            print('goroutine 7 [running]:')";
    let mut system = python(1, "", code).start();

    assert_eq!(
        signature(&mut *system, "call n1 write\ncall n1 write"),
        None
    );
    assert!(system.save_snapshot());

    for _ in 0..2 {
        system.restore_snapshot();
        assert_eq!(current_cause(&mut *system), None);

        system.apply(choices("call n1 read")[0], &mut Vec::new());
        assert_eq!(
            current_cause(&mut *system).unwrap(),
            "a server reported a runtime error: concurrent map writes"
        );
    }

    // The report does not outlast its execution.
    assert_eq!(signature(&mut *system, "call n1 read"), None);
}

#[test]
fn neither_a_known_exit_nor_a_spec_hides_a_report() {
    let code = "
        def read():
            print('thread 1 panicked at log.rs:7:5:\\nwas removed')
            os._exit(1)";
    let setup = python(
        1,
        "known_failures.a = { exit_after = 'removed', reason = 'a test' }\ncheck.spec = 'Steps.tla'",
        code,
    );
    write_spec(&setup, "", "");

    assert_eq!(
        signature(&mut *setup.start(), "call n1 read").unwrap(),
        "a server reported a panic at log.rs:7: was removed"
    );
}
