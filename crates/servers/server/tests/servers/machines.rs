//! Tests file corruption, disk replacement, and nodes that join later.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::failure::Failure;
use modelfuzz_server::Server;

use crate::python::python;
use crate::{assert_contains, choices, events, output};

const LOG: &str = "
        read = print_files

        def write():
            append('log', 'a')";

fn has_effect(system: &mut dyn System, choice: &str) -> bool {
    system.apply(choices(choice)[0], &mut Vec::new()) != Applied::Skipped
}

/// Runs a schedule and its stable phase, in which `write` must succeed.
fn run(nodes: u8, lines: &str, code: &str, schedule: &str) -> Result<(), Failure> {
    let lines = format!("{lines}\ncheck.stable_calls = ['write']\ncheck.stable_rounds = 2");
    let setup = python(nodes, &lines, code);
    let mut execution = Execution::new(&Server, &setup.options).unwrap();
    execution.run(&Schedule(choices(schedule)), &mut ())
}

#[test]
fn only_the_tolerated_number_of_nodes_is_damaged() {
    let mut system = python(2, "faults.max_corrupted_nodes = 1", LOG).start();
    let schedule =
        "call n1 write\ncall n2 write\ncrash n1 keep\ncorrupt n1 1 truncate\ncrash n2 keep";

    let found = events(&mut *system, schedule).join("\n");
    assert_contains(&found, "/node/log was cut from 1 to 0 bytes");
    assert!(!has_effect(&mut *system, "corrupt n2 1 truncate"));
    assert!(!has_effect(&mut *system, "replace-disk n2"));

    assert!(has_effect(&mut *system, "crash n1 keep"));
    assert!(has_effect(&mut *system, "replace-disk n1"));
}

#[test]
fn a_replaced_disk_has_only_the_first_files() {
    let code = format!("{LOG}\n        append('starts', 's')");
    let setup = python(
        1,
        "faults.max_corrupted_nodes = 1\nserver.files.first = 'first'",
        &code,
    );
    setup.write("first", "f");

    let schedule = "call n1 write\ncrash n1 keep\nreplace-disk n1\ncall n1 read";
    assert_eq!(
        output(&mut *setup.start(), schedule),
        ["n1: [first=f starts=s]"]
    );
}

/// Returns a server that runs `refusal` with a corrupted file. The other nodes then stop answering
/// if they need n1.
fn refusing(refusal: &str, needs_n1: &str) -> String {
    format!(
        "
        import time
        if not os.path.exists('log'):
            append('log', 'a')
        if contents('log') != 'a':
            {refusal}

        def write():
            while {needs_n1} and socket.socket().connect_ex(('127.0.0.1', 7001)):
                time.sleep(1)
            if contents('log') != 'a':
                sys.exit(1)"
    )
}

const DAMAGE: &str = "crash n1 keep\ncorrupt n1 1 truncate";
const TOLERANT: &str = "faults.max_corrupted_nodes = 1\ncheck.tolerates_minority = true";

#[test]
fn a_corrupted_node_may_refuse_to_work_but_must_not_crash() {
    for refusal in ["sys.exit(1)", "os.abort()", "time.sleep(9999)", "pass"] {
        let code = refusing(refusal, "False");
        assert_eq!(run(3, TOLERANT, &code, DAMAGE), Ok(()), "{refusal}");
    }

    let code = refusing("os.kill(os.getpid(), 11)", "False");
    let failure = run(1, TOLERANT, &code, DAMAGE).unwrap_err();
    assert_contains(&failure.signature.detail, "SIGSEGV");
    assert_contains(&failure.reason, "corrupted n1's data: /node/log was cut");
}

#[test]
fn the_other_nodes_must_work_without_a_corrupted_node_if_they_promise_that() {
    let code = refusing("sys.exit(1)", "True");
    assert_eq!(
        run(3, "faults.max_corrupted_nodes = 1", &code, DAMAGE),
        Ok(())
    );

    let failure = run(3, TOLERANT, &code, DAMAGE).unwrap_err();
    assert_eq!(failure.signature.detail, "no call of write succeeds");
    assert_contains(&failure.reason, "n1 refused to serve");
}

#[test]
fn a_new_node_starts_only_when_it_joins() {
    let mut system = python(
        2,
        "bootstrap.spare_nodes = ['n2']\nbootstrap.requests = ['all write']",
        LOG,
    )
    .start();

    events(&mut *system, "");
    assert!(!has_effect(&mut *system, "restart n2"));
    assert!(system.status().down.is_empty());

    let schedule = "join n2\ncall n1 read\ncall n2 read\ncrash n2 keep";
    assert_eq!(output(&mut *system, schedule), ["n1: [log=a]", "n2: []"]);
    assert_eq!(system.status().down, [NodeId(1)]);
    assert!(!has_effect(&mut *system, "join n2"));
    assert!(has_effect(&mut *system, "restart n2"));
}

#[test]
fn new_and_corrupted_nodes_belong_to_the_tolerated_minority() {
    let code = refusing("pass", "NODE != 'n1'");
    assert!(run(3, TOLERANT, &code, "crash n1 keep").is_err());
    let schedule = "crash n2 keep\nreplace-disk n2\ncrash n1 keep";
    assert_eq!(run(3, TOLERANT, &code, schedule), Ok(()));

    let lines = "bootstrap.spare_nodes = ['n2', 'n3']\ncheck.tolerates_minority = true";
    assert_eq!(run(3, lines, LOG, "crash n1 keep"), Ok(()));
}

#[test]
fn the_keys_must_fit_the_choices_and_the_nodes() {
    for (lines, expected) in [
        (
            "faults.enable = ['corrupt']",
            "`faults.max_corrupted_nodes`",
        ),
        (
            "faults.enable = ['replace-disk']",
            "`faults.max_corrupted_nodes`",
        ),
        ("faults.enable = ['join']", "`bootstrap.spare_nodes`"),
        ("bootstrap.spare_nodes = ['n3']", "unknown node `n3`"),
        ("bootstrap.spare_nodes = ['n1', 'n2']", "at least one node"),
        (
            "bootstrap.spare_nodes = ['n2']\nbootstrap.async_requests = ['n2 read']",
            "n2 is a spare node",
        ),
    ] {
        assert_contains(&python(2, lines, LOG).start_error(), expected);
    }
}
