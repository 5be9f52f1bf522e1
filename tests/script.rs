//! Writes scripts with `replay --format=script`, and runs them with real processes.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#![cfg(feature = "built-in-targets")]
#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use modelfuzz_testkit::skip_optional;
use tempfile::TempDir;

const MODELFUZZ: &str = env!("CARGO_BIN_EXE_modelfuzz");
const STORE: &str = include_str!("../crates/server/tests/programs/store.py");

const DID_NOT_OCCUR: i32 = 0;
const OCCURRED: i32 = 1;
const CANNOT_TELL: i32 = 125;

/// A folder with a cluster of two nodes that run `store.py`.
struct Folder(TempDir);

impl Folder {
    fn new(protocol: &str, lines: &str) -> Folder {
        let folder = Folder(tempfile::tempdir().unwrap());
        folder.write("store.py", STORE);
        folder.write(
            "cluster.toml",
            &format!(
                "nodes = 2
                command = ['python3', '-S', '{{here}}/store.py', '{{port}}', '{protocol}']
                environment.PATH = '/usr/bin:/bin'
                protocol = '{protocol}'
                settle = 0
                tick = 10
                {lines}"
            ),
        );
        folder
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    /// Replaces a text in a file. After `record`, only the real servers see a change of `store.py`.
    #[track_caller]
    fn replace(&self, name: &str, old: &str, new: &str) {
        let text = fs::read_to_string(self.path(name)).unwrap();
        assert_contains(&text, old);
        self.write(name, &text.replace(old, new));
    }

    /// Writes `script.py` for a schedule with `; ` between its choices.
    fn record(&self, schedule: &str, options: &[&str]) {
        self.write("schedule.txt", &schedule.replace("; ", "\n"));
        let output = Command::new(MODELFUZZ)
            .args(["replay", "server", "schedule.txt", "--cluster=cluster.toml"])
            .arg("--format=script")
            .args(options)
            .current_dir(self.0.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");

        fs::write(self.path("script.py"), output.stdout).unwrap();

        // These servers do nothing after their last reply.
        self.replace("script.py", "LAST_WAIT = 1", "LAST_WAIT = 0");
    }

    /// Returns the command that runs the script, with modelfuzz on its `PATH` or without it.
    fn script(&self, has_modelfuzz: bool) -> Command {
        let programs = Path::new(MODELFUZZ).parent().unwrap().display();
        let path = if has_modelfuzz {
            format!("{programs}:/usr/bin:/bin")
        } else {
            "/usr/bin:/bin".to_owned()
        };

        let mut command = Command::new("python3");
        command.env("PATH", path).env("TMPDIR", self.0.path());
        command.current_dir(self.0.path());
        command.args(["-I", "-S", "script.py", "--patience=60"]);
        if !can_isolate() {
            command.arg("--no-isolation");
        }
        command
    }
}

fn can_isolate() -> bool {
    let output = Command::new("unshare").args(["-Urnm", "true"]).output();
    output.is_ok_and(|output| output.status.success())
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in:\n{text}");
}

/// Checks the exit code of a script and a part of its output. Returns the output.
#[track_caller]
fn assert_ends(script: &mut Command, code: i32, part: &str) -> String {
    let output = script.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();

    assert_eq!(output.status.code(), Some(code), "{text}");
    assert_contains(&text, part);
    text
}

/// Runs a script without a failure, and returns the sorted lines below its choices.
#[track_caller]
fn real_outcomes(folder: &Folder) -> Vec<String> {
    let output = assert_ends(&mut folder.script(false), DID_NOT_OCCUR, "no server ended");

    let lines = output.lines().filter_map(|line| line.strip_prefix("    "));
    let mut lines = Vec::from_iter(lines.map(str::to_owned));
    lines.sort();
    lines
}

#[test]
fn a_server_must_end_for_the_same_reason() {
    let folder = Folder::new("lines", "operations.stop = 'stop {value}'");
    folder.record("partition {n1}; crash n2 lose; call 99 n1 stop", &[]);

    let output = assert_ends(&mut folder.script(false), OCCURRED, "n1 exited with code 3");
    assert_contains(
        &output,
        "partition {n1}\n    this script cannot repeat a partition",
    );
    assert_contains(&output, "cannot repeat the loss of unsynced data");

    for (old, new) in [("cannot store", "disk is full"), ("_exit(3)", "_exit(4)")] {
        folder.write("store.py", &STORE.replace(old, new));
        assert_ends(&mut folder.script(false), CANNOT_TELL, "another reason");
    }

    folder.write("store.py", &STORE.replace("os._exit(3)", "pass"));
    // The script waits for the reply, instead of the end of the server.
    let last_wait = r#"wait(OPTIONS.patience if "code" in FAILURE else LAST_WAIT)"#;
    folder.replace("script.py", last_wait, "wait_for(99)");
    assert_ends(&mut folder.script(false), CANNOT_TELL, "has the same cause");

    folder.write("store.py", &STORE.replace(r#"== "99""#, r#"== "98""#));
    assert_ends(&mut folder.script(false), DID_NOT_OCCUR, "no server ended");

    let mut script = folder.script(false);
    assert_ends(script.arg("--here=missing"), CANNOT_TELL, "did not form");
}

const KEY_VALUE: &str = "api = 'KeyValue'
    operations.put = { request = 'put {key} {value}', result = 'json | .size' }
    operations.get = { request = 'get {key}', succeeded = 'missing', result = '/\\d+/ | or null' }
    operations.size = { request = 'size', check = false }";

const LOST_WRITE: &str =
    "call n1 put key=key1; call n1 size; crash n1 keep; restart n1; call n1 get key=key1";

#[test]
fn modelfuzz_decides_about_a_history() {
    let folder = Folder::new("lines", KEY_VALUE);
    folder.record(LOST_WRITE, &[]);
    assert_ends(&mut folder.script(true), OCCURRED, "the spec allows 1");

    folder.replace("store.py", r#"(404, "error: missing")"#, r#"(200, "1")"#);
    assert_ends(&mut folder.script(true), DID_NOT_OCCUR, "accepted");
}

#[test]
fn without_modelfuzz_only_the_same_history_is_a_verdict() {
    let folder = Folder::new("lines", KEY_VALUE);
    folder.record(LOST_WRITE, &[]);
    assert_ends(&mut folder.script(false), OCCURRED, "the same results");

    folder.replace("store.py", r#"(404, "error: missing")"#, r#"(200, "1")"#);
    assert_ends(&mut folder.script(false), CANNOT_TELL, "but this run has");

    // All results are the same, but the read may now take effect before the write.
    folder.write("store.py", STORE);
    folder.record("call n1 put key=key1; call n2 get key=key1", &[]);
    folder.replace("script.py", "wait_for(1)", "pass");
    folder.replace("script.py", "call(1,", "delay('n1', 'replies'); call(1,");
    folder.replace(
        "script.py",
        "wait_for(2)",
        "wait_for(2); heal(); wait_for(1)",
    );
    assert_ends(&mut folder.script(false), CANNOT_TELL, "call 1 overlaps");
}

#[test]
fn the_four_fixed_requests_have_a_history_too() {
    let lines = "requests = { set = 'say {key} {value}', get = 'size {key}' }";
    let folder = Folder::new("lines", lines);
    folder.replace("store.py", "def size(self)", "def size(self, key)");
    folder.record("write n1 2; read n2", &["--oracles=linearizability"]);

    assert_ends(&mut folder.script(true), OCCURRED, "the spec allows 1");
    assert_ends(&mut folder.script(false), OCCURRED, "the same results");
}

#[test]
fn calls_use_real_ids_and_results() {
    let folder = Folder::new(
        "http",
        r#"failed = 'busy'
        form = [{ send = "n2,n1 GET /echo/id-{node}", until = "id-", save = "id", part = "/id.*/" }]
        arguments = { to = "node", size = { result = "put", part = ".size" } }
        [operations]
        put = { request = "GET /at/{port.n2}/put/{key}/{value}", result = "{size: .size}" }
        echo = "GET /echo/{size}/{id.to}"
        busy = "GET /refuse/busy"
        watch = { request = "GET /watch", stream = ".events[] | .key" }
        steps.request = [
            { send = "{to} GET /echo/{node}", save = "name" },
            "GET /remember/{name}",
            "GET /recall",
        ]
        late.request = ["GET /size", "GET /refuse/busy"]"#,
    );
    let schedule = "call n2 watch; call n1 put key=key1; call n1 echo size=@2 to=n2; \
                    call n1 busy; call n1 steps to=n2; call n1 late";
    folder.record(schedule, &[]);

    // Only the real servers need a second request for their id, and have other ids and sizes.
    folder.replace(
        "store.py",
        "data = {}",
        "data = {'a': 'b'}; first = iter(['idle'])",
    );
    let echo = r#"next(first, " ".join(words).replace("d-n", "d-"))"#;
    folder.replace("store.py", r#"" ".join(words)"#, echo);

    let expected = [
        r#"call 1 returned: {"created":true}"#,
        r#"call 1 streamed: "end""#,
        r#"call 1 streamed: "key1""#,
        r#"call 2 returned: {"size":2}"#,
        r#"call 3 returned: "2 id-2""#,
        r#"call 4 failed: "500 error: busy""#,
        r#"call 5 returned: "n2""#,
        r#"call 6 is unknown: "500 error: busy""#,
    ];
    assert_eq!(real_outcomes(&folder), expected);
}

#[test]
fn faults_delay_and_break_the_connections_of_clients() {
    let lines = "operations = { put = { request = 'put {value} 0', result = 'json | .size' }, size = 'size' }";
    let folder = Folder::new("lines", lines);
    folder.record(
        "client n1 requests; call n1 put; client n1 break; call n1 size; \
         client n2 replies; call n2 put; call n1 size; heal",
        &[],
    );

    let output = assert_ends(
        &mut folder.script(false),
        DID_NOT_OCCUR,
        "call 2 returned: 0",
    );
    assert_contains(&output, "call 1 is unknown");
    assert_contains(&output, "heal\n    call 3 returned: 1");
}

#[test]
fn servers_get_their_files_and_keep_them_after_a_crash() {
    let lines = "files.given = 'template'
        setup = ['sh', '-c', 'printf {number} > made']
        upgrade = ['python3', '-S', '{here}/store.py', '{port}', 'lines', 'new']
        timeout = 10
        operations = { put = 'put written {value}', size = 'size' }";
    let folder = Folder::new("lines", lines);
    folder.write("template", "{node}");
    folder.replace("store.py", "data[key] = value", "open(key, 'w').close()");
    let files = "f\"{open('given').read()} {open('made').read()} {sys.argv[-1]}\"";
    folder.replace("store.py", "str(len(data))", files);

    // The upgrade needs the port of n2, so the script must kill n2 after the call.
    folder.record(
        "timeout n2; crash-at n2 1 keep; call n2 put; upgrade n2; call n2 size",
        &[],
    );
    assert_ends(&mut folder.script(false), DID_NOT_OCCUR, r#""n2 2 new""#);
}

#[test]
fn a_client_program_makes_the_calls() {
    let client = "
import json, sys
for line in sys.stdin:
    call = json.loads(line)
    arguments = call['arguments']
    outcome = {'result': [call['node'], arguments]} if 'key' in arguments else {'failed': 'no'}
    for answer in [{'item': '7'}, outcome, {'item': 8}] if 'value' in arguments else [outcome]:
        print(json.dumps({'id': call['id'], **answer}), flush=True)
";
    let lines = "client = ['python3', '-S', '{here}/client.py']
        form = ['n1 echo key=a']
        operations = { echo = { arguments = ['key', 'value'] }, other = {} }";
    let folder = Folder::new("lines", lines);
    folder.write("client.py", client);
    folder.record(
        "client n1 replies; call n2 echo key=key2; call n2 other",
        &[],
    );

    let expected = [
        r#"call 1 returned: ["n2",{"key":"key2","value":1}]"#,
        r#"call 1 streamed: "7""#,
        "call 1 streamed: 8",
        r#"call 2 failed: "no""#,
        "this script cannot repeat a fault in the connections of the client program",
    ];
    assert_eq!(real_outcomes(&folder), expected);

    for (code, reason) in [
        ("print('hello'); input(); input()", "invalid line"),
        ("", "ended"),
    ] {
        folder.write("client.py", code);
        assert_ends(&mut folder.script(false), CANNOT_TELL, reason);
    }
}

/// Returns a cluster whose spec knows the number of keys of each node.
fn with_sizes(definitions: &str, config: &str) -> Folder {
    let lines = "spec = 'Sizes.tla'
        operations.put = { request = 'put {key} 0', check = false }
        status.Size = 'size'";
    let folder = Folder::new("lines", lines);

    let spec = format!(
        "---- MODULE Sizes ----\nEXTENDS Naturals\nCONSTANT Node\nVARIABLE size\n\
         Init == size = [i \\in Node |-> 0]\n\
         Size(i, result) == size' = [size EXCEPT ![i] = result]\n\
         Next == \\E i \\in Node : Size(i, 0)\n{definitions}\n===="
    );
    folder.write("Sizes.tla", &spec);
    let config = format!("CONSTANT Node = {{n1, n2}}\nINIT Init\nNEXT Next\n{config}");
    folder.write("Sizes.cfg", &config);
    folder
}

#[test]
fn status_requests_can_violate_an_invariant() {
    let folder = with_sizes(r"Small == \A i \in Node : size[i] < 2", "INVARIANT Small");
    folder.record(
        "call n2 put key=key1; crash n1 keep; call n2 put key=key2",
        &[],
    );
    assert_ends(&mut folder.script(true), OCCURRED, "invariant: Small");
    assert_ends(&mut folder.script(false), OCCURRED, "the same results");

    folder.replace("store.py", "data[key] = value", "data[0] = value");
    assert_ends(&mut folder.script(true), DID_NOT_OCCUR, "accepted");
    assert_ends(&mut folder.script(false), CANNOT_TELL, "no further event");
}

#[test]
fn only_modelfuzz_decides_about_the_condition_after_healing() {
    let condition = "HealingChoices == 2\nAfterHealing == \\A i, j \\in Node : size[i] = size[j]";
    let folder = with_sizes(condition, "");
    folder.record("call n1 put key=key1", &[]);
    assert_ends(&mut folder.script(true), OCCURRED, "stayed false");
    assert_ends(&mut folder.script(false), CANNOT_TELL, "not on PATH");

    folder.replace("store.py", "data[key] = value", "pass");
    assert_ends(&mut folder.script(true), DID_NOT_OCCUR, "became true");
}

#[test]
fn the_lines_of_all_servers_keep_their_order() {
    let lines = "spec = 'Lock.tla'
        log_format = 'log.toml'
        operations.lock = { request = 'say locked', check = false }
        operations.unlock = { request = 'say unlocked', check = false }";
    let folder = Folder::new("lines", lines);
    folder.write(
        "log.toml",
        "patterns = { Lock = '^locked$', Unlock = '^unlocked$' }",
    );
    folder.write("Lock.cfg", "INIT Init\nNEXT Next");
    folder.write(
        "Lock.tla",
        "---- MODULE Lock ----\nVARIABLE owners\nInit == owners = {}\n\
         Lock(i) == owners = {} /\\ owners' = {i}\n\
         Unlock(i) == owners' = owners \\ {i}\n\
         Next == Lock(1)\n====",
    );

    // The spec allows the lines of n1 before the lines of n2, but not the real order.
    folder.record("call n1 lock; call n2 lock", &[]);
    let unlock = r#"wait_for(2); call(3, "n1", "unlock", {}); wait_for(3)"#;
    folder.replace("script.py", "def steps():", "def recorded_steps():");
    folder.replace(
        "script.py",
        "# The failure in",
        &format!("def steps(): recorded_steps(); {unlock}\n#"),
    );
    assert_ends(&mut folder.script(true), OCCURRED, "Lock needs owners = {}");
    assert_ends(&mut folder.script(false), CANNOT_TELL, "not on PATH");

    let unlock = r#"call(9, "n1", "unlock", {}); wait_for(9); call(2,"#;
    folder.replace("script.py", "call(2,", unlock);
    assert_ends(&mut folder.script(true), DID_NOT_OCCUR, "accepted");
}

#[test]
fn a_script_keeps_the_files_of_the_user_and_does_not_blame_servers_for_its_errors() {
    let folder = Folder::new("lines", "");
    folder.record("tick n1", &[]);

    assert_ends(folder.script(false).arg("."), CANNOT_TELL, "File exists");
    assert!(!folder.path("n1").exists());

    folder.replace("script.py", "wait(0.01)", "1 / 0");
    assert_ends(&mut folder.script(false), CANNOT_TELL, "ZeroDivisionError");
}

/// Starts a script whose servers keep its standard error open, and sends it a signal. Returns the
/// output of n1 when all processes have ended.
fn interrupt(signal: &str, options: &[&str], code: &str) -> String {
    let folder = Folder::new("lines", "operations.size = 'size'");
    folder.record("tick n1", &[]);
    folder.replace("script.py", "wait(0.01)", "wait(600)");
    folder.replace("script.py", "stderr=log", "stderr=None");
    folder.replace("store.py", "data = {}", &format!("{code}\ndata = {{}}"));

    let mut script = folder.script(false);
    script.arg("servers").args(options);
    let script = script.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = script.spawn().unwrap();

    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("tick")));
    let kill = format!("kill -{signal} {}", child.id());
    assert!(
        Command::new("sh")
            .args(["-c", &kill])
            .status()
            .unwrap()
            .success()
    );

    let mut errors = String::new();
    child
        .stderr
        .take()
        .unwrap()
        .read_to_string(&mut errors)
        .unwrap();
    assert!(!errors.contains("left behind"));

    assert_ne!(child.wait().unwrap().code(), Some(OCCURRED), "{errors}");
    fs::read_to_string(folder.path("servers/n1.log")).unwrap()
}

#[test]
fn no_process_outlives_the_script_and_servers_have_only_loopback() {
    // The processes would end by themselves, so that a failure of this test does not hang.
    let child =
        "import signal; signal.alarm(120); os.system('(sleep 120; echo left behind >&2) &')";
    interrupt("TERM", &["--no-isolation"], child);

    if !can_isolate() {
        return skip_optional("this machine has no user namespaces");
    }
    let daemon = "os.system('setsid sh -c \"sleep 120; echo left behind >&2\" &')\n\
                  print([name for _, name in socket.if_nameindex() if name.startswith(('eth', 'en', 'lo'))])\n\
                  print(socket.gethostbyname('n2'))";
    let output = interrupt("KILL", &[], &format!("{child}\n{daemon}"));
    assert_eq!(output, "['lo']\n127.0.1.2\n");
}
