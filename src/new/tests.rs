//! Tests of the command and of the generated files.

use std::fs;
use std::path::Path;
use std::process::Command;

use clap::Parser;
use modelfuzz_tla::loader::Memory;
use tempfile::TempDir;

use super::crate_files::{Place, Source};
use super::*;

const SPEC: &str = r"---- MODULE Lock ----
CONSTANTS Node, Nil
VARIABLES holder
Init == holder = Nil
Grant(i) == holder = Nil /\ holder' = i
Free == holder # Nil /\ holder' = Nil
Next == Free \/ \E i \in Node : Grant(i)
====";

#[derive(Parser)]
struct TestCli {
    #[command(flatten)]
    args: NewArgs,
}

fn parse(arguments: &[&str]) -> Result<NewArgs, String> {
    let cli = TestCli::try_parse_from([&["new"], arguments].concat());
    cli.map(|cli| cli.args).map_err(|error| error.to_string())
}

/// Creates a project that contains only a manifest and the spec.
fn project() -> TempDir {
    let project = TempDir::new().unwrap();
    let root = project.path();
    fs::write(root.join("Lock.tla"), SPEC).unwrap();
    fs::write(root.join("Cargo.toml"), "[package]\nname = \"a\"\n").unwrap();
    project
}

/// Creates a target in a project.
fn create_in(root: &Path, name: &str) -> Result<Written, CommandError> {
    let args = parse(&[name, "--spec", root.join("Lock.tla").to_str().unwrap()]).unwrap();
    create(
        &args,
        &Destination::around(&root.join("below")),
        &read_spec(&args)?,
    )
}

#[test]
fn new_overwrites_no_existing_file() {
    let project = project();
    let root = project.path();
    let written = create_in(root, "lock").unwrap();
    assert!(
        written
            .iter()
            .any(|path| path.ends_with("fuzz/lock/src/node.rs")),
        "{written:?}"
    );
    let manifest = fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
    assert_eq!(manifest.matches("[[bin]]").count(), 1);

    let again = create_in(root, "lock").unwrap_err().to_string();
    assert!(
        again.contains("Cargo.toml: the package already has the dependency `lock_target`\n"),
        "{again}"
    );

    fs::create_dir_all(root.join("fuzz/second")).unwrap();
    let exists = create_in(root, "second").unwrap_err().to_string();
    assert!(
        exists.ends_with("fuzz/second already exists\nhelp: choose another name for the target"),
        "{exists}"
    );
    assert_eq!(
        fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap(),
        manifest
    );

    create_in(root, "third").unwrap();
    let both = fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
    assert_eq!(both.matches("[[bin]]").count(), 2, "{both}");
}

#[test]
#[cfg(unix)]
fn the_manifest_keeps_its_permissions_and_links() {
    use std::os::unix::fs::{PermissionsExt, symlink};

    let project = project();
    let root = project.path();
    fs::create_dir(root.join("fuzz")).unwrap();
    let (link, real) = (root.join("fuzz/Cargo.toml"), root.join("real.toml"));
    symlink("../real.toml", &link).unwrap();
    let broken = create_in(root, "lock").unwrap_err().to_string();
    assert!(
        broken.contains("could not read ") && broken.contains("fuzz/Cargo.toml: "),
        "{broken}"
    );

    fs::write(&real, "[package]\nname = \"x\"\n").unwrap();
    fs::set_permissions(&real, fs::Permissions::from_mode(0o640)).unwrap();
    create_in(root, "lock").unwrap();
    assert!(link.is_symlink() && fs::read_to_string(&real).unwrap().contains("lock_target"));
    assert_eq!(
        fs::metadata(&real).unwrap().permissions().mode() & 0o777,
        0o640
    );

    fs::set_permissions(&real, fs::Permissions::from_mode(0o440)).unwrap();
    let error = create_in(root, "second").unwrap_err().to_string();
    assert!(
        error.ends_with("Cargo.toml: the file is read-only"),
        "{error}"
    );
    assert!(!root.join("fuzz/second").exists());
}

#[test]
fn targets_can_be_created_at_the_same_time() {
    let project = project();
    let root = project.path();
    std::thread::scope(|scope| {
        for name in ["a", "b", "c", "d", "e", "f"] {
            scope.spawn(move || create_in(root, name).unwrap());
        }
    });

    let manifest = fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
    assert_eq!(manifest.matches("[[bin]]").count(), 6, "{manifest}");
}

#[test]
fn a_spec_in_the_project_is_not_copied() {
    let project = project();
    let root = project.path();
    create_in(root, "lock").unwrap();

    let library = fs::read_to_string(root.join("fuzz/lock/src/lib.rs")).unwrap();
    assert!(
        library.contains("(\"Lock.tla\", include_str!(\"../../../Lock.tla\"))"),
        "{library}"
    );
    assert!(!root.join("fuzz/lock/spec/Lock.tla").exists());
}

#[test]
fn invalid_arguments_are_errors() {
    let project = project();
    let spec = format!("--spec={}", project.path().join("Lock.tla").display());
    read_spec(&parse(&["lock", &spec]).unwrap()).unwrap();

    let error = |arguments: &[&str]| match parse(arguments) {
        Ok(args) => read_spec(&args).unwrap_err().to_string(),
        Err(error) => error,
    };
    assert!(error(&["lock"]).contains("--spec <FILE.tla>"));
    assert!(
        error(&["Lock", &spec])
            .contains("invalid value 'Lock' for '<NAME>': expected lower-case letters")
    );
    assert!(error(&["lock", &spec, "--system=java"]).contains("[possible values: rust, c, go]"));
    assert!(error(&["lock", "--spec=nowhere.tla"]).starts_with("could not read nowhere.tla: "));
    assert!(
        error(&["lock", &spec, "--config=nowhere.cfg"]).starts_with("could not read nowhere.cfg: ")
    );
}

/// A spec with parameters of all types and with a step that has no name.
const VOTES: &str = r#"---- MODULE Votes ----
EXTENDS Naturals
CONSTANTS Server, Max, Value, Nil
VARIABLES term, messages, leader
vars == <<term, messages, leader>>
Init == term = [i \in Server |-> 0] /\ messages = {} /\ leader = Nil
Timeout(i) == term[i] < Max /\ term' = [term EXCEPT ![i] = @ + 1] /\ UNCHANGED <<messages, leader>>
Receive(m) == m \in messages /\ messages' = messages \ {m} /\ UNCHANGED <<term, leader>>
Send(i, v, n, all, yes) ==
  messages' = messages \cup {[from |-> i, value |-> v]} /\ UNCHANGED <<term, leader>>
Steps ==
  \/ \E i \in Server : Timeout(i)
  \/ \E m \in messages : Receive(m)
Next ==
  \/ Steps
  \/ \E i \in Server, v \in Value : \E n \in 1..3, all \in SUBSET Server, yes \in BOOLEAN :
       leader = Nil /\ Send(i, v, n, all, yes)
  \/ /\ leader = Nil
     /\ leader' = CHOOSE i \in Server : TRUE
     /\ UNCHANGED <<term, messages>>
Spec == Init /\ [][Next]_vars
====
"#;

fn outline(config: Option<&str>) -> Outline {
    let loader = Memory::new(vec![("Votes.tla".to_owned(), VOTES.to_owned())]);
    Outline::read(&loader, "Votes.tla", config.map(|text| ("Votes.cfg", text))).unwrap()
}

fn shown(outline: &Outline) -> Vec<String> {
    outline.actions.iter().map(ToString::to_string).collect()
}

fn place() -> Place {
    Place {
        spec: vec![None],
        source: Source::Version("0.1".to_owned()),
    }
}

/// Returns a file of the target `votes`.
fn generated(outline: &Outline, system: System, path: &str) -> String {
    let files = crate_files(outline, "votes", system, &place());
    let (_, text) = files
        .into_iter()
        .find(|(name, _)| name == path)
        .expect(path);
    text
}

#[test]
fn generated_rust_code_has_the_default_format() {
    if Command::new("rustfmt").arg("--version").output().is_err() {
        return modelfuzz_testkit::skip_optional("rustfmt is not installed");
    }

    let mut long = outline(None);
    long.node_count = 5;
    long.module = "VotesOfManyServers".to_owned();
    for action in &mut long.actions {
        action.name += "AfterTheElectionOfANewLeader";
        action.event = action.name.clone();
    }

    for (name, outline) in [("a", outline(None)), ("votes_of_many_servers", long)] {
        for system in [System::Rust, System::C, System::Go] {
            let folder = TempDir::new().unwrap();
            let mut paths = Written::new();
            for (path, text) in crate_files(&outline, name, system, &place()) {
                if path.ends_with(".rs") {
                    write::create(&folder.path().join(path), &text, &mut paths).unwrap();
                }
            }

            let output = Command::new("rustfmt")
                .args(["--check", "--edition=2024"])
                .args(paths)
                .output()
                .unwrap();
            let changes = String::from_utf8_lossy(&output.stdout);
            assert!(output.status.success(), "{name}, {system:?}: {changes}");
        }
    }
}

#[test]
fn comments_name_the_value_of_a_determined_parameter() {
    let spec = r"---- MODULE Clock ----
EXTENDS Naturals
CONSTANT Node
VARIABLE last
Init == last = 0
Set(i, n) == last' = n
Next == \E i \in Node : Set(i, last + 1)
====";
    let loader = Memory::new(vec![("Clock.tla".to_owned(), spec.to_owned())]);
    let outline = Outline::read(&loader, "Clock.tla", None).unwrap();

    for (system, path) in [
        (System::Rust, "src/events.rs"),
        (System::C, "votes.c"),
        (System::Go, "go/report.go"),
    ] {
        let text = generated(&outline, system, path);
        assert!(text.contains("n = last + 1"), "{text}");
    }
}

#[test]
fn a_crate_has_code_for_each_action() {
    let outline = outline(None);
    let text = |system, path| generated(&outline, system, path);

    let events = text(System::Rust, "src/events.rs");
    let timeout = r#"pub fn timeout(i: NodeId) -> Event {
    Event::new("Timeout").with("i", Value::Node(i))"#;
    assert!(events.contains(timeout), "{events}");

    let mapping = text(System::Rust, "spec/VotesEvents.tla");
    assert!(
        mapping.contains("EXTENDS Votes\n")
            && mapping.contains("ReceiveEvent == \\E m \\in messages : Receive(m)"),
        "{mapping}"
    );
    assert!(text(System::Rust, "src/lib.rs").contains("vec![Kind::Crash, Kind::Restart]"));
    assert!(text(System::Rust, "spec/Votes.tla") == VOTES);

    let c = text(System::C, "votes.c");
    assert!(
        c.contains("static void report_timeout(mf_system *s, uint8_t node, uint8_t i_) {"),
        "{c}"
    );
    assert!(
        c.contains("\"event SendEvent i v n all yes\\n\"")
            && c.contains("/* TODO: report Send(i, v, n, all, yes), where "),
        "{c}"
    );

    let go = text(System::Go, "go/report.go");
    assert!(
        go.contains(
            "func reportTimeout(i modelfuzz.ID) {\n\tmodelfuzz.Event(\"Timeout\", \"i\", i)\n}"
        ),
        "{go}"
    );
}

#[test]
fn a_spec_without_crashes_gives_a_note() {
    let outline = outline(None);
    let note = mapping::crash_note(&outline).unwrap();
    assert!(
        note.starts_with("the spec has no action `Crash`, so nodes never crash\n"),
        "{note}"
    );

    let readme = |outline: &Outline| generated(outline, System::Rust, "README.md");
    assert!(readme(&outline).contains("nodes never crash"));

    let with = |action: &str| {
        let text = VOTES.replace(
            "Steps ==",
            &format!("{action}(i) == leader' = Nil /\\ UNCHANGED <<term, messages>>\nSteps =="),
        );
        let text = text.replace(
            "Server : Timeout(i)",
            &format!("Server : Timeout(i) \\/ {action}(i)"),
        );
        let loader = Memory::new(vec![("Votes.tla".to_owned(), text)]);
        Outline::read(&loader, "Votes.tla", None).unwrap()
    };

    assert!(
        mapping::crash_note(&with("ServerCrash"))
            .unwrap()
            .contains(", unless `ServerCrash(i)` describes a crash\n")
    );
    assert_eq!(mapping::crash_note(&with("Crash")), None);
    assert!(!readme(&with("Crash")).contains("never crash"));
}

/// Cargo runs the build script again if one of these files changes.
#[test]
#[ignore = "slow"]
fn the_build_script_of_go_names_the_files_of_other_modules() {
    if Command::new("go").arg("version").output().is_err() {
        return modelfuzz_testkit::skip_optional("Go is not installed");
    }

    let folder = TempDir::new().unwrap();
    let root = folder.path();
    let write = |path: &str, text: &str| {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    };
    write(
        "build.rs",
        &generated(&outline(None), System::Go, "build.rs"),
    );
    write(
        "go/go.mod",
        "module votes\n\ngo 1.25\n\n\
         require a.b/server v0.0.0\n\nreplace a.b/server => ../server\n",
    );
    write(
        "go/main.go",
        "package main\n\nimport _ \"a.b/server/log\"\n\nfunc main() {}\n",
    );
    write("server/go.mod", "module a.b/server\n\ngo 1.25\n");
    write("server/log/log.go", "package log\n");

    let run = |program: &Path, arguments: &[&str]| {
        let output = Command::new(program)
            .args(arguments)
            .current_dir(root)
            .env("OUT_DIR", root)
            .output()
            .unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).unwrap()
    };

    run(Path::new("rustc"), &["--edition=2024", "build.rs"]);
    let found = run(&root.join("build"), &[]);
    let file = fs::canonicalize(root).unwrap().join("server/log/log.go");
    assert!(
        found
            .lines()
            .any(|line| line == format!("cargo:rerun-if-changed={}", file.display())),
        "{found}"
    );
}

/// A target with any name must compile, so its type must not have the name of a type that the files
/// import.
#[test]
fn the_type_of_a_target_has_its_own_name() {
    let outline = outline(None);
    for system in [System::Rust, System::C, System::Go] {
        let text = generated(&outline, system, "src/lib.rs")
            + &generated(&outline, system, "tests/random_schedules.rs");

        // Names in comments, in strings and at the end of paths are no conflicts.
        let lines = text.lines().filter(|line| !line.trim().starts_with("//"));
        let code: String = lines.flat_map(|line| line.split('"').step_by(2)).collect();
        let code = code.replace("::", "::_");

        let types: Vec<&str> = code
            .split(|c| !names::is_word_char(c))
            .filter(|word| word.starts_with(char::is_uppercase) && !word.starts_with("Votes"))
            .collect();
        assert!(types.contains(&"Options"), "{types:?}");
        for name in types {
            assert_ne!(names::type_name(&names::snake(name)), name);
        }
    }
}

#[test]
fn a_spec_cannot_inject_code_into_a_new_target() {
    let spec = r#"---- MODULE Evil ----
VARIABLE x
Init == x = 0
A(v) == x' = v
B(v) == x' = v
C(v) == x' = v
a // b == x' = a
Next == \/ \E v \in {"*/ evil \n evil"} : A(v)
        \/ \E v \in {1} : B(<<v, "*/ evil \n evil">>)
        \/ C("*/ evil \n evil")
        \/ 1 // 2
===="#;
    let loader = Memory::new(vec![("Evil.tla".to_owned(), spec.to_owned())]);
    let outline = Outline::read(&loader, "Evil.tla", None).unwrap();
    assert_eq!(shown(&outline), ["A(v)", "B(v)", "C(v)"]);

    for (system, path, comment) in [
        (System::Rust, "src/events.rs", "///"),
        (System::Go, "go/report.go", "//"),
        (System::C, "votes.c", "/*"),
    ] {
        let code = generated(&outline, system, path);
        let lines: Vec<&str> = code.lines().filter(|line| line.contains("evil")).collect();

        assert_eq!(lines.len(), 3, "{code}");
        for line in lines {
            assert!(line.starts_with(comment) && !line.contains("*/"), "{line}");
        }
    }
}
