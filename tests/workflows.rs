//! Tests of `modelfuzz new --ci`. The `.ci/steps/workflows` script checks the same files with actionlint,
//! and builds a target with them.

#![cfg(test)]
#![cfg(unix)]

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;

const PULL_REQUEST: &str = ".github/workflows/modelfuzz-pull-request.yml";
const NIGHTLY: &str = ".github/workflows/modelfuzz-nightly.yml";
const DOCKERFILE: &str = ".clusterfuzzlite/Dockerfile";
const BUILD_SCRIPT: &str = ".clusterfuzzlite/build.sh";

/// A temporary directory with empty files.
struct Repository(TempDir);

impl Repository {
    fn new(files: &[&str]) -> Repository {
        let directory = tempfile::tempdir().unwrap();
        for file in files {
            let path = directory.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        Repository(directory)
    }

    /// Runs `new --ci` in a directory, checks the exit code, and returns the printed text.
    #[track_caller]
    fn create_workflows(&self, directory: &str, code: i32) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
            .args(["new", "--ci"])
            .current_dir(self.0.path().join(directory))
            .output();
        text(output.unwrap(), code)
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Returns the step of the nightly workflow that contains a text.
    fn nightly_step(&self, text: &str) -> String {
        let workflow = self.read(NIGHTLY);
        let mut steps = workflow.split("\n      - ");
        steps.find(|step| step.contains(text)).unwrap().to_owned()
    }

    /// Runs the script of that step in the repository's root.
    fn run_nightly_step(&self, text: &str) -> Output {
        let step = self.nightly_step(text);
        let (_, script) = step.split_once("run: ").unwrap();
        Command::new("bash")
            .args(["-ec", script.trim_start_matches('|')])
            .current_dir(self.0.path())
            .env("GITHUB_OUTPUT", "outputs")
            .output()
            .unwrap()
    }

    /// Returns the directories in which a pull request runs `cargo test`.
    fn tested_directories(&self) -> Vec<String> {
        self.read(PULL_REQUEST)
            .lines()
            .filter_map(|line| line.trim().strip_prefix("working-directory: "))
            .map(|directory| directory.trim_matches('"').to_owned())
            .collect()
    }
}

#[track_caller]
fn text(output: Output, code: i32) -> String {
    assert_eq!(output.status.code(), Some(code), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn the_workflows_are_in_the_root_of_the_repository_and_name_the_project() {
    let repository = Repository::new(&[".git/HEAD", "a/b c/Cargo.toml", "a/b c/fuzz/Cargo.toml"]);
    repository.create_workflows("a/b c/fuzz", 0);

    assert_eq!(repository.tested_directories(), ["./a/b c", "./a/b c/fuzz"]);
    let script = repository.read(BUILD_SCRIPT);
    assert!(script.contains("cd \"$SRC/repository/./a/b c\"\n"));
    assert!(!repository.read(DOCKERFILE).contains("golang"));
}

#[test]
fn a_project_in_go_installs_go_and_tests_only_its_fuzz_package() {
    let repository = Repository::new(&[".git", "fuzz/Cargo.toml", "fuzz/lock/go/go.mod"]);
    repository.create_workflows(".", 0);

    assert_eq!(repository.tested_directories(), ["./fuzz"]);
    assert!(repository.read(PULL_REQUEST).contains("actions/setup-go"));
    assert!(repository.read(DOCKERFILE).contains("--from=golang:1."));
}

#[test]
fn the_workflow_for_servers_has_each_cluster_file() {
    let files = [
        ("db/cluster.toml", "server.command = ['db']"),
        ("db/one.toml", "extends = 'cluster.toml'"),
        ("db/log.toml", "[events]"),
        ("target/copy.toml", "server.command = ['db']"),
    ];
    let repository = Repository::new(&[".git", "db/notes", "target/notes"]);
    for (file, text) in files {
        fs::write(repository.0.path().join(file), text).unwrap();
    }
    repository.create_workflows("db", 0);

    let workflow = repository.read(".github/workflows/modelfuzz-servers.yml");
    // The workers and the merge each have the list.
    let clusters = workflow.lines().filter(|line| line.ends_with(".toml\""));
    assert_eq!(
        Vec::from_iter(clusters.map(str::trim)),
        [r#"- "./db/cluster.toml""#, r#"- "./db/one.toml""#].repeat(2)
    );
    assert!(!repository.0.path().join(NIGHTLY).exists());
}

#[test]
fn workflows_overwrite_nothing() {
    let repository = Repository::new(&[".git", "fuzz/Cargo.toml", BUILD_SCRIPT]);
    let message = repository.create_workflows(".", 2);

    assert!(message.contains("build.sh already exists"), "{message}");
    assert_eq!(repository.read(BUILD_SCRIPT), "");
    assert!(!repository.0.path().join(".github").exists());
}

#[test]
fn workflows_need_a_target_in_a_directory_with_a_plain_name() {
    let repository = Repository::new(&[".git", "$(id)/fuzz/Cargo.toml"]);

    let message = repository.create_workflows(".", 2);
    assert!(message.contains("first create a target"), "{message}");
    let message = repository.create_workflows("$(id)", 2);
    assert!(message.contains("directory `$(id)`"), "{message}");
}

#[test]
fn the_nightly_workflow_creates_an_empty_branch_once() {
    let repository = Repository::new(&["fuzz/Cargo.toml"]);
    repository.create_workflows(".", 0);

    // The script is the first block of text in the workflow.
    let workflow = repository.read(NIGHTLY);
    let (_, rest) = workflow.split_once("run: |\n").unwrap();
    let (script, _) = rest.split_once("\n  fuzz:").unwrap();

    let remote = tempfile::tempdir().unwrap();
    let shell = |directory: &Path, script: &str| {
        let output = Command::new("bash")
            .args(["-ec", script])
            .current_dir(directory)
            .env("CORPUS_REPOSITORY", remote.path())
            .env("CORPUS_BRANCH", "corpus")
            .output();
        text(output.unwrap(), 0)
    };
    shell(remote.path(), "git init --bare");

    // Each run starts in an empty directory.
    shell(tempfile::tempdir().unwrap().path(), script);
    assert_eq!(shell(tempfile::tempdir().unwrap().path(), script), "");

    let log = shell(remote.path(), "git log --format=%s --name-only corpus");
    assert_eq!(log, "Start the corpus\n");
}

#[test]
fn the_nightly_workflow_reports_hangs() {
    let repository = Repository::new(&["fuzz/Cargo.toml"]);
    repository.create_workflows(".", 0);

    // ClusterFuzzLite needs the first two settings to report a hang, and the last to wait for it.
    let step = repository.nightly_step("mode: batch");
    assert!(step.contains(" REPORT_TIMEOUTS: true"), "{step}");
    assert!(
        step.contains(" report-unreproducible-crashes: true"),
        "{step}"
    );
    let step = repository.nightly_step("build_fuzzers");
    assert!(step.contains(" CFL_EXTRA_GRACE_PERIOD: true"), "{step}");
}

#[test]
fn pruning_fails_unless_every_schedule_passes() {
    for (kind, code) in [
        ("crash", 1),
        ("leak", 1),
        ("oom", 1),
        ("timeout", 1),
        ("slow-unit", 0),
    ] {
        let artifact = format!("out/artifacts/lock/address/{kind}-0123");
        let repository = Repository::new(&["fuzz/Cargo.toml", &artifact]);
        repository.create_workflows(".", 0);

        let output = repository.run_nightly_step("every schedule has passed");
        assert_eq!(output.status.code(), Some(code), "{kind}");
    }
}

/// Returns how long ClusterFuzzLite fuzzes each target, if their options have a `fork` line.
fn fuzzing_times(seconds: i64, targets: i64) -> Vec<i64> {
    let (mut rest, mut times) = (seconds, Vec::new());
    for waiting in (1..=targets).rev() {
        let time = (rest / waiting).max(seconds / targets) - 100;
        rest -= time;
        times.push(time);
    }
    times
}

#[test]
fn the_nightly_workflow_fuzzes_for_an_hour_and_each_target_for_a_minute() {
    for targets in [1, 6, 23, 24, 40, 100] {
        let options = Vec::from_iter((0..targets).map(|it| format!("build-out/{it}.options")));
        let files = options.iter().map(String::as_str);
        let repository = Repository::new(&Vec::from_iter(files.chain(["fuzz/Cargo.toml"])));
        repository.create_workflows(".", 0);

        let step = repository.nightly_step("mode: batch");
        assert!(step.contains("fuzz-seconds: ${{ steps.time.outputs.seconds }}"));
        text(repository.run_nightly_step("id: time"), 0);
        let outputs = repository.read("outputs");
        let seconds = outputs.trim().strip_prefix("seconds=").unwrap();

        let times = fuzzing_times(seconds.parse().unwrap(), targets);
        assert!(times.iter().all(|time| *time >= 60), "{times:?}");
        assert!(
            targets > 23 || times.iter().sum::<i64>() == 3600,
            "{times:?}"
        );
    }
}
