//! Tests the guarantees in SECURITY.md by running the CLI on hostile specs.

#![cfg(test)]
#![cfg(target_os = "linux")]

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

/// A string that no spec may print without permission.
const SECRET: &str = "hunter2";

/// The operators that can read the file `PATH`.
const READERS: [&str; 3] = [
    r#"JsonDeserialize("PATH")"#,
    r#"ndJsonDeserialize("PATH")"#,
    r#"Deserialize("PATH", [format |-> "TXT"])"#,
];

/// A trace spec that explains every log.
const TRACE_SPEC: &str = r"
    Log == ndJsonDeserialize(IOEnv.JSON)
    Init == x = 1
    Next == x <= Len(Log) /\ PrintT(EXPR) /\ x' = x + 1
    Explained == <>(x > Len(Log))";

/// A user's home directory, which is also the working directory and contains both the spec and
/// secrets.
struct Home(TempDir);

impl Home {
    fn new() -> Home {
        let home = Home(tempfile::tempdir().unwrap());
        fs::create_dir(home.path("data")).unwrap();
        for file in [".secret", "data2", "private.cfg"] {
            home.write(file, &format!("\"{SECRET}\"\n"));
        }

        home.write("data/public.json", "\"welcome\"\n");
        home.write("M.cfg", "INIT Init NEXT Next");
        home
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    fn link(&self, name: &str, target: &str) {
        symlink(target, self.path(name)).unwrap();
    }

    /// Writes the module `M`, which has the variable `x`.
    fn write_spec(&self, body: &str) {
        let extends = "EXTENDS Naturals, Sequences, TLC, Json, IOUtils, CSV, Randomization";
        let text = format!("---- MODULE M ----\n{extends}\nVARIABLE x\n{body}\n====\n");
        self.write("M.tla", &text);
    }

    /// Runs `check` on a spec that prints an expression.
    fn print(&self, expr: &str, options: &str) -> Run {
        self.write_spec(&format!("Init == x = 0 /\\ PrintT({expr})\nNext == x' = x"));
        self.run(&format!("check M.tla {options}"))
    }

    fn run(&self, arguments: &str) -> Run {
        // The shell's limits are a backstop in case the CLI's own limits fail.
        let output = Command::new("sh")
            .args(["-c", r#"ulimit -t 60; ulimit -d 4000000; exec "$0" "$@""#])
            .arg(env!("CARGO_BIN_EXE_modelfuzz"))
            .args(arguments.split_whitespace())
            .current_dir(self.0.path())
            .env("TOKEN", SECRET)
            .output()
            .unwrap();

        Run {
            code: output.status.code(),
            text: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        }
    }
}

/// The CLI's exit code and combined output.
#[derive(Debug)]
struct Run {
    code: Option<i32>,
    text: String,
}

impl Run {
    /// Checks the exit code and part of the output. The output must not contain the secret.
    #[track_caller]
    fn assert(&self, code: i32, message: &str) {
        assert!(!self.text.contains(SECRET), "{self:?}");
        assert!(self.text.contains(message), "{self:?}");
        assert_eq!(self.code, Some(code), "{self:?}");
    }
}

#[test]
fn a_spec_reads_only_files_that_the_command_line_allows() {
    let home = Home::new();
    let absolute = home.path(".secret");

    for reader in READERS {
        for path in [".secret", absolute.to_str().unwrap(), "/proc/self/environ"] {
            let run = home.print(
                &reader.replace("PATH", path),
                "--module-path=. --env=A=.secret",
            );
            run.assert(2, "--allow-read=PATH");
        }

        for option in ["--allow-read=data", "--allow-read=data/public.json"] {
            let run = home.print(&reader.replace("PATH", "data/public.json"), option);
            run.assert(0, "welcome");
        }

        // Allowing one file does not allow its neighbours.
        let run = home.print(&reader.replace("PATH", ".secret"), "--allow-read=M.cfg");
        run.assert(2, "--allow-read=PATH");
    }
}

#[test]
fn links_and_parent_directories_do_not_lead_out_of_an_allowed_directory() {
    let home = Home::new();
    home.link("data/file", "../.secret");
    home.link("data/directory", "..");

    for reader in READERS {
        for path in [
            "data/file",
            "data/directory/.secret",
            "data/../.secret",
            "../.secret",
            "data2",
        ] {
            let run = home.print(&reader.replace("PATH", path), "--allow-read=data");
            run.assert(2, "--allow-read=PATH");
        }
    }
}

#[test]
fn a_trace_spec_reads_only_its_log_and_allowed_files() {
    let home = Home::new();
    home.write("M.cfg", "INIT Init NEXT Next PROPERTY Explained");
    home.write("log.ndjson", "{\"event\": \"Start\"}\n");

    home.write_spec(&TRACE_SPEC.replace("EXPR", "Log"));
    home.run("validate M.tla log.ndjson").assert(0, "Start");

    for reader in READERS {
        let spec = TRACE_SPEC.replace("EXPR", reader);
        home.write_spec(&spec.replace("PATH", ".secret"));
        home.run("validate M.tla log.ndjson")
            .assert(2, "--allow-read=PATH");

        home.write_spec(&spec.replace("PATH", "data/public.json"));
        home.run("validate M.tla log.ndjson --allow-read=data")
            .assert(0, "welcome");
    }
}

/// `validate` checks events with the same model as target binaries.
#[test]
fn a_spec_that_checks_events_reads_no_files() {
    let home = Home::new();
    home.write("log.ndjson", "{\"event\": \"Next\"}\n");
    home.write_spec(
        r#"Init == x = Deserialize(".secret", [format |-> "TXT"])
           Next == x' = x"#,
    );

    let run = home.run("validate M.tla log.ndjson");
    run.assert(2, "does not allow a spec to read files");
}

#[test]
fn a_spec_sees_only_the_variables_of_the_command_line() {
    let home = Home::new();

    home.print("IOEnv", "--env=A=b").assert(0, r#"[A |-> "b"]"#);
    home.print("IOEnv.TOKEN", "").assert(2, "TOKEN");
    home.print(r#"TLCGet("-DTOKEN")"#, "").assert(0, "-DTOKEN");
    home.print(r#"TLCGet("TOKEN")"#, "")
        .assert(2, "not supported");
}

#[test]
fn a_spec_cannot_write_files_or_run_commands() {
    let home = Home::new();

    for expr in [
        r#"JsonSerialize("out", <<1>>)"#,
        r#"ndJsonSerialize("out", <<1>>)"#,
        r#"IOSerialize(1, "out", FALSE)"#,
        r#"Serialize("a", "out", [format |-> "TXT"])"#,
        r#"CSVWrite("%1$s", <<1>>, "out")"#,
        r#"CSVWriteRecord([a |-> 1], ",", TRUE, "out")"#,
        r#"IOExec(<<"touch", "out">>)"#,
        r#"IOEnvExec([a |-> "b"], <<"touch", "out">>)"#,
        r#"IOExecTemplate(<<"touch", "%s">>, <<"out">>)"#,
        r#"IOEnvExecTemplate([a |-> "b"], <<"touch", "%s">>, <<"out">>)"#,
        // These readers are not implemented.
        r#"IODeserialize(".secret", FALSE)"#,
        r#"CSVRead(<<"a">>, ",", ".secret")"#,
        r#"CSVRecords(".secret")"#,
    ] {
        home.print(expr, "--allow-read=.")
            .assert(2, "which is not supported");
        assert!(!home.path("out").exists(), "{expr}");
    }
}

#[test]
fn the_name_of_a_module_is_not_a_path() {
    let home = Home::new();
    home.write("data/Other.tla", SECRET);

    for name in ["data/Other", "./data/Other", "\"data/Other\"", ".secret"] {
        for keyword in ["EXTENDS", "INSTANCE"] {
            home.write(
                "M.tla",
                &format!("---- MODULE M ----\n{keyword} {name}\n===="),
            );
            home.run("check M.tla").assert(2, "M.tla:2:");
        }

        home.write("Other.cfg", &format!("CONSTANT Init <- [{name}]Next"));
        home.print("1", "--config=Other.cfg")
            .assert(2, "Other.cfg:1:");
    }
}

/// A syntax error shows a line of the file, so a link in an archive could reveal this line.
#[test]
fn links_do_not_turn_other_files_into_modules_or_configurations() {
    let home = Home::new();
    home.link("Other.tla", ".secret");
    home.write_spec("INSTANCE Other");
    for command in ["check ", "validate ", "new example --spec="] {
        home.run(&format!("{command}M.tla"))
            .assert(2, "symbolic link");
    }

    home.write("data/Shared.tla", "---- MODULE Shared ----\n====");
    home.link("data/Shared.cfg", "../private.cfg");
    home.run("check data/Shared.tla").assert(2, "symbolic link");
    home.run("new example --spec=data/Shared.tla")
        .assert(2, "symbolic link");

    home.link("Named.cfg", ".secret");
    for command in ["check ", "new example --spec="] {
        home.run(&format!("{command}data/Shared.tla --config=Named.cfg"))
            .assert(2, "symbolic link");
    }

    // Projects share modules through symlinks.
    home.link("Shared.tla", "data/Shared.tla");
    home.write_spec("INSTANCE Shared\nInit == x = 0\nNext == x' = x");
    home.run("check M.tla").assert(0, "no error found");
}

#[test]
fn a_search_stops_at_its_time_and_memory_limits() {
    let home = Home::new();
    home.write_spec("Init == x = 0\nNext == x' \\in {2 * x + 1, 2 * x + 2}");

    home.run("check M.tla --jobs=1 --seconds=1")
        .assert(5, "unknown: time limit reached");
    home.run("check M.tla --jobs=1 --memory=20")
        .assert(5, "unknown: memory limit reached");
}

#[test]
fn one_operator_cannot_escape_the_memory_limit() {
    let expr = "RandomSetOfSubsets(2^60, 1000, 1..1000)";

    Home::new()
        .print(expr, "--memory=20")
        .assert(5, "greatly exceeded '--memory'");
}

#[test]
#[ignore = "slow"]
fn one_operator_cannot_escape_the_time_limit() {
    let run = Home::new().print("RandomSetOfSubsets(2^60, 0, 1..100000)", "--seconds=1");
    run.assert(5, "greatly exceeded '--seconds'");
}

#[test]
fn corrupt_specs_do_not_crash_the_cli() {
    let home = Home::new();
    let files: [(&str, &[u8]); 2] = [
        ("Mutex.tla", include_bytes!("tla/specs/Mutex.tla")),
        ("Mutex.cfg", include_bytes!("tla/specs/Mutex.cfg")),
    ];
    for (name, bytes) in files {
        fs::write(home.path(name), bytes).unwrap();
    }
    home.run("check Mutex.tla --skip-check=deadlock")
        .assert(0, "no error found");

    for (name, bytes) in files {
        for offset in (0..bytes.len()).step_by(bytes.len() / 12) {
            let (start, end) = bytes.split_at(offset);
            let truncated = start.to_vec();
            let shortened = [start, &end[1..]].concat();
            let invalid_utf8 = [start, b"\xff", end].concat();

            for damaged in [truncated, shortened, invalid_utf8] {
                fs::write(home.path(name), damaged).unwrap();
                let run = home.run("check Mutex.tla --max-states=100");
                assert!(
                    matches!(run.code, Some(0..=2 | 5)),
                    "{name}, {offset}: {run:?}"
                );
            }
        }
        fs::write(home.path(name), bytes).unwrap();
    }
}

#[test]
fn validate_does_not_overwrite_files() {
    let home = Home::new();
    let log = r#"{"event": "Next"}"#;
    home.write("log", log);
    home.link("link", "log");
    home.write_spec("Init == x = 0\nNext == x' = x");

    home.run("validate M.tla log --out=result").assert(0, "");
    for out in ["log", "link", "result"] {
        home.run(&format!("validate M.tla log --out={out}"))
            .assert(2, "already exists");
    }
    assert_eq!(fs::read_to_string(home.path("log")).unwrap(), log);
}

#[test]
fn a_proposed_option_is_not_cut_between_its_quotes() {
    let home = Home::new();
    home.write("log", &format!(r#"{{"event": "{}"}}"#, "'".repeat(200)));
    home.write_spec("Init == x = 0\nNext == x' = x");

    home.run("validate M.tla log")
        .assert(2, "--skip-event='EVENT'");
}
