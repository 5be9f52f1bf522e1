//! Tests of finding and building a project's targets.

use std::process::Command;

use super::*;

#[test]
fn the_project_is_found_from_its_directories() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    assert_eq!(FuzzProject::above(root).unwrap().root, PathBuf::new());
    assert_eq!(
        FuzzProject::above(&root.join("src/new")).unwrap().root,
        root
    );

    assert_eq!(FuzzProject::above(Path::new("/")), None);
}

#[test]
fn binaries_are_found_without_cargo() {
    for (manifest, source, expected) in [
        (
            "[[bin]]\nname = 'a'\n[[bin]]\nname = 'server'",
            "a.rs",
            true,
        ),
        ("bin = [{ name = 'server' }]", "a.rs", true),
        ("", "bin/server.rs", true),
        (
            "package.metadata.modelfuzz.prefer-built-in = true",
            "bin/server.rs",
            false,
        ),
        ("", "bin/server/main.rs", true),
        ("package.name = 'server'", "main.rs", true),
        ("package.name = 'server'", "lib.rs", false),
        ("package.name = 'a'\n[[bin]]\nname = 'b'", "main.rs", false),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let project = FuzzProject {
            root: directory.path().into(),
        };
        let source = project.root.join("fuzz/src").join(source);
        fs::create_dir_all(source.parent().unwrap()).unwrap();
        fs::write(&source, "").unwrap();
        fs::write(project.manifest(), manifest).unwrap();

        let found = project.replaces_built_in("server").unwrap();
        assert_eq!(found, expected, "{manifest} {source:?}");
    }
}

#[test]
fn a_target_is_built_with_the_features_that_it_needs() {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/Cargo.toml");
    let package = Package::read(&manifest).unwrap().unwrap();
    let canary = find_binary(&package, "canary").unwrap();
    assert_eq!(canary.required_features, ["canary"]);

    let message = find_binary(&package, "cannary").unwrap_err().to_string();
    assert!(
        message.starts_with("no such target: `cannary`; expected one of "),
        "{message}"
    );
    assert!(
        message.ends_with("\nhelp: a target with a similar name exists: `canary`"),
        "{message}"
    );
}

#[test]
#[cfg(target_os = "linux")]
fn the_binary_path_is_read_from_cargo_messages() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    fs::create_dir_all(root.join("fuzz/src")).unwrap();

    // Cargo reports the library first, under the same name.
    for (path, text) in [
        (
            "fuzz/Cargo.toml",
            "[package]\nname = 'tiny'\nedition = '2024'\n[workspace]",
        ),
        ("fuzz/src/lib.rs", ""),
        ("fuzz/src/main.rs", "fn main() { print!(\"built\") }"),
    ] {
        fs::write(root.join(path), text).unwrap();
    }

    let project = FuzzProject { root: root.into() };
    let binary = project.build("tiny").unwrap();
    assert_eq!(Command::new(binary).output().unwrap().stdout, b"built");
}

/// A workspace in which small crates stand in for the library. Each crate has a constant `LEVEL` with
/// its optimisation level.
#[cfg(target_os = "linux")]
fn project_with_test(test_settings: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &str| {
        let path = directory.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };

    let script = r#"fn main() {
        println!("cargo::rustc-env=LEVEL={}", std::env::var("OPT_LEVEL").unwrap());
    }"#;
    for (name, rest) in [
        ("wire", ""),
        ("modelfuzz-tla", ""),
        (
            "modelfuzz-conformance",
            "modelfuzz-tla.path = '../modelfuzz-tla'",
        ),
        (
            "modelfuzz-test",
            "modelfuzz-conformance.path = '../modelfuzz-conformance'",
        ),
        (
            "modelfuzz",
            "modelfuzz-test.path = '../modelfuzz-test'\n[features]\nlibfuzzer = []",
        ),
    ] {
        let manifest = format!("[package]\nname = '{name}'\nedition = '2024'\n[dependencies]\n");
        write(&format!("{name}/Cargo.toml"), &(manifest + rest));
        write(
            &format!("{name}/src/lib.rs"),
            r#"pub const LEVEL: &str = env!("LEVEL");"#,
        );
        write(&format!("{name}/build.rs"), script);
    }

    let manifest = "[package]\nname = 'shop'\nedition = '2024'\n\
                    [dev-dependencies]\nmodelfuzz.path = 'modelfuzz'\nwire.path = 'wire'\n\
                    [profile.dev.package]\n\
                    modelfuzz-conformance.opt-level = 2\nmodelfuzz-tla.opt-level = 2\n\
                    [[test]]\nname = 'lock'\n";
    write("Cargo.toml", &format!("{manifest}{test_settings}"));
    write(
        "tests/lock/main.rs",
        r#"fn main() { print!("{} {} {}", wire::LEVEL, cfg!(debug_assertions), cfg!(test)) }"#,
    );
    write(
        "fuzz/Cargo.toml",
        "[package]\nname = 'shop-fuzz'\nedition = '2024'\n[workspace]\n\
         [[bin]]\nname = 'lock'\npath = '../tests/lock/main.rs'",
    );
    directory
}

#[test]
#[cfg(target_os = "linux")]
fn a_binary_reuses_the_library_of_the_test_and_optimises_the_rest() {
    let directory = project_with_test("");
    let project = FuzzProject {
        root: directory.path().into(),
    };

    let test = || {
        let mut cargo = Command::new("cargo");
        let output = cargo
            .arg("test")
            .current_dir(&project.root)
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    test();
    assert_eq!(project.last_build("lock"), None);

    // Cargo would compile the broken file if the engine's settings differed in any way.
    let source = project.root.join("modelfuzz-conformance/src/lib.rs");
    let modified = source.metadata().unwrap().modified().unwrap();
    fs::write(&source, "not Rust").unwrap();
    let file = fs::File::options().write(true).open(&source).unwrap();
    file.set_modified(modified).unwrap();

    let binary = project.build("lock").unwrap();
    assert_eq!(project.last_build("lock").as_ref(), Some(&binary));
    assert_eq!(
        Command::new(binary).output().unwrap().stdout,
        b"3 true false"
    );

    let again = test();
    assert!(!again.contains("Compiling"), "{again}");
}

/// Such a test's own `main` would ignore the subcommand, and might exit with 0.
#[test]
#[cfg(target_os = "linux")]
fn a_test_without_a_harness_is_not_run_as_a_binary() {
    let directory = project_with_test("harness = false");
    let project = FuzzProject {
        root: directory.path().into(),
    };
    assert!(project.build("lock").is_err());
}

/// A user's first `modelfuzz run` would otherwise compile the library a second time.
#[test]
fn the_libfuzzer_feature_changes_no_package_that_a_test_compiles() {
    let mut test = features(&["--package=modelfuzz"]);
    let mut binary = features(&["--package=modelfuzz", "--features=libfuzzer"]);

    test.retain(|package, _| !package.starts_with("modelfuzz "));
    binary.retain(|package, _| test.contains_key(package));
    assert_eq!(test, binary);

    let is_compiled = |name| test.keys().any(|package| package.starts_with(name));
    assert!(is_compiled("modelfuzz-conformance ") && !is_compiled("modelfuzz-checker "));
}

/// Returns the dependencies of a package in this repository, with their enabled features.
fn features(arguments: &[&str]) -> std::collections::BTreeMap<String, String> {
    let output = Command::new("cargo")
        .args(["tree", "--locked", "--no-dedupe", "--prefix=none"])
        .args(["--edges=normal,no-proc-macro", "--format={p}|{f}"])
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");

    let text = String::from_utf8(output.stdout).unwrap();
    text.lines()
        .map(|line| line.split_once('|').unwrap())
        .map(|(package, features)| (package.to_owned(), features.to_owned()))
        .collect()
}

/// If a package's features differ, cargo recompiles it and all its dependents.
#[test]
fn the_first_run_reuses_the_build_of_the_program() {
    let mut program = features(&["--package=modelfuzz-cli"]);
    let mut target = features(&[
        "--manifest-path=fuzz/Cargo.toml",
        "--no-default-features",
        "--features=raft_rs",
    ]);

    // jaq and protobuf select different features, but no shared package depends on this one.
    program.retain(|package, _| !package.starts_with("bytes "));
    program.retain(|package, _| target.contains_key(package));
    target.retain(|package, _| program.contains_key(package));

    assert!(!program.is_empty());
    assert_eq!(program, target);
}
