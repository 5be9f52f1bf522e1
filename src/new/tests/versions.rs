//! Tests that the cargo-fuzz package uses the dependency versions of the project's tests, or does not
//! build. They run cargo against a registry in a directory.

use std::process::Command;

use super::{PACKAGE, Project};

const CONFIG: &str = "[source.crates-io]\nreplace-with = 'local'\n\
                      [source.local]\ndirectory = 'registry'\n";

/// Creates a project whose tests use `wire` 0.13.0, and a target for it.
fn project() -> Project {
    let manifest = format!("{PACKAGE}[dev-dependencies]\nwire = '0.13'\n");
    let project = Project::with(&[
        ("Cargo.toml", &manifest),
        ("src/lib.rs", ""),
        (".cargo/config.toml", CONFIG),
    ]);

    publish(&project, "modelfuzz", "0.1.0");
    publish(&project, "wire", "0.13.0");
    publish(&project, "below", "1.0.0");
    write_package(&project, "fork", "wire", "0.13.0");
    cargo(&project, "generate-lockfile").unwrap();

    project.run("lock").unwrap();
    project.write("tests/lock/main.rs", "fn main() {}");
    project
}

fn publish(project: &Project, name: &str, version: &str) {
    write_package(
        project,
        &format!("registry/{name}-{version}"),
        name,
        version,
    );
}

fn write_package(project: &Project, directory: &str, name: &str, version: &str) {
    let rest = match name {
        "modelfuzz" => "[features]\nlibfuzzer = []",
        "wire" => "[dependencies]\nbelow = '1'",
        _ => "",
    };
    let manifest = format!("[package]\nname = '{name}'\nversion = '{version}'\n{rest}");

    for (file, text) in [
        ("Cargo.toml", manifest.as_str()),
        ("src/lib.rs", ""),
        (".cargo-checksum.json", r#"{"files":{}}"#),
    ] {
        project.write(&format!("{directory}/{file}"), text);
    }
}

/// Runs cargo, and returns its standard output or its errors.
fn cargo(project: &Project, line: &str) -> Result<String, String> {
    let output = Command::new("cargo")
        .args(line.split(' '))
        .current_dir(project.path(""))
        .env("CARGO_HOME", project.path("home"))
        .env("CARGO_TARGET_DIR", project.path("target"))
        .output()
        .unwrap();

    if output.status.success() {
        Ok(String::from_utf8(output.stdout).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

fn edit(project: &Project, path: &str, old: &str, new: &str) {
    project.write(path, &project.read(path).replace(old, new));
}

const BUILD: &str = "check --manifest-path fuzz/Cargo.toml";
const TREE: &str = "tree --manifest-path fuzz/Cargo.toml";

/// Checks that the fuzz package names a difference, and that `new` removes it.
#[track_caller]
fn assert_stops_until_updated(project: &Project, tested: &str, fuzzed: &str) {
    let errors = cargo(project, BUILD).unwrap_err();
    let difference = format!("the tests use {tested}, but the fuzzer would use {fuzzed}\n");
    assert!(errors.contains(&difference), "{errors}");

    project.run("lock").unwrap();
    cargo(project, BUILD).unwrap();
    assert!(cargo(project, TREE).unwrap().contains(tested));
}

#[test]
fn every_change_of_a_version_stops_the_fuzzer_until_new_has_run() {
    let project = project();
    cargo(&project, BUILD).unwrap();

    publish(&project, "below", "1.0.1");
    cargo(&project, "update below").unwrap();
    assert_stops_until_updated(&project, "below v1.0.1", "below v1.0.0");

    let unpatched = project.read("Cargo.toml");
    let patched = format!("{unpatched}\n[patch.crates-io]\nwire = {{ path = 'fork' }}\n");
    let fork = format!("wire v0.13.0 ({})", project.path("fork").display());
    project.write("Cargo.toml", &patched);
    assert_stops_until_updated(&project, &fork, "wire v0.13.0");

    project.write("Cargo.toml", &unpatched);
    assert_stops_until_updated(&project, "wire v0.13.0", &fork);

    publish(&project, "wire", "0.13.1");
    cargo(&project, "update wire").unwrap();
    assert_stops_until_updated(&project, "wire v0.13.1", "wire v0.13.0");

    publish(&project, "wire", "0.14.0");
    edit(&project, "Cargo.toml", "'0.13'", "'0.14'");
    assert_stops_until_updated(&project, "wire v0.14.0", "wire v0.13.1");
}

#[test]
fn packages_that_only_the_fuzzer_uses_keep_their_versions() {
    let project = project();
    edit(
        &project,
        "fuzz/Cargo.toml",
        "[dependencies]\n",
        "[dependencies]\nother = '1'\n",
    );
    publish(&project, "other", "1.0.0");
    cargo(&project, TREE).unwrap();

    publish(&project, "other", "1.0.1");
    publish(&project, "wire", "0.13.1");
    cargo(&project, "update wire").unwrap();
    project.run("lock").unwrap();

    let tree = cargo(&project, TREE).unwrap();
    assert!(
        tree.contains("wire v0.13.1") && tree.contains("other v1.0.0"),
        "{tree}"
    );
}

#[test]
fn a_build_script_of_the_user_stays_and_gets_a_warning() {
    for (script, has_warning) in [(None, false), (Some("fn main() {}"), true)] {
        let project = Project::with(&[("Cargo.toml", PACKAGE)]);
        if let Some(script) = script {
            project.write("fuzz/build.rs", script);
        }

        let output = project.run("lock").unwrap();
        assert_eq!(output.contains("has its own build script"), has_warning);
        assert!(script.is_none_or(|script| project.read("fuzz/build.rs") == script));
    }
}
