//! Debugs a server failure from the command line, following `docs/guides/debugging-servers.md`.

#![cfg(test)]
#![cfg(all(feature = "server", target_arch = "x86_64"))]

use std::fs;
use std::process::Command;

use tempfile::TempDir;

/// A directory containing a server that crashes on every read, and a schedule named `bug`.
struct Project(TempDir);

impl Project {
    fn new() -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.compile("-O1");
        project.write(
            "cluster.toml",
            "server.command = ['{here}/a.out', '{port}']\nclient.protocol = 'lines'\nbootstrap.async_requests = ['n2 hello']\n\
             operations.write = { request = 'files', check = false }\n\
             operations.read = { request = 'store', check = false }",
        );
        project.write("bug", "call n1 write\ncall n1 read\ncall n2 write\n");
        project
    }

    fn compile(&self, flag: &str) {
        let source = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../crates/servers/server/tests/programs/fail.c"
        );
        let status = Command::new("cc")
            .args([flag, source])
            .current_dir(&self.0)
            .status();
        assert!(status.unwrap().success());
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn has(&self, name: &str) -> bool {
        self.0.path().join(name).exists()
    }

    /// Runs a command, checks its exit code and output, and returns the output.
    #[track_caller]
    fn run(&self, command: &str, code: i32, expected: &str) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_server"))
            .args(command.split(' '))
            .arg("--cluster=cluster.toml")
            .current_dir(&self.0)
            .output()
            .unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{command}: {text}");
        assert!(text.contains(expected), "{command}: {text}");
        text
    }
}

#[test]
fn a_dump_shows_the_failure_or_an_earlier_choice() {
    let project = Project::new();
    project.run(
        "replay bug --format=dump --out=end",
        1,
        "/a.out --core=end/n1.core\n",
    );
    assert!(project.has("end/n1/data/log") && !project.has("end/n2/data"));

    project.run(
        "replay bug --format=dump --out=first --at=0",
        0,
        "after 0 choices",
    );
    assert!(project.has("first/n3.core") && !project.has("first/n1/data"));
    project.run(
        "replay bug --format=dump --out=second --at=1",
        0,
        "after 1 choice",
    );
    assert!(project.has("second/n1/data"));

    project.run(
        "replay bug --format=dump --out=end",
        2,
        "end already exists",
    );
    project.run(
        "replay bug --format=dump --out=late --at=4",
        2,
        "has 3 choices",
    );
}

#[test]
fn a_failure_of_another_program_causes_a_warning() {
    let project = Project::new();
    project.run("minimize bug", 0, "in store_entry");
    let text = project.run("replay bug.min.txt", 1, "stack trace from n1:");
    assert!(!text.contains("warning: the schedule"), "{text}");

    project.compile("-O2");
    let warning = "warning: the schedule was recorded with a different program a.out\n";
    for (command, code) in [
        ("replay bug.min.txt", 1),
        ("replay bug.min --format=html", 1),
        ("minimize bug.min.txt", 0),
    ] {
        let text = project.run(command, code, warning);
        assert_eq!(text.matches("warning: the schedule").count(), 1, "{text}");
    }
}

#[test]
fn a_schedule_cannot_print_control_characters_in_a_warning() {
    let project = Project::new();
    let head = "# modelfuzz schedule, format 1\n# uses processor = Z80\x1b[2J\n";
    project.write("stranger", head);

    let warning = "a different processor\n  recorded: Z80\u{fffd}[2J\n";
    project.run("replay stranger --oracles=none", 0, warning);
}
