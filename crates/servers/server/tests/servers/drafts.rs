//! Tests drafting a cluster file from a command.

use modelfuzz_server::Draft;

use crate::{Setup, assert_contains};

/// Returns the text and the next step of the draft for a server that takes two seconds to start and sends this HTTP reply.
fn draft(setup: &Setup, reply: &str, arguments: &str) -> (String, String) {
    let code = format!(
        "import socket, sys, time
time.sleep(2)
silent = socket.create_server(('127.0.0.1', 9000))
listener = socket.create_server(('127.0.0.1', int([*sys.argv, 5000][1])))
while client := listener.accept()[0]:
    while request := client.recv(999):
        client.send(b{reply:?} if b'HTTP' in request else b'+OK\\r\\n')"
    );
    setup.write("server.py", code);

    let command = format!("/usr/bin/python3 -S server.py {arguments}");
    let command = Vec::from_iter(command.split_whitespace().map(String::from));
    Draft::new(&command, setup.directory.path(), "cluster.toml")
        .unwrap()
        .text("cluster.toml", None)
}

#[test]
fn a_draft_has_the_port_the_protocol_and_the_startup_time() {
    for (protocol, reply) in [
        ("http", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n1"),
        ("redis", "-ERR unknown\r\n"),
        ("lines", "1\n"),
    ] {
        let setup = Setup::new();
        let text = draft(&setup, reply, "9001 19001").0;
        assert_contains(&text, r#""{here}/server.py", "{port}", "19001"]"#);
        assert_contains(&text, &format!("\nprotocol = \"{protocol}\"\n"));
        assert_contains(&text, "\nsettle_time = \"38s\"\n");
        assert_contains(&text, "\nenable = [\"stop\", \"crash-at\", ");
        assert_eq!(text.contains("$status == 404"), protocol == "http");

        setup.write(
            "cluster.toml",
            text.replace("# api", "api")
                .replace("# set", "set")
                .replace("# get", "get"),
        );
        assert_eq!(setup.start().nodes(), 1);
    }
}

#[test]
fn a_draft_asks_for_the_parts_that_the_command_lacks() {
    let (text, next_step) = draft(&Setup::new(), "\0", "");
    assert_contains(&next_step, "`{port}` instead of 5000");
    assert_contains(&next_step, "`server.files`");
    assert_contains(&text, "# command = ");
    assert_contains(&text, "docs/guides/workloads.md");
    assert_contains(&text, "Set `nodes = 3`");

    let (text, next_step) = draft(&Setup::new(), "1\n", "{port} {port.n2}");
    assert_contains(&next_step, "operations");
    assert_contains(&text, "\nnodes = 2\n");
}
