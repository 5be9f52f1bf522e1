//! Tests clusters with several roles, jobs and clients.

use modelfuzz_core::Target;
use modelfuzz_server::Server;

use crate::comparisons::verdict;
use crate::{Setup, assert_contains, events, output};

/// A server that takes two seconds to listen, and prints each request.
const STORE: &str = "import socket, time
time.sleep(2)
listener = socket.create_server(('', 80))
while client := listener.accept()[0]:
    for line in client.makefile():
        print(socket.gethostname(), 'got', line.strip())
        client.send(b'ok\\n')";

/// Returns two stores, further roles with their keys and shell scripts, and further lines.
fn cluster(roles: &[(&str, &str, &str)], lines: &str) -> Setup {
    let mut text = format!(
        "client.protocol = 'lines'
        {lines}
        [roles.store]
        count = 2
        port = 80
        command = ['/usr/bin/python3', '-S', '{{here}}/store.py']\n"
    );
    for (name, keys, script) in roles {
        text += &format!("[roles.{name}]\n{keys}\ncommand = ['bash', '-ec', {script:?}]\n");
    }

    let setup = Setup::new();
    setup.write("store.py", STORE);
    setup.write("cluster.toml", text);
    setup
}

fn start_output(setup: &Setup) -> Vec<String> {
    let mut system = setup.start();
    let lines = system.processes().unwrap().start_output();
    lines.iter().map(|(_, line)| line.clone()).collect()
}

/// Prints the host name and the seconds since the start.
const HELLO: &str = "echo $HOSTNAME $((EPOCHSECONDS % 1000))";

#[test]
fn roles_start_in_order() {
    let serve = format!("{HELLO}; sleep 999");
    let migrate = format!("exec 3<>/dev/tcp/store2/80; cat; {HELLO}; sleep 5");
    let roles = [
        ("load", "kind = 'client'", serve.as_str()),
        ("last", "after = ['app']", &serve),
        ("app", "after = ['schema']\nstart_delay = '10s'", &serve),
        ("schema", "kind = 'job'\nafter = ['store']", &migrate),
    ];

    let setup = cluster(&roles, "");
    assert_eq!(
        start_output(&setup),
        ["schema 2", "app 17", "last 77", "load 80"]
    );

    // A restart waits for nothing, and repeats no job.
    let mut system = setup.start();
    assert_eq!(system.nodes(), 4);
    assert_eq!(
        output(&mut *system, "crash n4 keep\nrestart n4\ntick n1"),
        ["n4: app 80"]
    );
}

#[test]
fn a_failed_start_names_its_role() {
    for (keys, script, expected) in [
        (
            "kind = 'job'",
            "echo why; exit 3",
            "the job a exited with code 3: why",
        ),
        ("kind = 'job'", "sleep 999", "the job a did not exit"),
        ("kind = 'client'", "true", "exits before the first fault"),
        ("", "true", "if n3 (a) is meant to run once"),
        (
            "",
            "echo >/dev/tcp/store1/80",
            "if n3 (a) has started too early",
        ),
        ("kind = 'job'", "echo >/etc/a", "to `[roles.a]`"),
    ] {
        assert_contains(&cluster(&[("a", keys, script)], "").start_error(), expected);
    }
}

#[test]
fn a_client_runs_during_the_schedule_and_must_not_fail() {
    let load = [
        (
            "load",
            "kind = 'client'",
            "sleep 1; exec 3<>/dev/tcp/store1/80",
        ),
        (
            "late",
            "kind = 'client'\nstart_delay = '9s'\nafter = ['load']",
            "sleep 1",
        ),
    ];

    // With a shell command, the client's program is a child of the shell.
    for lines in ["", "bootstrap.requests = ['n1 $ true']"] {
        let mut system = cluster(&load, lines).start();
        output(&mut *system, "tick n1 4");

        events(&mut *system, "crash n1 keep\ncrash n2 keep\ntick 4");
        let failure = system.check().unwrap_err().to_string();
        assert_contains(&failure, "the client load exited with code 1");
        assert_contains(&failure, "Connection refused");

        let notes = system.processes().unwrap().notes().concat();
        assert_contains(&notes, "the nodes are n1 (store1), n2 (store2)");
    }
}

#[test]
fn the_stable_phase_waits_for_a_check_at_the_end_of_a_client() {
    for lines in ["", "bootstrap.requests = ['n1 $ true']"] {
        let setup = cluster(&[("load", "kind = 'client'", "sleep 5; exit 3")], lines);
        assert_contains(
            &verdict(&setup, "heal"),
            "the client load exited with code 3",
        );
    }
}

#[test]
fn only_roles_with_a_port_get_requests() {
    let lines = "bootstrap.requests = ['all a', 'store2 b', 'store c']
        client.called_nodes = ['store2']
        check.replicas = true
        operations.write = 'w'
        operations.read = { request = 'r', compare = true }";
    let setup = cluster(&[("backend", "", "sleep 999")], lines);

    assert_eq!(
        start_output(&setup).join(", "),
        "store1 got a, store2 got a, store2 got b, store1 got c, store2 got c"
    );
    assert_eq!(
        output(&mut *setup.start(), "call n1 write"),
        ["n2: store2 got w"]
    );

    let obligations = Server.profile(&setup.options).unwrap().obligations;
    let is_compared = |node| {
        obligations
            .iter()
            .any(|it| it.name == format!("replicas/read/{node}"))
    };
    assert_eq!(["n1", "n2", "n3"].map(is_compared), [true, true, false]);
}

#[test]
fn an_upgrade_needs_a_role_with_a_second_version() {
    let keys = "upgrade_command = ['sh', '-c', 'echo new; sleep 999']";
    let other = "server.upgrade_command = ['sleep', '999']";
    let mut system = cluster(&[("a", keys, "sleep 999")], other).start();

    let schedule = "crash n1 keep\ncrash n3 keep\nupgrade n1\ntick n2";
    assert_eq!(output(&mut *system, schedule), ["n3: new"]);
}

#[test]
fn healing_also_corrects_the_clocks_of_clients() {
    let script = "sleep 1; echo $((EPOCHSECONDS % 1000)); sleep 999";
    let roles = [("a", "", script), ("b", "kind = 'client'", script)];
    let mut system = cluster(&roles, "bootstrap.settle_time = '0s'").start();

    let lines = output(&mut *system, "clock-jump n1 +3\nheal\ntick 4");
    assert_eq!(lines, ["n3: 17", "n4: 17"]);
}

#[test]
fn a_port_on_which_nobody_listens_is_an_error() {
    let setup = cluster(&[("a", "port = 81", "sleep 999")], "operations.write = 'w'");
    assert_contains(&setup.start_error(), "n3 (a) did not accept requests");
}
