//! Tests damaged files, replaced disks, and nodes that start later.

use modelfuzz_core::cluster::{Applied, System};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Schedule;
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
    let lines = format!("{lines}\nstable_calls = ['write']\nstable_rounds = 2");
    let setup = python(nodes, &lines, code);
    let mut execution = Execution::new(&Server, &setup.options).unwrap();
    execution.run(&Schedule(choices(schedule)), &mut ())
}

#[test]
fn only_the_tolerated_number_of_nodes_is_damaged() {
    let mut system = python(2, "tolerates_damage = 1", LOG).start();
    let schedule = "call n1 write\ncall n2 write\ncrash n1 keep\ndamage n1 1 cut\ncrash n2 keep";

    let found = events(&mut *system, schedule).join("\n");
    assert_contains(&found, "/node/log was cut from 1 to 0 bytes");
    assert!(!has_effect(&mut *system, "damage n2 1 cut"));
    assert!(!has_effect(&mut *system, "replace n2"));

    assert!(has_effect(&mut *system, "crash n1 keep"));
    assert!(has_effect(&mut *system, "replace n1"));
}

#[test]
fn a_replaced_disk_has_only_the_first_files() {
    let code = format!("{LOG}\n        append('starts', 's')");
    let setup = python(1, "tolerates_damage = 1\nfiles.first = 'first'", &code);
    setup.write("first", "f");

    let schedule = "call n1 write\ncrash n1 keep\nreplace n1\ncall n1 read";
    assert_eq!(
        output(&mut *setup.start(), schedule),
        ["n1: [first=f starts=s]"]
    );
}

/// Returns a server that runs `refusal` with a damaged file. The other nodes then stop answering if
/// they need n1.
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

const DAMAGE: &str = "crash n1 keep\ndamage n1 1 cut";
const TOLERANT: &str = "tolerates_damage = 1\ntolerates_minority = true";

#[test]
fn a_damaged_node_may_refuse_to_work_but_must_not_crash() {
    for refusal in ["sys.exit(1)", "os.abort()", "time.sleep(9999)", "pass"] {
        let code = refusing(refusal, "False");
        assert_eq!(run(3, TOLERANT, &code, DAMAGE), Ok(()), "{refusal}");
    }

    let code = refusing("os.kill(os.getpid(), 11)", "False");
    let failure = run(1, TOLERANT, &code, DAMAGE).unwrap_err();
    assert_contains(&failure.class.detail, "SIGSEGV");
    assert_contains(&failure.reason, "has damaged n1: /node/log was cut");
}

#[test]
fn the_other_nodes_must_work_without_a_damaged_node_if_they_promise_that() {
    let code = refusing("sys.exit(1)", "True");
    assert_eq!(run(3, "tolerates_damage = 1", &code, DAMAGE), Ok(()));

    let failure = run(3, TOLERANT, &code, DAMAGE).unwrap_err();
    assert_eq!(failure.class.detail, "no call of write succeeds");
    assert_contains(&failure.reason, "n1 has refused to work");
}

#[test]
fn a_new_node_starts_only_when_it_joins() {
    let mut system = python(2, "new_nodes = ['n2']\nform = ['all write']", LOG).start();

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
fn new_and_damaged_nodes_belong_to_the_tolerated_minority() {
    let code = refusing("pass", "NODE != 'n1'");
    assert!(run(3, TOLERANT, &code, "crash n1 keep").is_err());
    let schedule = "crash n2 keep\nreplace n2\ncrash n1 keep";
    assert_eq!(run(3, TOLERANT, &code, schedule), Ok(()));

    let lines = "new_nodes = ['n2', 'n3']\ntolerates_minority = true";
    assert_eq!(run(3, lines, LOG, "crash n1 keep"), Ok(()));
}

#[test]
fn the_keys_must_fit_the_choices_and_the_nodes() {
    for (lines, expected) in [
        ("choices = ['damage']", "`tolerates_damage = 1`"),
        ("choices = ['replace']", "`tolerates_damage = 1`"),
        ("choices = ['join']", "`new_nodes = "),
        ("new_nodes = ['n3']", "invalid value `n3` in `new_nodes`"),
        ("new_nodes = ['n1', 'n2']", "has all nodes"),
        (
            "new_nodes = ['n2']\nstart = ['n2 read']",
            "n2 is in `new_nodes`",
        ),
    ] {
        assert_contains(&python(2, lines, LOG).start_error(), expected);
    }
}
