//! Tests of the code that `modelfuzz new` generates from a spec.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::Project;
use crate::new::outline::tests::VOTES;

/// The file with the events for each language.
const EVENTS: [(&str, &str); 3] = [
    ("rust --events", "tests/votes/spec/events.rs"),
    ("c", "fuzz/votes/events.h"),
    ("go", "fuzz/votes/go/report.go"),
];

/// Creates a target from a spec outside the project, and also returns the output.
fn create(spec: &str, name: &str, system: &str) -> (Project, String) {
    let module = spec.split_whitespace().nth(2).unwrap();
    let file = format!("{module}.tla");
    let elsewhere = Project::with(&[(&file, spec)]);

    let project = Project::with(&[]);
    let path = elsewhere.path(&file);
    let line = format!("{name} --system={system} --spec={}", path.display());
    let output = project.run(&line).unwrap();
    (project, output)
}

/// Returns a file of the `votes` target.
fn generated(spec: &str, system: &str, path: &str) -> String {
    create(spec, "votes", system).0.read(path)
}

#[test]
fn generated_rust_code_has_the_default_format() {
    if Command::new("rustfmt").arg("--version").output().is_err() {
        return modelfuzz_testkit::skip_optional("rustfmt is not installed");
    }

    let mut long = VOTES.replace("Votes", "VotesOfManyServers");
    for action in ["Timeout", "Receive", "Send"] {
        long = long.replace(action, &format!("{action}AfterTheElectionOfANewLeader"));
    }

    let without_spec = Project::with(&[]);
    without_spec.run("a").unwrap();
    let mut projects = vec![without_spec];
    for (name, spec) in [("a", VOTES), ("votes_of_many_servers", &long)] {
        for system in ["rust", "rust --events", "c", "go"] {
            projects.push(create(spec, name, system).0);
        }
    }

    let files = projects.iter().flat_map(Project::files);
    let paths = files.map(|(path, _)| path);
    let output = Command::new("rustfmt")
        .args(["--check", "--edition=2024"])
        .args(paths.filter(|path| path.extension().is_some_and(|end| end == "rs")))
        .output()
        .unwrap();
    let changes = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{changes}");
}

#[test]
fn generated_c_code_compiles_without_warnings() {
    if Command::new("cc").arg("--version").output().is_err() {
        return modelfuzz_testkit::skip_optional("no C compiler is installed");
    }

    let (project, _) = create(VOTES, "votes", "c");
    let output = Command::new("cc")
        .args(["-c", "-Wall", "-Wextra", "-Werror", "votes.c"])
        .current_dir(project.path("fuzz/votes"))
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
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

    for (system, path) in EVENTS {
        let text = generated(spec, system, path);
        assert!(text.contains("n = last + 1"), "{text}");
    }
}

#[test]
fn a_target_has_code_for_each_action() {
    let [rust, c, go] = EVENTS.map(|(system, path)| generated(VOTES, system, path));

    let timeout =
        "pub fn timeout(i: NodeId) -> Event {\n    Event::new(\"Timeout\").with(\"i\", i)";
    assert!(rust.contains(timeout), "{rust}");

    for part in [
        "void report_timeout(mf_system *s, uint8_t node, uint8_t i_) {",
        "\"event SendEvent i v n all yes\\n\"",
        "/* TODO: report Send(i, v, n, all, yes), where ",
    ] {
        assert!(c.contains(part), "{c}");
    }

    let timeout =
        "func reportTimeout(i modelfuzz.ID) {\n\tmodelfuzz.Event(\"Timeout\", \"i\", i)\n}";
    assert!(go.contains(timeout), "{go}");
}

#[test]
fn a_spec_outside_of_the_project_is_copied() {
    let (project, _) = create(VOTES, "votes", "rust");
    assert!(
        project
            .read("tests/votes/spec/Votes.tla")
            .starts_with(VOTES)
    );
    assert!(
        project
            .read("tests/votes/spec/mod.rs")
            .contains(" \"Votes.tla\",\n")
    );

    let mapping = project.read("tests/votes/spec/VotesFuzz.tla");
    assert!(mapping.contains("EXTENDS Votes\n"), "{mapping}");
}

#[test]
fn a_bound_for_tlc_gets_a_note() {
    let note = "are outside these bounds: v \\in Value, n \\in 1..3, Max = 3\n";
    assert!(create(VOTES, "votes", "rust").1.contains(note));

    let unbounded = VOTES.replace("1..3", "Nat").replace("in Value", "in Nat");
    assert!(
        create(&unbounded, "votes", "rust")
            .1
            .contains("outside these bounds: Max = 3\n")
    );
}

#[test]
fn a_spec_without_crashes_turns_crashes_off() {
    let with = |action: &str| {
        let definition = format!("{action}(i) == leader' = Nil /\\ UNCHANGED <<term, messages>>");
        let spec = VOTES
            .replace("Steps ==", &format!("{definition}\nSteps =="))
            .replace(": Timeout(i)", &format!(": Timeout(i) \\/ {action}(i)"));

        let (project, output) = create(&spec, "votes", "rust --events");
        let code =
            project.read("tests/votes/main.rs") + &generated(&spec, "c", "fuzz/votes/src/lib.rs");
        (code.matches("ChoiceKind::Crash").count(), output)
    };

    let (places, output) = with("ServerCrash");
    let note = "so nodes never crash, unless `ServerCrash(i)` describes a crash\n";
    assert!(places == 2 && output.contains(note), "{output}");

    let (places, output) = with("Crash");
    assert!(places == 0 && !output.contains("never crash"), "{output}");
}

/// Cargo runs the build script again if one of these files changes.
#[test]
#[ignore = "slow"]
fn the_go_build_script_watches_other_modules() {
    if Command::new("go").arg("version").output().is_err() {
        return modelfuzz_testkit::skip_optional("Go is not installed");
    }

    let project = Project::with(&[]);
    let root = &project.path("");
    project.write("build.rs", &generated(VOTES, "go", "fuzz/votes/build.rs"));
    project.write(
        "go/go.mod",
        "module votes\n\ngo 1.25\n\n\
         require a.b/server v0.0.0\n\nreplace a.b/server => ../server\n",
    );
    project.write(
        "go/main.go",
        "package main\n\nimport _ \"a.b/server/log\"\n\nfunc main() {}\n",
    );
    project.write("server/go.mod", "module a.b/server\n\ngo 1.25\n");
    project.write("server/log/log.go", "package log\n");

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

    for (system, path) in EVENTS {
        let code = generated(spec, system, path);
        let lines: Vec<&str> = code.lines().filter(|line| line.contains("evil")).collect();

        assert_eq!(lines.len(), 3, "{code}");
        for line in lines {
            let is_comment = line.starts_with("//") || line.starts_with("/*");
            assert!(is_comment && !line.contains("*/"), "{line}");
        }
    }
}
