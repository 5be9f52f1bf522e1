//! Tests of the command and of the generated files.

use std::path::Path;
use std::process::Command;

use clap::Parser;
use modelfuzz_tla::loader::Memory;

use super::actions::Domain;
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
fn project(name: &str) -> PathBuf {
    let root = std::env::temp_dir().join(format!("modelfuzz-new-{name}-{}", std::process::id()));
    fs::create_dir_all(&root).unwrap();
    fs::write(root.join("Lock.tla"), SPEC).unwrap();
    fs::write(root.join("Cargo.toml"), "[package]\nname = \"a\"\n").unwrap();
    root
}

/// Creates a target in a project.
fn create_in(root: &Path, name: &str) -> Result<Written, CommandError> {
    let args = parse(&[name, "--spec", root.join("Lock.tla").to_str().unwrap()]).unwrap();
    create(
        &args,
        &Project::around(&root.join("below")),
        &read_spec(&args)?,
    )
}

#[test]
fn existing_files_are_not_overwritten() {
    let root = project("twice");
    let written = create_in(&root, "lock").unwrap();
    assert!(
        written
            .iter()
            .any(|path| path.ends_with("fuzz/lock/src/node.rs")),
        "{written:?}"
    );
    let manifest = fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
    assert_eq!(manifest.matches("[[bin]]").count(), 1);

    let again = create_in(&root, "lock").unwrap_err().to_string();
    assert!(
        again.contains("Cargo.toml: the package already has the dependency `lock_target`\n"),
        "{again}"
    );
    fs::create_dir_all(root.join("fuzz/second")).unwrap();
    let exists = create_in(&root, "second").unwrap_err().to_string();
    assert!(
        exists.ends_with("fuzz/second already exists\nhelp: choose another name for the target"),
        "{exists}"
    );
    assert_eq!(
        fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap(),
        manifest
    );

    create_in(&root, "third").unwrap();
    let both = fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
    assert_eq!(both.matches("[[bin]]").count(), 2, "{both}");
    fs::remove_dir_all(&root).unwrap();
}

#[test]
#[cfg(unix)]
fn the_manifest_keeps_its_permissions_and_links() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let root = project("link");
    fs::create_dir(root.join("fuzz")).unwrap();
    let (link, real) = (root.join("fuzz/Cargo.toml"), root.join("real.toml"));
    symlink("../real.toml", &link).unwrap();
    let broken = create_in(&root, "lock").unwrap_err().to_string();
    assert!(
        broken.contains("could not read ") && broken.contains("fuzz/Cargo.toml: "),
        "{broken}"
    );

    fs::write(&real, "[package]\nname = \"x\"\n").unwrap();
    fs::set_permissions(&real, fs::Permissions::from_mode(0o640)).unwrap();
    create_in(&root, "lock").unwrap();
    assert!(link.is_symlink() && fs::read_to_string(&real).unwrap().contains("lock_target"));
    assert_eq!(
        fs::metadata(&real).unwrap().permissions().mode() & 0o777,
        0o640
    );

    fs::set_permissions(&real, fs::Permissions::from_mode(0o440)).unwrap();
    let error = create_in(&root, "second").unwrap_err().to_string();
    assert!(
        error.ends_with("Cargo.toml: the file is read-only"),
        "{error}"
    );
    assert!(!root.join("fuzz/second").exists());
    fs::remove_dir_all(&root).unwrap();
}

#[test]
fn targets_can_be_created_at_the_same_time() {
    let root = project("parallel");
    std::thread::scope(|scope| {
        for name in ["a", "b", "c", "d", "e", "f"] {
            let root = &root;
            scope.spawn(move || create_in(root, name).unwrap());
        }
    });
    let manifest = fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
    assert_eq!(manifest.matches("[[bin]]").count(), 6, "{manifest}");
    fs::remove_dir_all(&root).unwrap();
}

#[test]
fn a_spec_in_the_project_is_not_copied() {
    let root = project("stays");
    create_in(&root, "lock").unwrap();
    let library = fs::read_to_string(root.join("fuzz/lock/src/lib.rs")).unwrap();
    assert!(
        library.contains("(\"Lock.tla\", include_str!(\"../../../Lock.tla\"))"),
        "{library}"
    );
    assert!(!root.join("fuzz/lock/spec/Lock.tla").exists());
    fs::remove_dir_all(&root).unwrap();
}

#[test]
fn invalid_arguments_are_errors() {
    let root = project("arguments");
    let spec = format!("--spec={}", root.join("Lock.tla").display());
    let error = |arguments: &[&str]| {
        let result =
            parse(arguments).and_then(|args| read_spec(&args).map_err(|error| error.to_string()));
        result.err().unwrap_or_default()
    };
    assert_eq!(error(&["lock", &spec]), "");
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
    fs::remove_dir_all(&root).unwrap();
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
Send(i, v, n, all, yes) == messages' = messages \cup {[from |-> i, value |-> v]} /\ UNCHANGED <<term, leader>>
Steps ==
  \/ \E i \in Server : Timeout(i)
  \/ \E m \in messages : Receive(m)
Next ==
  \/ Steps
  \/ \E i \in Server, v \in Value : \E n \in 1..3, all \in SUBSET Server, yes \in BOOLEAN : leader = Nil /\ Send(i, v, n, all, yes)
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

#[test]
fn actions_are_found_in_the_next_state_relation() {
    let outline = outline(None);
    assert_eq!(
        shown(&outline),
        ["Timeout(i)", "Receive(m)", "Send(i, v, n, all, yes)"]
    );
    let domains: Vec<Domain> = outline
        .actions
        .iter()
        .flat_map(|action| &action.parameters)
        .map(|one| one.domain)
        .collect();
    use Domain::{Boolean, Integer, Node, Nodes, Other};
    assert_eq!(domains, [Node, Other, Node, Other, Integer, Nodes, Boolean]);
    assert_eq!(outline.unnamed.len(), 1);
    assert!(
        outline.unnamed[0].starts_with("leader = Nil /\\ (leader' = CHOOSE"),
        "{:?}",
        outline.unnamed
    );
}

/// Returns the text of the mapping module for a spec with this next-state relation. `edit` changes the text first.
fn mapping_module(next: &str, edit: impl Fn(String) -> String) -> String {
    let spec = format!(
        r"---- MODULE Net ----
EXTENDS Naturals
CONSTANTS Node
VARIABLES msgs, last, log
Init == msgs = {{}} /\ last = 0 /\ log = 0
Inbox(i) == {{m \in msgs : m.to = i}}
Receive(m) == last' = m /\ UNCHANGED <<msgs, log>>
Handle(i, m) == last' = <<i, m>> /\ UNCHANGED <<msgs, log>>
Take(m) == m \in msgs /\ last' = m /\ UNCHANGED <<msgs, log>>
DropMessage(m) == msgs' = msgs \ {{m}} /\ UNCHANGED <<last, log>>
ReceiveEvent == TRUE
Step(m) == last' = m /\ UNCHANGED msgs
Next == {next}
===="
    );
    let loader = Memory::new(vec![("Net.tla".to_owned(), spec)]);
    let outline = Outline::read(&loader, "Net.tla", None).unwrap();
    // The mapping module must be valid.
    let mapping = (
        format!("{}.tla", mapping::module_name(&outline)),
        edit(mapping::module(&outline)),
    );
    let mut files: Vec<(String, String)> = outline
        .files
        .iter()
        .map(|one| (one.name.clone(), one.text.clone()))
        .collect();
    files.extend([
        mapping.clone(),
        ("Net.cfg".to_owned(), outline.config.clone()),
    ]);
    let loaded = modelfuzz_tla::Spec::load(&Memory::new(files), &mapping.0, "Net.cfg");
    loaded.unwrap_or_else(|error| panic!("{}\n{}", error.render(), mapping.1));
    mapping.1
}

/// Returns the definition of each action that the mapping module must define.
fn definitions(next: &str) -> Vec<String> {
    let mapping = mapping_module(next, |text| text);
    let operators = mapping
        .lines()
        .filter(|line| line.contains(" == ") && !line.starts_with(['\\', 'V']));
    operators.map(str::to_owned).collect()
}

#[test]
fn the_mapping_module_repeats_conditions_outside_of_actions() {
    assert_eq!(
        definitions(r"\E m \in msgs : Receive(m)"),
        [r"ReceiveEvent_(m) == m \in msgs /\ Receive(m)"]
    );
    assert_eq!(
        definitions(r"\E i \in Node : \E m \in Inbox(i) : Handle(m.to, m)"),
        [r"HandleEvent(i, m) == m \in Inbox(i) /\ Handle(m.to, m)"]
    );
    assert_eq!(
        definitions(r"\E i \in Node, m \in Node : last = 0 /\ Handle(i, m)"),
        [r"HandleEvent(i, m) == last = 0 /\ Handle(i, m)"]
    );
    assert_eq!(
        definitions(r"\E <<i, m>> \in msgs : Handle(i, m)"),
        [r"HandleEvent(i, m) == <<i, m>> \in msgs /\ Handle(i, m)"]
    );
    assert_eq!(
        definitions(r"(\E m \in Node : Step(m)) /\ log' = log"),
        [r"StepEvent(m) == Step(m) /\ log' = log"]
    );
}

/// For parameters that the code may not know, a comment proposes another operator.
#[test]
fn proposed_operators_are_valid() {
    for (next, operator) in [
        (
            r"\E m \in [to: Node] : Handle(m.to, m)",
            r"HandleEvent == \E m \in [to: Node] : Handle(m.to, m)",
        ),
        (
            r"\E x \in [to: Node] : Handle(x.to, x)",
            r"HandleEvent == \E m \in [to: Node] : Handle(m.to, m)",
        ),
        (
            r"\E x \in [to: Node] : Step(x.to)",
            r"StepEvent == \E m \in {x.to : x \in [to: Node]} : Step(m)",
        ),
        (
            r"\E i \in Node : Handle(i, 0)",
            r"HandleEvent(i) == Handle(i, 0)",
        ),
    ] {
        let mapping = mapping_module(next, |text| {
            text.replace(&format!("\\* {operator}"), operator)
        });
        assert!(mapping.lines().any(|line| line == operator), "{mapping}");
    }
}

#[test]
fn actions_without_such_conditions_match_events_directly() {
    for next in [
        r"\E m \in Node : Receive(m)",
        r"\E i \in Node : \E m \in Node \ {i} : i # m /\ Handle(i, m)",
        r"\E m \in msgs : Take(m) \/ DropMessage(m)",
        r"(\E m \in msgs : Receive(m)) \/ (\E m \in Node : Receive(m))",
        r"(\A m \in msgs : m # last) /\ \E m \in Node : Receive(m)",
    ] {
        assert_eq!(definitions(next), [] as [&str; 0], "{next}");
    }
}

#[test]
fn nodes_may_be_numbers() {
    let spec = r"---- MODULE Ring ----
EXTENDS Naturals
CONSTANTS N, Value
VARIABLES leader
Node == 1..N
Init == leader = 0
Elect(i) == leader' = i
Next == \E i \in Node : Elect(i)
====";
    let loader = Memory::new(vec![("Ring.tla".to_owned(), spec.to_owned())]);
    let config = "CONSTANTS N = 4 Value = {a, b} INIT Init NEXT Next";
    let outline = Outline::read(&loader, "Ring.tla", Some(("Ring.cfg", config))).unwrap();
    assert_eq!(
        (outline.nodes.as_deref(), outline.node_count),
        (Some("Node"), 4)
    );
    assert_eq!(outline.actions[0].parameters[0].domain, Domain::Node);
    assert!(
        outline.config.contains("  N = 4\n  Value = {a, b}\n"),
        "{}",
        outline.config
    );
    assert!(mapping::module(&outline).contains("\nn1 == 1\nn2 == 2\nn3 == 3\nn4 == 4\n"));
}

#[test]
fn constants_without_a_configuration_are_guessed() {
    let outline = outline(None);
    assert_eq!(
        (outline.nodes.as_deref(), outline.node_count),
        (Some("Server"), 3)
    );
    assert_eq!(outline.guessed, ["Max", "Value", "Nil"]);
    let expected = "\\* The configuration for 3 nodes.\nCONSTANTS\n  Server = {n1, n2, n3}\n  \
                    Max = 3  \\* TODO: check this value\n  Value = {1, 2, 3}  \\* TODO: check this value\n  \
                    Nil = Nil  \\* TODO: check this value\nINIT Init\nNEXT Next\nVIEW View\n";
    assert_eq!(outline.config, expected);
}

#[test]
fn a_configuration_for_tlc_is_converted() {
    let config = "SPECIFICATION Spec CONSTANTS Server = {s1, s2} Max = 2 Value = {a} Nil = Nil CHECK_DEADLOCK FALSE VIEW vars";
    let outline = outline(Some(config));
    assert_eq!(shown(&outline).len(), 3);
    let expected = "\\* The configuration for 3 nodes.\nCONSTANTS\n  Server = {n1, n2, n3}\n  Max = 2\n  Value = {a}\n  Nil = Nil\nSPECIFICATION Spec\nVIEW vars\n";
    assert_eq!(outline.config, expected);
}

#[test]
fn substitutions_of_the_configuration_apply() {
    let extended = VOTES.replace("Spec ==", "Fewer == Steps\nSpec ==");
    let loader = Memory::new(vec![("Votes.tla".to_owned(), extended)]);
    let config =
        "INIT Init NEXT Next CONSTANTS Server = {s} Max = 2 Value = {a} Nil = Nil Next <- Fewer";
    let outline = Outline::read(&loader, "Votes.tla", Some(("Votes.cfg", config))).unwrap();
    assert_eq!(shown(&outline), ["Timeout(i)", "Receive(m)"]);
}

#[test]
fn errors_in_a_spec_are_reported() {
    let read = |text: &str| {
        let loader = Memory::new(vec![("A.tla".to_owned(), text.to_owned())]);
        Outline::read(&loader, "A.tla", None).unwrap_err()
    };
    let none = read("---- MODULE A ----\nVARIABLE x\n====");
    assert!(
        none.starts_with("A.tla: the module defines neither `Init` and `Next` nor `Spec`\nhelp: "),
        "{none}"
    );
    assert!(read("---- MODULE A ----\nInit == y\nNext == Init\n====").contains("A.tla:2"));
}

fn place() -> Place {
    Place {
        spec: vec![None],
        source: Source::Version("0.1".to_owned()),
    }
}

#[test]
fn comments_name_the_value_of_a_determined_parameter() {
    let spec = "---- MODULE Clock ----\nEXTENDS Naturals\nCONSTANT Node\nVARIABLE last\nInit == last = 0\n\
                Set(i, n) == last' = n\nNext == \\E i \\in Node : Set(i, last + 1)\n====";
    let loader = Memory::new(vec![("Clock.tla".to_owned(), spec.to_owned())]);
    let outline = Outline::read(&loader, "Clock.tla", None).unwrap();
    for (system, path) in [
        (System::Rust, "src/events.rs"),
        (System::C, "clock.c"),
        (System::Go, "go/report.go"),
    ] {
        let files = crate_files(&outline, "clock", system, &place());
        let (_, text) = files.iter().find(|(name, _)| name == path).unwrap();
        assert!(text.contains("n = last + 1"), "{text}");
    }
}

#[test]
fn a_crate_has_code_for_each_action() {
    let place = place();
    let files = |system| crate_files(&outline(None), "votes", system, &place);
    let text = |system, path: &str| {
        let files: Vec<(String, String)> = files(system);
        let names: Vec<String> = files.iter().map(|(name, _)| name.clone()).collect();
        let found = files
            .into_iter()
            .find(|(name, _)| name == path)
            .map(|(_, text)| text);
        found.ok_or(names).unwrap()
    };
    let events = text(System::Rust, "src/events.rs");
    assert!(
        events
            .contains("pub fn timeout(i: NodeId) -> Event {\n    Event::new(\"Timeout\").with(\"i\", Value::Node(i))"),
        "{events}"
    );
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
    for system in [System::Rust, System::C, System::Go] {
        // The build script of Go contains a template for `go list`.
        assert!(
            files(system)
                .iter()
                .all(|(path, text)| path == "build.rs" || !text.contains("{{"))
        );
    }
}

#[test]
fn a_spec_without_crashes_gives_a_note() {
    let outline = outline(None);
    let note = mapping::crash_note(&outline).unwrap();
    assert!(
        note.starts_with("the spec has no action `Crash`, so nodes never crash\n"),
        "{note}"
    );
    let readme = |outline: &Outline| {
        let place = place();
        let files = crate_files(outline, "votes", System::Rust, &place);
        files
            .into_iter()
            .find(|(name, _)| name == "README.md")
            .unwrap()
            .1
    };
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
fn the_build_script_of_go_names_the_files_of_other_modules() {
    if Command::new("go").arg("version").output().is_err() {
        return modelfuzz_testkit::skip_optional("Go is not installed");
    }
    let root = std::env::temp_dir().join(format!("modelfuzz-new-modules-{}", std::process::id()));
    let write = |path: &str, text: &str| {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    };
    let files = crate_files(&outline(None), "votes", System::Go, &place());
    write(
        "build.rs",
        &files.iter().find(|(path, _)| path == "build.rs").unwrap().1,
    );
    write(
        "go/go.mod",
        "module votes\n\ngo 1.25\n\nrequire a.b/server v0.0.0\n\nreplace a.b/server => ../server\n",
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
            .current_dir(&root)
            .env("OUT_DIR", &root)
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
    let file = fs::canonicalize(&root).unwrap().join("server/log/log.go");
    assert!(
        found
            .lines()
            .any(|line| line == format!("cargo:rerun-if-changed={}", file.display())),
        "{found}"
    );
    fs::remove_dir_all(root).unwrap();
}

/// A target with any name must compile, so its type must not have the name of a type that the files import.
#[test]
fn the_type_of_a_target_has_its_own_name() {
    let place = place();
    for system in [System::Rust, System::C, System::Go] {
        let files = crate_files(&outline(None), "zzz", system, &place);
        let code = files
            .iter()
            .filter(|(path, _)| {
                ["src/lib.rs", "tests/random_schedules.rs"].contains(&path.as_str())
            })
            .map(|(_, text)| text.as_str());
        let code: String = code
            .flat_map(str::lines)
            .filter(|line| !line.trim().starts_with("//"))
            .collect();
        // Names in strings and at the end of paths are no conflicts.
        let code = code
            .split('"')
            .step_by(2)
            .collect::<String>()
            .replace("::", "::_");
        let words = code.split(|c: char| !(c.is_alphanumeric() || c == '_'));
        for word in words.filter(|word| {
            word.starts_with(|c: char| c.is_ascii_uppercase()) && !word.starts_with("Zzz")
        }) {
            assert_ne!(names::type_name(&names::snake(word)), word);
        }
    }
}
