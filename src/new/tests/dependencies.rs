//! Tests of the dependencies that the cargo-fuzz package gets from the project.

use super::{LOCK, PACKAGE, Project};

/// Returns the copied entries of a manifest, without their mark.
fn copies(manifest: &str) -> Vec<&str> {
    let lines = manifest.lines();
    let copies = lines.filter_map(|line| line.strip_suffix(" # from ../Cargo.toml"));
    copies.collect()
}

#[test]
fn the_fuzz_package_gets_each_crate_that_a_test_can_import() {
    let workspace = "[workspace]\nmembers = ['shop']\n[workspace.dependencies]\n\
                     shared = { path = 'shared', features = ['a'] }";
    let package = format!(
        r#"{PACKAGE}
        [features]
        default = ["fast", "weak?/x"]
        fast = ["dep:on"]
        [dependencies]
        both = "1"
        on = {{ version = "1", optional = true }}
        off = {{ version = "1", optional = true }}
        weak = {{ version = "1", optional = true }}
        [dev-dependencies]
        both = {{ version = "1", features = ["tests"] }}
        shared = {{ workspace = true, features = ["b"] }}
        [build-dependencies]
        cc = "1"
        [target.'cfg(unix)'.dev-dependencies.near]
        path = "near"
        "#
    );
    let project = Project::with(&[
        ("Cargo.toml", workspace),
        ("shop/Cargo.toml", &package),
        ("shop/src/lib.rs", ""),
    ]);
    project.new_in("shop", "lock --modelfuzz=0.1").unwrap();

    let fuzz = project.read("shop/fuzz/Cargo.toml");
    let expected = [
        r#"both = { version = "1", features = ["tests"] }"#,
        r#"on = { version = "1" }"#,
        r#"shared = { path = "../../shared", features = ['a', "b"] }"#,
        r#"shop = { path = ".." }"#,
        r#"near = { path = "../near" }"#,
    ];
    assert_eq!(copies(&fuzz), expected, "{fuzz}");
    assert!(fuzz.contains("cfg(unix)"), "{fuzz}");
}

#[test]
fn both_packages_can_derive_the_state() {
    for (tables, version) in [
        ("", "\"1\""),
        ("[dependencies]\nserde = '1.0.7'", "1.0.7"),
        (
            "[dependencies]\nserde = { version = '1.0.7', optional = true }",
            "1.0.7",
        ),
        ("[dev-dependencies]\n# a\nserde = '1.0.7' # b", "1.0.7"),
        ("[dev-dependencies.serde]\n# a\nversion = '1.0.7'", "1.0.7"),
    ] {
        let package = format!("{PACKAGE}{tables}\n");
        let project = Project::with(&[("Lock.tla", LOCK), ("Cargo.toml", &package)]);
        project.run("lock --spec=@/Lock.tla").unwrap();

        let serde = copies(&project.read("fuzz/Cargo.toml")).concat();
        assert!(
            serde.contains(version) && serde.contains("derive"),
            "{tables}"
        );

        let after = project.read("Cargo.toml");
        assert_eq!(after.matches('#').count(), tables.matches('#').count());
    }
}

#[test]
fn the_copies_follow_the_project_and_other_entries_stay() {
    let package = format!("{PACKAGE}[dev-dependencies]\nold = '1'\nchanged = '1'\nmine = '1'\n");
    let project = Project::with(&[
        ("Cargo.toml", &package),
        ("fuzz/Cargo.toml", "[package]\n[dependencies]\nmine = '9'\n"),
    ]);
    project.run("lock").unwrap();

    assert!(project.run("lock").is_err());

    let package = project.read("Cargo.toml").replace("old", "new");
    project.write("Cargo.toml", &package.replace("'1'", "'2'"));
    project.run("lock").unwrap();

    let fuzz = project.read("fuzz/Cargo.toml");
    let expected = [
        r#"changed = { version = "2" }"#,
        r#"new = { version = "2" }"#,
    ];
    assert_eq!(copies(&fuzz), expected);
    assert!(fuzz.contains("\nmine = '9'\n"), "{fuzz}");
    assert!(fuzz.contains(r#"features = ["libfuzzer"]"#), "{fuzz}");
}

#[test]
fn a_renamed_project_is_not_added_again() {
    let fuzz = "[package]\nname = 'x'\n[dependencies.system]\npackage = 'shop'\npath = '..'";
    let project = Project::with(&[
        ("Cargo.toml", PACKAGE),
        ("src/lib.rs", ""),
        ("fuzz/Cargo.toml", fuzz),
    ]);
    project.run("lock").unwrap();
    assert_eq!(project.read("fuzz/Cargo.toml").matches("shop").count(), 1);
}

#[test]
fn the_fuzz_package_gets_the_features_of_the_library() {
    let library = "modelfuzz = { version = '0.1', features = ['tokio'] }";
    let package = format!("{PACKAGE}[dev-dependencies]\n{library}\n");
    let project = Project::with(&[("Cargo.toml", &package)]);
    project.run("lock").unwrap();

    let fuzz = project.read("fuzz/Cargo.toml");
    assert!(fuzz.contains(r#"["libfuzzer", "tokio"]"#), "{fuzz}");
}

#[test]
fn a_project_with_tokio_optimises_it_and_gets_its_unstable_hooks() {
    let package = format!("{PACKAGE}[dependencies]\ntokio = '1'\n");

    for (before, after) in [
        (None, r#"rustflags = ["--cfg=tokio_unstable"]"#),
        (
            Some("[build]\nrustflags = ['-g']"),
            r#"['-g', "--cfg=tokio_unstable"]"#,
        ),
        (
            Some("[build]\nrustflags = '-g'"),
            r#""-g --cfg=tokio_unstable""#,
        ),
        (
            Some("[build]\nrustflags = ['--cfg', 'tokio_unstable']"),
            "['--cfg', 'tokio_unstable']",
        ),
    ] {
        let mut files = vec![("Cargo.toml", package.as_str())];
        files.extend(before.map(|text| (".cargo/config.toml", text)));
        let project = Project::with(&files);
        project.run("lock").unwrap();

        let config = project.read(".cargo/config.toml");
        assert!(config.contains(after), "{config}");
        assert!(
            project
                .read("Cargo.toml")
                .contains("tokio = { opt-level = 2")
        );
    }

    let project = Project::with(&[("Cargo.toml", PACKAGE)]);
    assert!(!project.run("lock").unwrap().contains("tokio_unstable"));
    assert!(!project.read("Cargo.toml").contains("tokio"));
}

#[test]
fn a_flag_that_cargo_would_ignore_or_reject_is_not_added() {
    let package = format!("{PACKAGE}[dependencies]\ntokio = '1'\n");

    for (path, config, advice) in [
        (
            "app/.cargo/config.toml",
            "[target.'cfg(all())']\nrustflags = ['-g']",
            "the `[target]` section",
        ),
        (
            ".cargo/config.toml",
            "[build]\nrustflags = '-g'",
            "expected string, but found array",
        ),
    ] {
        let project = Project::with(&[("app/Cargo.toml", &package), (path, config)]);
        let output = project.new_in("app", "lock --modelfuzz=0.1").unwrap();

        assert!(
            output.contains(advice) && !output.contains("now enables"),
            "{output}"
        );
        assert!(!output.contains("wrote .cargo"), "{output}");
        assert_eq!(project.read(path), config);
    }
}
