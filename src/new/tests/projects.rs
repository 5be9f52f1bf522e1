//! Tests of the changes to the user's project.

use std::fs;

use toml_edit::DocumentMut;

use super::{LOCK, PACKAGE, Project};
use crate::project::read_packages;

/// Returns the package names in a manifest's workspace. Cargo fails if the workspace is
/// inconsistent.
fn members(project: &Project, manifest: &str) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for package in read_packages(&project.path(manifest)).unwrap() {
        names.push(package["name"].as_str().unwrap().to_owned());
    }
    names.sort();
    names
}

#[test]
fn an_empty_directory_becomes_a_project_without_absolute_paths() {
    let project = Project::with(&[("Lock.tla", LOCK)]);
    let output = project.new_in("", "first --modelfuzz=archive").unwrap();
    assert!(output.contains("wrote tests/first/main.rs\n"), "{output}");
    project.new_in("tests", "b --spec=@/Lock.tla").unwrap();
    project
        .new_in("fuzz", "c --spec=@/Lock.tla --system=c")
        .unwrap();
    project
        .new_in("fuzz/c", "d --spec=@/Lock.tla --system=go")
        .unwrap();

    assert_eq!(members(&project, "Cargo.toml").len(), 1);
    assert_eq!(members(&project, "fuzz/Cargo.toml").len(), 3);
    for layer in fs::read_dir(project.path("third_party/modelfuzz/crates")).unwrap() {
        for entry in fs::read_dir(layer.unwrap().path()).unwrap() {
            let manifest = entry.unwrap().path().join("Cargo.toml");
            assert_eq!(members(&project, manifest.to_str().unwrap()).len(), 1);
        }
    }

    let root = project.path("");
    for (path, text) in project.files() {
        for absolute in [root.to_str().unwrap(), env!("CARGO_MANIFEST_DIR")] {
            assert!(!text.contains(absolute), "{}", path.display());
        }
    }
}

#[test]
fn tests_run_an_optimised_library_but_the_project_stays_unoptimised() {
    for (system, path) in [("rust", "Cargo.toml"), ("c", "fuzz/Cargo.toml")] {
        let project = Project::with(&[("Lock.tla", LOCK)]);
        let line = format!("lock --spec=@/Lock.tla --system={system} --modelfuzz=archive");
        let output = project.new_in("", &line).unwrap();
        assert!(output.contains("optimises modelfuzz"), "{output}");

        let text = fs::read_to_string(project.path(path)).unwrap();
        let profile = &text.parse::<DocumentMut>().unwrap()["profile"]["dev"];
        let level = &profile["package"]["modelfuzz-tla"]["opt-level"];
        assert_eq!(level.as_integer(), Some(2));
        assert!(profile.get("opt-level").is_none());
    }
}

#[test]
fn a_new_project_has_at_most_41_files() {
    for system in ["rust", "c"] {
        let project = Project::with(&[("Lock.tla", LOCK)]);
        let line = format!("lock --spec=@/Lock.tla --system={system} --modelfuzz=archive");
        project.new_in("", &line).unwrap();
        fs::remove_file(project.path("Lock.tla")).unwrap();

        let paths: Vec<_> = project.files().into_iter().map(|(path, _)| path).collect();
        assert!(paths.len() <= 41, "{paths:?}");
    }
}

#[test]
fn the_archive_of_the_library_stays_out_of_the_workspace() {
    for (members_line, directory) in [
        ("members = ['crates/shop']", "crates/shop"),
        ("members = ['crates/*']", "crates/shop"),
        ("members = ['*']", "shop"),
    ] {
        let project = Project::with(&[
            (
                "Cargo.toml",
                &format!("[workspace]\n{members_line}\npackage.edition = '2018'\n"),
            ),
            (
                &format!("{directory}/Cargo.toml"),
                "[package]\nname = 'shop'\nedition.workspace = true\n",
            ),
            (&format!("{directory}/src/lib.rs"), ""),
        ]);
        project
            .new_in(directory, "lock --modelfuzz=archive")
            .unwrap();

        assert!(project.path("third_party/modelfuzz").is_dir());
        assert_eq!(members(&project, "Cargo.toml"), ["shop"]);

        // Cargo ignores profiles in workspace members.
        assert!(
            project
                .read("Cargo.toml")
                .contains("[profile.dev.package]\nmodelfuzz = ")
        );
        assert!(
            !project
                .read(&format!("{directory}/Cargo.toml"))
                .contains("profile")
        );

        let fuzz = format!("{directory}/fuzz/Cargo.toml");
        assert_eq!(members(&project, &fuzz), ["shop-fuzz"]);
        assert!(project.read(&fuzz).contains("edition = \"2018\""));

        let error = project.new_in("", "other").unwrap_err();
        assert!(error.contains("has no [package]\nhelp: run "), "{error}");
    }
}

#[test]
fn a_deleted_archive_of_the_library_is_written_again() {
    let project = Project::with(&[]);
    project.new_in("", "lock --modelfuzz=archive").unwrap();
    let before = project.files();

    fs::remove_dir_all(project.path("third_party")).unwrap();
    project.new_in("", "lock").unwrap();
    assert!(project.files() == before);

    // Another version may have kept the library elsewhere.
    fs::remove_dir_all(project.path("third_party")).unwrap();
    for manifest in ["Cargo.toml", "fuzz/Cargo.toml"] {
        project.write(
            manifest,
            &project.read(manifest).replace("crates/fuzzer/", "crates/"),
        );
    }
    project.new_in("", "lock").unwrap();
    assert!(project.files() == before);
}

#[test]
fn the_library_can_come_from_git_a_version_or_a_directory() {
    for (option, in_package, in_fuzz) in [
        (
            "--modelfuzz=file:///m#v1",
            r#"{ git = "file:///m", rev = "v1" }"#,
            r#"{ git = "file:///m", rev = "v1", features = ["libfuzzer"] }"#,
        ),
        (
            "--modelfuzz=0.3",
            r#"{ version = "0.3" }"#,
            r#"{ version = "0.3", features"#,
        ),
        (
            "--modelfuzz=@/sources",
            r#"{ path = "sources/crates/fuzzer/modelfuzz" }"#,
            r#"{ path = "../sources/crates/fuzzer/modelfuzz", features"#,
        ),
    ] {
        let project = Project::with(&[("sources/crates/fuzzer/modelfuzz/README.md", "")]);
        project.new_in("", &format!("a {option}")).unwrap();
        assert!(project.read("Cargo.toml").contains(in_package), "{option}");

        // Later targets use the same library.
        fs::remove_dir_all(project.path("fuzz")).unwrap();
        project.new_in("", "b").unwrap();
        assert!(project.read("fuzz/Cargo.toml").contains(in_fuzz));
        assert!(!project.path("third_party").exists());

        let error = project.new_in("", "c --modelfuzz=9").unwrap_err();
        assert!(error.starts_with("the project already depends"), "{error}");
    }
}

#[test]
fn a_spec_can_be_added_and_changed_later() {
    let project = Project::with(&[("Lock.tla", LOCK)]);
    project.run("lock").unwrap();
    let own_files =
        || ["Cargo.toml", "fuzz/Cargo.toml", "tests/lock/main.rs"].map(|f| project.read(f));
    let before = own_files();

    let output = project.run("lock --spec=@/Lock.tla --events").unwrap();
    assert!(
        output.contains("any node crash is reported as a failure"),
        "{output}"
    );
    let module = project.read("tests/lock/spec/mod.rs");
    assert!(module.contains("\"../../../Lock.tla\""), "{module}");
    assert!(!project.path("tests/lock/spec/Lock.tla").exists());

    let config = project.read("tests/lock/spec/Fuzz.cfg") + "INVARIANT Mine\n";
    project.write("tests/lock/spec/Fuzz.cfg", &config);
    let output = project.run("lock --spec=@/Lock.tla").unwrap();
    assert!(output.starts_with("all generated files are up to date\n"));

    let changed = LOCK.replace("Free", "Release").replace("Nil", "Nobody");
    project.write("Lock.tla", &changed);
    let error = project.run("lock --spec=@/Lock.tla").unwrap_err();
    assert!(error.contains("warning: tests/lock/spec/Fuzz.cfg is outdated"));
    assert!(
        project
            .read("tests/lock/spec/events.rs")
            .contains("fn release()")
    );
    assert!(
        project
            .read("tests/lock/spec/Fuzz.cfg.new")
            .contains("Nobody")
    );
    assert_eq!(project.read("tests/lock/spec/Fuzz.cfg"), config);
    assert_eq!(own_files(), before);
}

#[test]
fn edits_to_the_state_survive_regeneration() {
    let project = Project::with(&[("Lock.tla", LOCK)]);
    project.run("lock --spec=@/Lock.tla").unwrap();
    assert!(!project.path("tests/lock/spec/events.rs").exists());

    let path = "tests/lock/spec/state.rs";
    let edited = project.read(path).replace("<NodeId>", "<Mine>");
    assert!(edited.contains("Mine"), "{edited}");
    project.write(path, &edited);

    project.write("Lock.tla", &LOCK.replace("Free", "Release"));
    let output = project.run("lock --spec=@/Lock.tla").unwrap();
    assert!(output.starts_with("all generated files are up to date"));

    project.write("Lock.tla", &LOCK.replace("holder", "owner"));
    project.run("lock --spec=@/Lock.tla").unwrap_err();
    assert!(project.read(&format!("{path}.new")).contains("pub owner"));
    assert_eq!(project.read(path), edited);
}

#[test]
fn modules_can_come_from_several_libraries() {
    let top = "---- MODULE Top ----\nEXTENDS A, B\nVARIABLE x\nInit == x = Zero\n\
               Step == x' = One\nNext == Step\n====";

    for config in ["Top.cfg", "Unused.cfg"] {
        let project = Project::with(&[
            ("Top.tla", top),
            (config, "INIT Init NEXT Next"),
            ("a/A.tla", "---- MODULE A ----\nZero == 0\n===="),
            ("b/B.tla", "---- MODULE B ----\nOne == 1\n===="),
        ]);
        let line = "top --spec=@/Top.tla --module-path=@/a";
        assert!(project.run(line).unwrap_err().contains("B.tla"));

        project.run(&format!("{line} --module-path=@/b")).unwrap();
        let module = project.read("tests/top/spec/mod.rs");
        for path in ["\"../../../a/A.tla\"", "\"../../../b/B.tla\""] {
            assert!(module.contains(path), "{module}");
        }
    }
}

#[test]
fn a_changed_spec_updates_the_events_of_c_and_go() {
    for (system, events) in [("c", "events.h"), ("go", "go/report.go")] {
        let project = Project::with(&[("Lock.tla", LOCK)]);
        let line = format!("lock --spec=@/Lock.tla --system={system}");
        project.run(&line).unwrap();

        project.write("Lock.tla", &LOCK.replace("Free", "Release"));
        project.run("lock --spec=@/Lock.tla").unwrap();
        assert!(
            project
                .read(&format!("fuzz/lock/{events}"))
                .contains("Release")
        );
        assert!(!project.path("tests").exists());
    }
}

#[test]
fn an_error_changes_no_file() {
    let binary = "[package]\nname = 'x'\n[[bin]]\nname = 'lock'\n";
    for (path, text, expected) in [
        ("Cargo.toml", "[package]\nname = 'x'", "the 2015 edition"),
        ("tests/lock.rs", "", "tests/lock.rs already exists"),
        ("tests/lock/notes", "", "tests/lock already exists"),
        ("fuzz/Cargo.toml", binary, "already has a `lock` target"),
        ("fuzz/Cargo.toml", "[package", "invalid TOML: "),
        ("fuzz/Cargo.toml", "[workspace]", "has no [package]"),
        (
            "Cargo.toml",
            "dev-dependencies = 3\n[package]\nname = 'x'\nedition = '2024'",
            "expected `dev-dependencies` to be a table",
        ),
    ] {
        let project = Project::with(&[("Lock.tla", LOCK), (path, text)]);
        let before = project.files();

        let error = project.new_in("", "lock --spec=@/Lock.tla").unwrap_err();
        assert!(error.contains(expected), "{error}");
        assert_eq!(project.files(), before);
    }
}

#[test]
fn invalid_arguments_are_errors() {
    let project = Project::with(&[("Lock.tla", LOCK)]);
    project.run("old").unwrap();

    for (line, expected) in [
        (
            "old",
            "the `old` target already exists\nhelp: add or update",
        ),
        (
            "old --spec=@/Lock.tla --system=c",
            "tests/old already exists",
        ),
        ("Lock", "invalid value 'Lock' for '<NAME>': expected lower"),
        ("lock --system=java", "[possible values: rust, c, go]"),
        ("lock --system=c", "a C or Go target needs a spec"),
        ("lock --spec=nowhere.tla", "could not read nowhere.tla: "),
        (
            "lock --spec=@/Lock.tla --config=no.cfg",
            "could not read no.cfg",
        ),
        ("lock --modelfuzz=file:///m", "expected URL#REVISION"),
        (
            "lock --spec=@/Lock.tla --module-path=no",
            "no such directory: no",
        ),
        (
            "lock --modelfuzz=no",
            "invalid value 'no' for '--modelfuzz'",
        ),
    ] {
        let error = project.new_in("", line).unwrap_err();
        assert!(error.contains(expected), "{line}: {error}");
    }
}

#[test]
fn the_rest_of_each_manifest_does_not_change() {
    let fuzz = "# mine\r\n[package]\r\nname = 'x' # so\r\n[features]\r\ndefault = [\"mine\"]\r\n\
                [dependencies]\r\na = '1'\r\n[[bin]]\r\nname = 'b'\r\n[workspace]\r\n";
    let package = format!("{PACKAGE}autotests = false # why\n");
    let project = Project::with(&[
        ("Lock.tla", LOCK),
        ("Cargo.toml", &package),
        ("fuzz/Cargo.toml", fuzz),
    ]);
    project.run("lock").unwrap();
    project.run("other --spec=@/Lock.tla --system=c").unwrap();

    let after = project.read("fuzz/Cargo.toml");
    for line in fuzz.replace("\"mine\"", "\"mine\", \"other\"").lines() {
        assert!(after.contains(line), "{line}: {after}");
    }
    assert_eq!(after.matches('\n').count(), after.matches("\r\n").count());
    assert!(
        after.contains("[profile.release]\r\ndebug-assertions = true\r\noverflow-checks = true")
    );

    let after = project.read("Cargo.toml");
    assert!(after.starts_with(&package), "{after}");
    assert!(after.contains("[[test]]\nname = \"lock\"\n"), "{after}");
}

#[test]
fn the_fuzz_package_builds_the_same_code_as_the_project() {
    let source =
        "[patch.crates-io]\na = { path = 'forks/a' }\n[patch.crates-io.b]\ngit = 'file:///b'";
    let project = Project::with(&[("Cargo.toml", &format!("{PACKAGE}{source}"))]);
    project.run("lock").unwrap();

    let fuzz: DocumentMut = project.read("fuzz/Cargo.toml").parse().unwrap();
    let patches = &fuzz["patch"]["crates-io"];
    assert_eq!(patches["a"]["path"].as_str(), Some("../forks/a"));
    assert_eq!(patches["b"]["git"].as_str(), Some("file:///b"));

    fs::write(
        project.path("Cargo.toml"),
        project.read("Cargo.toml").replace(source, ""),
    )
    .unwrap();
    project.run("lock").unwrap();
    assert!(!project.read("fuzz/Cargo.toml").contains("[patch"));
}

#[test]
#[cfg(unix)]
fn a_manifest_keeps_its_permissions_and_links() {
    use std::os::unix::fs::{PermissionsExt, symlink};

    let project = Project::with(&[]);
    let (link, real) = (project.path("Cargo.toml"), project.path("real.toml"));
    symlink("real.toml", &link).unwrap();
    let broken = project.run("lock").unwrap_err();
    assert!(broken.starts_with("could not read "), "{broken}");

    project.write("real.toml", PACKAGE);
    fs::set_permissions(&real, fs::Permissions::from_mode(0o440)).unwrap();
    let error = project.run("lock").unwrap_err();
    assert!(error.ends_with("the file is read-only"), "{error}");
    assert!(!project.path("tests").exists());

    fs::set_permissions(&real, fs::Permissions::from_mode(0o640)).unwrap();
    project.run("lock").unwrap();
    assert!(link.is_symlink() && project.read("real.toml").contains("modelfuzz"));
    let mode = fs::metadata(&real).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o640);
}

#[test]
fn targets_can_be_created_at_the_same_time() {
    let project = Project::with(&[("Cargo.toml", PACKAGE)]);
    std::thread::scope(|scope| {
        for name in ["a", "b", "c", "d", "e", "f"] {
            scope.spawn(|| project.run(name).unwrap());
        }
    });

    let manifest = project.read("fuzz/Cargo.toml");
    assert_eq!(manifest.matches("[[bin]]").count(), 6, "{manifest}");
}

#[test]
fn a_spec_without_state_for_each_node_gets_advice_that_works() {
    let spec = r"---- MODULE Ring ----
VARIABLE load
Init == load = <<0, 0>>
Next == \E i \in DOMAIN load : load' = [load EXCEPT ![i] = 1]
====";
    let project = Project::with(&[("Cargo.toml", PACKAGE), ("Ring.tla", spec)]);
    let output = project.run("ring --spec=@/Ring.tla").unwrap();
    for part in [
        "warning: modelfuzz found no state for each node",
        "delete tests/ring",
        "`--node-set=SET`",
    ] {
        assert!(output.contains(part), "{output}");
    }

    fs::remove_dir_all(project.path("tests/ring")).unwrap();
    let output = project
        .run("ring --spec=@/Ring.tla --node-set={1,2}")
        .unwrap();
    assert!(!output.contains("found no state"), "{output}");
    assert!(
        project
            .read("tests/ring/spec/state.rs")
            .contains("pub load: u64,")
    );

    let output = project.run("ring --spec=@/Ring.tla").unwrap();
    assert!(
        output.contains("all generated files are up to date"),
        "{output}"
    );
}
