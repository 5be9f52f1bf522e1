//! Status requests whose results are compared with the spec's variables.

use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::failure::Failure;
use modelfuzz_server::Server;

use crate::{Setup, assert_contains, choices, write_and_read};

/// `register.c` violates this spec if an old value arrives after a newer one.
const SPEC: &str = r"---- MODULE Newest ----
EXTENDS Naturals
CONSTANT Node
VARIABLE value
Init == value = [i \in Node |-> 0]
Store(i, v) == v > value[i] /\ value' = [value EXCEPT ![i] = v]
Reboot(i) == value' = [value EXCEPT ![i] = 0]
Next == \E i \in Node : Reboot(i) \/ \E v \in Nat : Store(i, v)
====";

const STATE: &str = "{ request = 'GET', result = '{value: .}' }";

fn registers(status: &str) -> Setup {
    let setup = Setup::new();
    setup.compile("register", &[]);
    setup.write("Newest.tla", SPEC);
    setup.write(
        "Newest.cfg",
        "CONSTANT Node = {n1, n2, n3} INIT Init NEXT Next",
    );

    let file = "server.command = ['{here}/register', '{port}', '{port.n2}']
        client.protocol = 'lines'
        check.spec = 'Newest.tla'";
    let operations = write_and_read("SET {value}", "GET");
    setup.write(
        "cluster.toml",
        format!("{file}\n{operations}\nstatus.state = {status}"),
    );
    setup
}

fn run(setup: &Setup, schedule: &str) -> Result<(), Failure> {
    let mut execution = Execution::new(&Server, &setup.options).unwrap();
    execution.begin_with(&choices(&schedule.replace("; ", "\n")), &mut ())
}

#[test]
fn a_state_that_the_spec_cannot_reach_is_a_failure() {
    let setup = registers(STATE);
    let writes = "call n1 write; call n3 write";
    run(
        &setup,
        &format!("{writes}; deliver n1->n2 8; deliver n3->n2 8"),
    )
    .unwrap();

    // `Reboot` would explain this, but no node has crashed.
    let failure = run(
        &setup,
        &format!("{writes}; deliver n3->n2 8; deliver n1->n2 8"),
    )
    .unwrap_err();
    assert_eq!(failure.choice, Some(3));
    assert_contains(&failure.reason, "value[n2]: the code has 1, the spec has 2");
}

#[test]
fn the_spec_decides_what_a_crash_may_lose() {
    let setup = registers(STATE);
    let schedule = "call n1 write; deliver n1->n2 8; crash n2 lose; call n1 write; restart n2";
    run(&setup, schedule).unwrap();

    setup.write("Newest.tla", SPEC.replace(r"Reboot(i) \/", ""));
    assert_eq!(run(&setup, schedule).unwrap_err().choice, Some(4));
}

#[test]
fn a_request_that_would_check_nothing_is_an_error() {
    assert_contains(&registers("'GET'").start_error(), "expected an object");
    assert_contains(&registers("'WAIT'").start_error(), "no server answers");

    let failure = run(
        &registers(&STATE.replace("value", "valeu")),
        "call n1 write",
    )
    .unwrap_err();
    assert!(failure.is_setup_error());
    assert_contains(&failure.reason, "has a field `valeu`");
}
