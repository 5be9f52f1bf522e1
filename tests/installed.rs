//! Runs the CLI outside the repository to test its built-in targets, examples and unknown-target
//! errors.

#![cfg(test)]
#![cfg(all(feature = "built-in-targets", target_os = "linux"))]

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

/// The options for the `c_register` example, with an injected bug.
const REGISTER: &str = "--library=libregister.so --spec=Register.tla --config=Fuzz.cfg \
                        --options=bug=stale_ack_counted";

/// A temporary directory, in which the CLI runs.
struct Home {
    _temporary: TempDir,
    current: PathBuf,
}

impl Home {
    fn new() -> Home {
        let temporary = tempfile::tempdir().unwrap();
        Home {
            current: temporary.path().to_owned(),
            _temporary: temporary,
        }
    }

    /// Copies out an example, and changes to its directory.
    fn with_example(name: &str) -> Home {
        let mut home = Home::new();
        home.run(&format!("new --example={name}"), 0);
        home.current.push(name);
        home
    }

    /// Copies out the `c_register` example, and compiles its library.
    fn with_register() -> Home {
        let home = Home::with_example("c_register");
        home.compile(&["-shared", "-fPIC", "register.c", "-o", "libregister.so"]);
        home
    }

    fn compile(&self, arguments: &[&str]) {
        let mut cc = Command::new("cc");
        let status = cc.args(arguments).current_dir(&self.current).status();
        assert!(status.unwrap().success());
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.current.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.current.join(name)).unwrap()
    }

    /// Writes a cargo-fuzz package with one binary.
    fn write_project(&self, name: &str, source: &str) {
        let manifest = format!(
            "[package]\nname = 'mine'\nedition = '2024'\n[workspace]\n\
             [[bin]]\nname = '{name}'\npath = 'main.rs'"
        );
        self.write("fuzz/Cargo.toml", &manifest);
        self.write("fuzz/main.rs", source);
    }

    /// Creates a command that has the environment of this test. Arguments are split on spaces.
    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_modelfuzz"));
        command
            .args(arguments.split_whitespace())
            .current_dir(&self.current);
        command
    }

    /// Runs the CLI without cargo or a compiler on its `PATH`.
    #[track_caller]
    fn run(&self, arguments: &str, code: i32) -> String {
        let mut command = self.command(arguments);
        output(command.env_clear().env("PATH", "/nonexistent"), code)
    }

    /// Returns the path to a `shared_library` failure.
    fn failure(&self) -> String {
        let directory = Path::new("fuzz/artifacts/shared_library");
        let name = fs::read_dir(self.current.join(directory))
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .find(|name| name.starts_with("crash-") && !name.contains('.'));
        directory.join(name.unwrap()).display().to_string()
    }
}

/// Runs a command, checks its exit code, and returns everything that it has printed.
#[track_caller]
fn output(command: &mut Command, code: i32) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in:\n{text}");
}

/// Returns the rest of the only line that starts with a label.
#[track_caller]
fn labelled<'a>(text: &'a str, label: &str) -> &'a str {
    let lines = Vec::from_iter(
        text.lines()
            .filter_map(|line| line.trim().strip_prefix(label)),
    );
    assert_eq!(lines.len(), 1, "{text}");
    lines[0]
}

#[test]
fn interrupting_the_minimiser_keeps_the_failure_and_its_exit_code() {
    let home = Home::with_register();
    let mut run = home.command(&format!(
        "run shared_library {REGISTER} --seed=1 --runs=100000"
    ));
    let mut child = run.stderr(Stdio::piped()).spawn().unwrap();

    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("Ctrl-C to skip")));
    let kill = format!("kill -INT {}", child.id());
    output(Command::new("sh").args(["-c", &kill]), 0);

    let last = lines.last().unwrap().unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(77));
    home.run(labelled(&last, "replay: modelfuzz "), 1);
}

#[test]
fn help_lists_all_options_and_compiles_nothing() {
    let home = Home::new();
    let help = home.run("help run", 0);
    assert_eq!(help, home.run("run --help", 0));
    for option in ["--runs", "--oracles", "--library"] {
        assert_contains(&help, option);
    }

    let help = home.run("replay shared_library -h", 0);
    assert_contains(&help, "modelfuzz replay shared_library [OPTIONS] <FILE>");
    assert_contains(&home.run("replay --nodes=3", 2), "expected a target name");

    home.write_project("helpful", "fn main() { print!(\"my own help\") }");
    let run = |line| output(home.command(line).env_remove("CARGO_TARGET_DIR"), 0);
    assert_contains(&run("run helpful --help"), "has not been built");
    assert!(!home.current.join("fuzz/target").exists());

    run("run helpful");
    home.write("fuzz/main.rs", "this does not compile");
    assert_contains(&run("run helpful --help"), "my own help");
}

#[test]
fn colour_follows_the_environment() {
    let home = Home::new();
    home.write("M.tla", "---- MODULE M ----\nA == )\n====");

    for (line, code, coloured) in [
        ("check M.tla", 2, "^\x1b[0m"),
        ("run shared_library", 2, "error:\x1b[0m"),
        ("run shared_library --help", 0, "Usage:\x1b[0m"),
    ] {
        let mut command = home.command(line);
        assert!(!output(command.env_clear(), code).contains('\x1b'));
        assert_contains(&output(command.env("CLICOLOR_FORCE", "1"), code), coloured);
        assert!(!output(command.env("NO_COLOR", "1"), code).contains('\x1b'));
    }
}

#[test]
fn a_shared_library_is_fuzzed_without_a_project() {
    let home = Home::with_register();
    let run = |command: &str, arguments: &str, code| {
        let line = format!("{command} shared_library {REGISTER} {arguments}");
        home.run(&line, code)
    };

    let found = run("run", "--seed=1 --runs=100000", 77);
    assert_contains(&found, "failure: conformance");
    assert!(!found.contains("counters"), "{found}");

    // The run ends with a report and one command, which replays a shorter schedule.
    let failure = home.failure();
    let short = format!("{failure}.short.txt");
    assert_contains(&home.read(labelled(&found, "report: ")), "<svg");
    assert_contains(&home.read(&short), "# modelfuzz schedule");

    let replay = labelled(&found, "replay: modelfuzz ");
    assert_contains(replay, &short);
    assert_contains(&home.run(replay, 1), labelled(&found, "failure: "));

    let length = |path: &str| run("replay", &format!("{path} --format=schedule"), 0).len();
    assert!(length(&short) < length(&failure));

    // A run reads text, but libFuzzer cannot write it.
    assert_contains(&run("run", &short, 77), labelled(&found, "failure: "));
    run("run", "--runs=1 -exact_artifact_path=bug.txt", 2);

    run("minimize", &failure, 0);
    let replayed = run("replay", &format!("{failure}.min"), 1);
    assert_contains(&replayed, "failure: conformance");
}

#[test]
fn child_processes_of_a_built_in_target_run_the_same_target() {
    let home = Home::with_register();
    let run = |command: &str, arguments: &str, code| {
        let line = format!("{command} shared_library {REGISTER} {arguments}");
        home.run(&line, code)
    };

    for flags in ["--jobs=2", "-fork=1"] {
        let found = run("run", &format!("{flags} -seed=1 -runs=100000"), 77);
        assert_contains(&found, "failure: conformance");
        assert_eq!(found.contains("report: "), flags == "--jobs=2", "{found}");
    }

    // A child process minimises the failure.
    let failure = home.failure();
    fs::create_dir(home.current.join("corpus")).unwrap();
    fs::copy(home.current.join(&failure), home.current.join("corpus/a")).unwrap();
    let found = run(
        "run",
        "--keep-going corpus -runs=10 -artifact_prefix=./",
        77,
    );
    assert_contains(&found, ".short.txt ");
    assert_contains(&found, ".short.html");

    let groups = run("minimize", "corpus", 1);
    assert_contains(&groups, "conformance");
}

#[test]
#[cfg(target_arch = "x86_64")]
fn servers_are_found_on_the_path_of_the_user() {
    let home = Home::new();
    for (directory, code) in [("user", 41), ("cluster", 42)] {
        home.write(
            &format!("{directory}/main.c"),
            &format!("int main(void) {{ return {code}; }}"),
        );
        // The system directories contain a program of the same name.
        home.compile(&[
            &format!("{directory}/main.c"),
            "-o",
            &format!("{directory}/true"),
        ]);
    }
    home.write("data/true", "This file is not executable.");

    let start = |cluster: &str, path: &str| {
        home.write("cluster.toml", cluster);
        let line = "run server --cluster=cluster.toml";
        output(home.command(line).env("PATH", path), 2)
    };

    let cluster = "server.command = ['true']";
    assert_contains(&start(cluster, "data:user:/usr/bin"), "exited with code 41");
    assert_contains(&start(cluster, "data"), "exited with code 0");

    let cluster = "server.command = ['true']\nserver.environment.PATH = '{here}/cluster'";
    assert_contains(&start(cluster, "user"), "exited with code 42");
    assert_contains(
        &start("server.command = ['none']", "user"),
        "is not on PATH",
    );
}

#[test]
#[cfg(target_arch = "x86_64")]
fn the_examples_of_servers_are_complete() {
    for (name, cluster, model) in [
        ("sentinel", "cluster.toml", Some("MCSentinel.tla")),
        ("redis", "cluster.toml", None),
        ("redisraft_server", "cluster.toml", Some("MCRedisRaft.tla")),
        ("redisraft_server", "joining.toml", None),
        ("redis_cluster", "cluster.toml", None),
        ("etcd", "cluster.toml", None),
    ] {
        let home = Home::with_example(name);
        if let Some(model) = model {
            home.run(&format!("check {model} --max-states=10"), 5);
        }

        // modelfuzz reads all other files before it fails to start the program. Variants take their
        // command from this file.
        let text = fs::read_to_string(home.current.join("cluster.toml")).unwrap();
        let text = text
            .replace("{env.REDIS_RAFT}/", "")
            .replace("\"etcd\"", "\"no-etcd\"")
            .replace("\"redis-se", "\"no-redis-se");
        home.write("cluster.toml", &text);

        let line = format!("run server --cluster={cluster}");
        assert_contains(&home.run(&line, 2), "is not on PATH");
    }
}

#[test]
fn an_example_overwrites_nothing() {
    let home = Home::new();
    home.write("sentinel/notes.txt", "mine");

    let message = home.run("new --example=sentinel", 2);
    assert_contains(&message, "sentinel already exists");
    assert!(!home.current.join("sentinel/cluster.toml").exists());
}

#[test]
fn an_unknown_example_lists_the_names() {
    let message = Home::new().run("new --example=paxos", 2);
    assert_contains(
        &message,
        "sentinel, redis, redis_cluster, redisraft_server, etcd, c_register",
    );
}

#[test]
fn a_target_of_the_project_replaces_a_built_in_target_with_a_note() {
    let home = Home::new();
    home.write_project("server", "fn main() { print!(\"my own server\") }");

    let text = output(&mut home.command("run server"), 0);
    assert_contains(&text, "my own server");
    assert_contains(&text, "in fuzz/Cargo.toml replaces the built-in target");

    // The other built-in target still works, and needs no cargo.
    assert_contains(&home.run("run shared_library", 2), "missing option");
    assert_contains(&home.run("run server", 2), "could not run cargo");
}

#[test]
fn errors_for_unknown_targets_give_a_hint() {
    let home = Home::new();
    let message = home.run("run swim", 2);
    assert_contains(&message, "could not find `fuzz/Cargo.toml`");
    assert_contains(&message, "create a target with `modelfuzz new`");
    assert_contains(&message, "need no project: server, shared_library");
    assert_contains(&home.run("run servers", 2), "similar name exists: `server`");

    home.write_project("swim", "");
    let message = output(&mut home.command("replay paxos file"), 2);
    assert_contains(&message, "expected one of server, shared_library, swim");
    assert_contains(&message, "create a target with `modelfuzz new`");
}

#[test]
fn a_project_that_does_not_compile_is_a_usage_error() {
    let home = Home::new();
    home.write_project("swim", "fn main() { typo }");
    let message = output(&mut home.command("run swim"), 2);
    assert_contains(&message, "cannot find value `typo`");
    assert_contains(&message, "could not build the `swim` target");

    home.write("fuzz/Cargo.toml", "[package");
    for target in ["swim", "server"] {
        let message = output(&mut home.command(&format!("run {target}")), 2);
        assert_contains(&message, "could not read fuzz/Cargo.toml");
    }
}

/// libFuzzer handles SIGTERM itself, and exits with 72.
#[test]
fn check_installs_no_libfuzzer_signal_handlers() {
    let home = Home::new();
    home.write("M.cfg", "INIT Init NEXT Next");
    home.write(
        "M.tla",
        "---- MODULE M ----\nEXTENDS Naturals, TLC\nVARIABLE x\n\
         Init == x = 0 /\\ PrintT(\"started\")\nNext == x' = x + 1\n====",
    );

    let mut check = home.command("check M.tla --seconds=60");
    let (reader, writer) = std::io::pipe().unwrap();
    check.stdout(writer.try_clone().unwrap()).stderr(writer);
    let mut child = check.spawn().unwrap();
    drop(check);

    let mut lines = BufReader::new(reader).lines();
    assert!(lines.any(|line| line.unwrap().contains("started")));

    let kill = format!("kill {}", child.id());
    output(Command::new("sh").args(["-c", &kill]), 0);
    assert_eq!(child.wait().unwrap().signal(), Some(15));
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_command_becomes_a_cluster_file() {
    let home = Home::new();
    assert_contains(&home.run("new mine -- false", 2), "exited with code 1");

    assert_contains(
        &home.run("new mine -- sleep 1d", 0),
        "not listen on a TCP port",
    );
    home.run("run server --cluster=mine.toml -runs=2", 0);

    let example = Home::with_example("redis");
    for file in [
        home.current.join("mine.toml"),
        example.current.join("cluster.toml"),
    ] {
        let text = std::fs::read_to_string(&file).unwrap();
        assert!(text.starts_with("#:schema ./cluster.schema.json\n"));
        assert!(file.with_file_name("cluster.schema.json").is_file());
    }

    assert_contains(
        &home.run("new mine -- sleep 2d", 2),
        "mine.toml already exists",
    );
}

#[test]
#[cfg(target_arch = "x86_64")]
fn an_interrupted_run_waits_for_slow_servers_and_prints_its_totals() {
    let home = Home::new();
    home.write(
        "c.toml",
        "nodes = 1\nserver.command = ['sleep', 'infinity']",
    );

    let mut run = home.command("run server --cluster=c.toml -max_total_time=60");
    let mut child = run.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(" executions (")));

    // Freeze the servers for two seconds after the signal. Some may already have exited.
    let script = "servers=$(grep -ls \"^PPid:.$0$\" /proc/[0-9]*/status | cut -d/ -f3)
                  kill -STOP $servers; sleep 0.5; kill $0; sleep 2; kill -CONT $servers
                  test -n \"$servers\"";
    let process = child.id().to_string();
    output(Command::new("sh").args(["-c", script, &process]), 0);

    let rest: String = lines.map(Result::unwrap).collect();
    assert_eq!(child.wait().unwrap().code(), Some(72), "{rest}");
    assert_contains(&rest, " executions, ");
}

#[test]
fn a_slow_history_check_shows_its_progress() {
    let home = Home::new();
    let mut validate = home.command("validate Register - --history");
    let validate = validate.stdin(Stdio::piped()).stderr(Stdio::piped());
    let mut child = validate.spawn().unwrap();

    // The check cannot end before `wait` closes its input.
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert_contains(&lines.next().unwrap().unwrap(), "still checking");
    assert_eq!(child.wait().unwrap().code(), Some(2));
}

/// Creates a cluster with one register that ignores disk errors. The corpus `old` has a schedule in
/// which the register loses a write, but `c.toml` does not enable disk faults.
#[cfg(target_arch = "x86_64")]
fn home_with_old_corpus() -> Home {
    let home = Home::new();
    home.write("server.c", include_str!("servers/careless_register.c"));
    home.compile(&["-pthread", "server.c", "-o", "server"]);
    home.write("c.toml", include_str!("servers/careless_register.toml"));

    home.write("loss", "disk n1 fails\ncall n1 write\ncall n1 read\n");
    home.run("minimize server loss --cluster=c.toml", 0);
    fs::create_dir(home.current.join("old")).unwrap();
    fs::copy(home.current.join("loss.min"), home.current.join("old/loss")).unwrap();
    home
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_corpus_cannot_bring_back_a_disabled_fault() {
    let home = home_with_old_corpus();
    let run = |line: &str, code| home.run(&format!("{line} --cluster=c.toml"), code);

    let fuzzed = run("run server old -seed=1 -runs=30", 5);
    assert_contains(&fuzzed, "old/loss contains the disabled choice");
    assert_contains(&fuzzed, "disabled choices, such as `disk n1");
    assert!(!fuzzed.contains("checked by the spec"), "{fuzzed}");

    // The inputs that the run has added to the corpus are all usable.
    let merged = run("merge server new old", 0);
    assert_eq!(merged.matches("disabled choice").count(), 1, "{merged}");

    run("replay server loss --format=dictionary --out=loss.dict", 0);
    let fuzzed = run("run server -dict=loss.dict -seed=1 -runs=30", 0);
    assert_contains(&fuzzed, "disabled choices");

    run("replay server old/loss", 1);
    run("run server old/loss", 77);

    home.write("disk.toml", "extends = 'c.toml'\nfaults.enable = ['disk']");
    home.run("run server old -runs=0 --cluster=disk.toml", 77);
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_text_file_cannot_hide_the_failure_of_an_input() {
    let home = home_with_old_corpus();
    let text = "# modelfuzz schedule, format 1\n# target server\n# options --oracles=none\n";
    home.write("old/text/loss.txt", text);

    let found = home.run("run server old/loss --cluster=c.toml", 77);
    assert_contains(&found, "cannot turn checks off with '--oracles'");
}
