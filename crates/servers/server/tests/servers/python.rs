//! Python servers whose code is inlined in the test.

use crate::{Setup, program, write_and_read};

/// Returns a cluster whose nodes run `code` in `programs/serve.py`, with more lines in the cluster
/// file. The code may be indented.
pub(crate) fn python(nodes: u8, lines: &str, code: &str) -> Setup {
    let setup = Setup::new();
    setup.write("serve.py", std::fs::read(program("serve.py")).unwrap());
    setup.write("code.py", dedent(code));

    let command = command("code.py");
    let operations = write_and_read("write", "read");
    // The user's `python3` may be a version manager's shim.
    let cluster = format!(
        "nodes = {nodes}
        server.command = {command}
        server.environment.PATH = '/usr/bin:/bin'
        client.protocol = 'lines'
        {operations}
        {lines}"
    );
    setup.write("cluster.toml", cluster);
    setup
}

/// Returns the command that runs a file with code, as a value for a cluster file.
pub(crate) fn command(file: &str) -> String {
    format!("['python3', '-S', '{{here}}/serve.py', '{{port}}', '{{node}}', '{{here}}/{file}']")
}

/// Strips the first non-empty line's indentation from every line.
fn dedent(code: &str) -> String {
    let code = code.trim_start_matches('\n');
    let indentation = code.len() - code.trim_start().len();
    let lines: Vec<&str> = code
        .lines()
        .map(|line| line.get(indentation..).unwrap_or(""))
        .collect();
    lines.join("\n")
}
