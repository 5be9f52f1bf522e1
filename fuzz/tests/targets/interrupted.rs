//! Fuzz runs that end abnormally: killed processes, signals, full disks, read-only directories and
//! resource limits. None may lose or corrupt a corpus file.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::Duration;

use modelfuzz_runner::fuzz::recorded_input::{
    DIRECTORY as RECORDER_DIRECTORY, RecorderFile, input_name,
};
use modelfuzz_runner::log;

use crate::runner::{
    CRASH, Directory, INTERNAL, INTERRUPTED, OUT_OF_MEMORY, Output, SUCCESS, TIMEOUT, USAGE, binary,
};

/// Common arguments: the corpus, an artifact directory and a seed. The canary has few features but
/// many states.
const BASE: &str = "corpus -artifact_prefix=found/ -seed=1 --coverage=view";

/// A directory with a corpus, and the files that were in the corpus at the start.
struct Corpus {
    directory: Directory,
    before: BTreeMap<String, Vec<u8>>,
}

impl Corpus {
    fn new() -> Corpus {
        let directory = Directory::new();
        directory.create_corpus("corpus", 20, 3);
        directory.create("found");

        let mut corpus = Corpus {
            directory,
            before: BTreeMap::new(),
        };
        corpus.before = corpus.files();
        assert_eq!(corpus.before.len(), 20);
        corpus
    }

    fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let path = self.directory.path().join("corpus");
        self.directory
            .files("corpus")
            .into_iter()
            .map(|name| (name.clone(), fs::read(path.join(name)).unwrap()))
            .collect()
    }

    /// Checks that the original files are unchanged and all new ones are complete. Returns the
    /// number of new files.
    #[track_caller]
    fn check(&self) -> usize {
        let mut files = self.files();
        for (name, bytes) in &self.before {
            assert_eq!(
                files.remove(name).as_ref(),
                Some(bytes),
                "{name} has changed"
            );
        }

        for (name, bytes) in &files {
            // libFuzzer names a file after the hash of its contents.
            assert_eq!(*name, input_name(bytes), "{name} is incomplete");
        }
        files.len()
    }

    /// Checks the corpus, and that the `found` directory contains one schedule for each prefix and
    /// no recorded input.
    #[track_caller]
    fn check_found(&self, prefixes: &[&str]) {
        let found = self.directory.schedules("found");
        let matches = |(name, prefix): (&String, &&str)| name.starts_with(prefix);
        assert!(
            found.len() == prefixes.len() && found.iter().zip(prefixes).all(matches),
            "{found:?}"
        );
        self.check();
    }

    /// Checks the `found` directory after libFuzzer has terminated a process. The next run must
    /// remove the recorded input without saving a second copy.
    #[track_caller]
    fn check_found_after_crash(&self, prefix: &str) {
        let output = self.run("-runs=1", SUCCESS);
        assert!(!output.stderr.contains("process was killed"), "{output:#?}");
        self.check_found(&[prefix]);
    }

    /// Runs the canary on the corpus and checks its exit code.
    #[track_caller]
    fn run(&self, arguments: &str, code: i32) -> Output {
        self.directory.canary(&format!("{BASE} {arguments}"), code)
    }

    /// Starts the canary and waits for its first execution.
    fn start(&self, arguments: &str) -> Process {
        // `nohup` makes all its child processes ignore SIGHUP.
        let mut command = Command::new("env");
        command
            .arg("--default-signal=HUP")
            .arg(binary("canary"))
            .args(format!("{BASE} {arguments}").split_whitespace());

        let child = self.spawn(command.current_dir(self.directory.path()));
        wait_until(|| !self.recorder_files().is_empty());
        child
    }

    /// Starts a process that prints to the file `printed`.
    fn spawn(&self, command: &mut Command) -> Process {
        let printed = fs::File::create(self.directory.path().join("printed")).unwrap();
        Process(
            command
                .stdout(Stdio::null())
                .stderr(printed)
                .spawn()
                .unwrap(),
        )
    }

    /// Starts the canary with a bug that makes it hang. Waits until it hangs and returns the
    /// current input.
    fn start_and_hang(&self) -> (Process, Vec<u8>) {
        let child = self.start("--inject=hang -timeout=1000");

        // Assume that the process is hung once its input is unchanged for ten checks.
        let mut last = None;
        let mut equal = 0;
        wait_until(|| {
            let now = self
                .recorder_files()
                .pop()
                .and_then(|bytes| RecorderFile::parse(&bytes)?.input);
            equal = if now.is_some() && now == last {
                equal + 1
            } else {
                0
            };
            last = now;
            equal == 10
        });
        (child, last.unwrap())
    }

    /// Returns the contents of the files in which processes record their current inputs.
    fn recorder_files(&self) -> Vec<Vec<u8>> {
        let entries = fs::read_dir(self.directory.path().join("found").join(RECORDER_DIRECTORY))
            .into_iter()
            .flatten()
            .flatten();
        entries
            .filter_map(|entry| fs::read(entry.path()).ok())
            .collect()
    }

    /// Runs a shell script with the canary as `$0`.
    fn shell(&self, program: &str, options: &[&str], script: &str) -> Output {
        let mut command = Command::new(program);
        Output::of(
            command
                .args(options)
                .arg(script)
                .arg(binary("canary"))
                .current_dir(self.directory.path()),
        )
    }

    /// Runs a shell script with a 256 KiB file system at `mounted`. Returns `None` if mounting is
    /// not permitted, for example in a container.
    fn shell_with_file_system(&self, script: &str) -> Option<Output> {
        let mount = "mkdir -p mounted && mount -t tmpfs -o size=256k tmpfs mounted";
        for option in ["-m", "-rm"] {
            let options = [option, "sh", "-ec"];
            if self.shell("unshare", &options, mount).code == Some(0) {
                return Some(self.shell("unshare", &options, &format!("{mount}\n{script}")));
            }
        }

        modelfuzz_testkit::skip_optional("this user may not mount file systems");
        None
    }
}

/// A process that does not outlive a failed test.
struct Process(Child);

impl Process {
    /// Waits up to a minute for the process to exit.
    #[track_caller]
    fn wait(&mut self) -> ExitStatus {
        let mut status = None;
        wait_until(|| {
            status = self.0.try_wait().unwrap();
            status.is_some()
        });
        status.unwrap()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[track_caller]
pub fn wait_until(mut condition: impl FnMut() -> bool) {
    for _ in 0..1200 {
        if condition() {
            return;
        }
        sleep(Duration::from_millis(50));
    }
    panic!("the condition was not met within a minute");
}

pub fn send(signal: &str, process: u32) {
    // A minimal system has only the shell's built-in `kill`.
    let status = Command::new("sh")
        .args(["-c", &format!("kill -{signal} {process}")])
        .status();
    assert!(status.unwrap().success());
}

#[test]
fn the_next_run_keeps_the_input_of_a_killed_process() {
    let corpus = Corpus::new();
    let (mut child, input) = corpus.start_and_hang();

    // A run leaves a live process's input alone.
    let output = corpus.run("-runs=10", SUCCESS);
    assert!(!output.stderr.contains("process was killed"), "{output:#?}");
    assert_eq!(corpus.recorder_files().len(), 1);

    child.0.kill().unwrap();
    child.wait();

    // Runs that do not fuzz do not search for inputs.
    corpus.run("-runs=0", SUCCESS);
    assert_eq!(corpus.recorder_files().len(), 1);

    let output = corpus.run("-runs=10", SUCCESS);
    let kept = format!("found/killed-{}", input_name(&input));
    output.reports(&format!(
        "an earlier process was killed during an execution; the input may be the cause: {kept}\n"
    ));
    output.reports(&format!("  replay: modelfuzz replay canary {kept}.txt\n"));
    output.reports(&format!(
        "  minimise: modelfuzz minimize canary {kept}.txt\n"
    ));
    assert_eq!(
        fs::read(corpus.directory.path().join(&kept)).unwrap(),
        input
    );

    let output = corpus.directory.canary(
        &format!("minimize {kept}.txt --out=small --timeout=1 --runs=1"),
        SUCCESS,
    );
    output.prints("the execution timed out");

    let output = corpus.run("-runs=10", SUCCESS);
    assert!(!output.stderr.contains("process was killed"), "{output:#?}");
    corpus.check_found(&["killed-"]);
}

#[test]
fn a_run_leaves_no_recorded_input() {
    for bug in ["panic", "segfault", "exit", "forbidden"] {
        let corpus = Corpus::new();
        corpus.run(&format!("-runs=500000 --inject={bug}"), CRASH);

        if matches!(bug, "segfault" | "exit") {
            corpus.check_found_after_crash("crash-");
        } else {
            corpus.check_found(&["crash-"]);
        }
    }

    let corpus = Corpus::new();
    corpus.run("-runs=50", SUCCESS);
    corpus.check_found(&[]);
}

/// Checks that a run ended between two executions, with statistics and a complete log.
fn check_stopped(corpus: &Corpus) {
    let printed = corpus.directory.text("printed");
    assert!(
        printed.contains("modelfuzz: stopping after this execution"),
        "{printed}"
    );

    let statistics = printed
        .lines()
        .rfind(|line| line.contains(" execution") && line.contains(" features, "))
        .unwrap();
    let samples = log::read(&corpus.directory.path().join("log")).unwrap();
    let executions = samples.last().unwrap().executions;
    assert!(
        statistics.contains(&format!("modelfuzz: {executions} execution")),
        "{executions}: {printed}"
    );

    assert!(corpus.recorder_files().is_empty());
    corpus.check_found(&[]);
    assert!(corpus.check() > 0, "the run kept no input");
}

#[test]
fn signals_end_a_run_after_the_current_execution() {
    // libFuzzer does not handle SIGHUP, so the signal terminates the process.
    for (signal, expected) in [
        ("INT", Ok(INTERRUPTED)),
        ("TERM", Ok(INTERRUPTED)),
        ("HUP", Err(Some(1))),
    ] {
        let corpus = Corpus::new();
        let mut child = corpus.start("--log=log");
        wait_until(|| corpus.directory.files("corpus").len() > corpus.before.len());

        send(signal, child.0.id());
        let status = child.wait();
        assert_eq!(
            status.code().ok_or(status.signal()),
            expected,
            "{signal}: {}",
            corpus.directory.text("printed")
        );
        check_stopped(&corpus);
    }
}

#[test]
fn an_interrupted_run_lists_the_failures_after_which_it_kept_going() {
    for jobs in [1, 2] {
        let corpus = Corpus::new();
        let mut child = corpus.start(&format!("--keep-going --inject=forbidden --jobs={jobs}"));
        wait_until(|| corpus.directory.text("printed").contains("failure: "));

        send("INT", child.0.id());
        let status = child.wait();
        let printed = corpus.directory.text("printed");
        assert_eq!(status.code(), Some(CRASH), "{printed}");
        assert!(printed.contains("the run found 1 bug"), "{printed}");
        assert!(corpus.recorder_files().is_empty());
    }
}

#[test]
fn a_run_does_not_pass_if_its_job_is_killed() {
    let corpus = Corpus::new();
    let mut child = corpus.start("--keep-going");
    wait_until(|| corpus.recorder_files().len() == 1);

    let children = format!("/proc/{0}/task/{0}/children", child.0.id());
    send(
        "KILL",
        fs::read_to_string(children)
            .unwrap()
            .trim()
            .parse()
            .unwrap(),
    );

    assert_eq!(child.wait().code(), Some(INTERNAL));
    let printed = corpus.directory.text("printed");
    assert!(printed.contains("job 1 ended with signal: 9"), "{printed}");
    assert!(!printed.contains("failure: "), "{printed}");
}

#[test]
fn a_signal_during_an_endless_execution_keeps_the_input() {
    let corpus = Corpus::new();
    let (mut child, _) = corpus.start_and_hang();

    send("INT", child.0.id());
    assert_eq!(
        child.wait().code(),
        Some(INTERRUPTED),
        "{}",
        corpus.directory.text("printed")
    );

    corpus.run("-runs=1", SUCCESS).reports("process was killed");
    corpus.check_found(&["killed-"]);
}

#[test]
fn a_job_ends_with_its_parent_process() {
    for signal in ["TERM", "KILL"] {
        let corpus = Corpus::new();
        let script = format!(
            "MODELFUZZ_PARENT=$$:3 3>messages \"$0\" {BASE} --log=log & echo $! >process; wait"
        );
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &script])
            .arg(binary("canary"))
            .current_dir(corpus.directory.path());
        let mut parent = corpus.spawn(&mut shell);

        // The startup check briefly creates a hidden file, before any signal handler exists.
        wait_until(|| {
            let mut names = corpus.directory.files("corpus");
            names.retain(|name| !name.starts_with('.'));
            names.len() > corpus.before.len()
        });
        let job: u32 = corpus.directory.text("process").trim().parse().unwrap();

        send(signal, parent.0.id());
        parent.wait();

        wait_until(|| {
            let status = fs::read_to_string(format!("/proc/{job}/stat"));
            status.map_or(true, |status| status.contains(") Z "))
        });
        assert!(corpus.directory.text("messages").ends_with("\"Done\"\n"));
        assert!(corpus.recorder_files().is_empty());
    }
}

#[test]
fn a_job_does_not_start_without_its_parent_process() {
    let corpus = Corpus::new();
    let output = Output::of(
        corpus
            .directory
            .command("canary", "corpus -runs=10")
            .env("MODELFUZZ_PARENT", "1:3"),
    );
    output
        .with_code(INTERNAL)
        .reports("the parent process has exited");
}

#[test]
fn an_execution_that_takes_too_long() {
    let corpus = Corpus::new();
    corpus
        .run("--inject=hang -timeout=1 -runs=500000", TIMEOUT)
        .reports("libFuzzer: timeout");
    corpus.check_found_after_crash("timeout-");
}

/// libFuzzer's timer can interrupt a node, which has a simulated clock.
#[cfg(feature = "raft_rs")]
#[test]
fn short_executions_do_not_trigger_a_libfuzzer_timeout() {
    let corpus = Corpus::new();

    // The nodes of this target run on the thread that receives the signal.
    let mut command = Command::new(binary("raft_rs"));
    command.args(["-timeout=1000", "-artifact_prefix=found/", "-seed=1"]);
    let mut child = corpus.spawn(command.current_dir(corpus.directory.path()));
    wait_until(|| !corpus.recorder_files().is_empty());

    for _ in 0..100 {
        send("ALRM", child.0.id());
    }

    send("INT", child.0.id());
    assert_eq!(child.wait().code(), Some(INTERRUPTED));
}

#[test]
fn an_execution_that_needs_too_much_memory() {
    let corpus = Corpus::new();
    corpus
        .run(
            "--inject=memory -rss_limit_mb=300 -runs=500000",
            OUT_OF_MEMORY,
        )
        .reports("libFuzzer: out-of-memory");
    corpus.check_found_after_crash("oom-");
}

#[test]
fn two_runs_share_a_corpus() {
    let corpus = Corpus::new();
    let start = |arguments: &str| {
        let mut command = corpus
            .directory
            .command("canary", &format!("{BASE} {arguments}"));
        command.stderr(Stdio::piped()).spawn().unwrap()
    };

    for run in [2, 3].map(|seed| start(&format!("-runs=200 -reload=1 -seed={seed}"))) {
        let output = run.wait_with_output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.success() && !stderr.contains("process was killed"),
            "{stderr}"
        );
    }
    corpus.check_found(&[]);
    assert!(corpus.check() > 0);

    for run in [2, 3].map(|seed| start(&format!("--inject=panic -seed={seed}"))) {
        assert_eq!(run.wait_with_output().unwrap().status.code(), Some(CRASH));
    }
    let found = corpus.directory.schedules("found");
    assert!(
        (1..=2).contains(&found.len()) && found.iter().all(|name| name.starts_with("crash-")),
        "{found:?}"
    );
    corpus.check();
}

#[test]
fn a_disk_that_becomes_full() {
    let corpus = Corpus::new();

    // The `filling` file makes the disk fill up before the log needs its second block.
    let script = r#"
        cp -r corpus found mounted; cd mounted; head -c 120000 /dev/zero > filling
        "$0" corpus -artifact_prefix=found/ -seed=1 -runs=300 -reduce_inputs=0 --max-choices=30 --coverage=view --log=log
        cd ..; cp mounted/log log
        cp -r mounted/corpus after; ls -A mounted/found > left"#;
    let Some(output) = corpus.shell_with_file_system(script) else {
        return;
    };

    let output = output.with_code(SUCCESS);
    output.reports("could not write to the directory corpus: No space left");
    let errors = [
        "could not write to the directory found",
        "could not write to the log",
    ];
    assert!(
        errors.iter().any(|error| output.stderr.contains(error)),
        "{output:#?}"
    );

    for (name, bytes) in &corpus.before {
        assert_eq!(
            fs::read(corpus.directory.path().join("after").join(name))
                .ok()
                .as_ref(),
            Some(bytes),
            "{name}"
        );
    }
    assert_eq!(
        corpus.directory.text("left"),
        "",
        "a recorded input is left"
    );
    assert!(
        !log::read(&corpus.directory.path().join("log"))
            .unwrap()
            .is_empty()
    );
}

#[test]
fn a_disk_that_is_full_at_the_start() {
    let corpus = Corpus::new();
    corpus
        .run("-runs=10 --log=/dev/full", USAGE)
        .reports("could not write to the log /dev/full: No space left");

    let script = r#"
        cp -r corpus found mounted; cd mounted; cat /dev/zero > filling 2>/dev/null || true
        exec "$0" corpus -artifact_prefix=found/ -runs=10"#;
    let Some(output) = corpus.shell_with_file_system(script) else {
        return;
    };
    output
        .with_code(USAGE)
        .reports("could not write to the directory corpus");
}

#[test]
fn a_log_that_reaches_the_file_size_limit() {
    let corpus = Corpus::new();

    // The inputs must stay below the limit.
    let script = format!("ulimit -f 8; exec \"$0\" {BASE} -runs=200 --max-choices=240 --log=log");
    let output = corpus.shell("sh", &["-c"], &script).with_code(SUCCESS);
    assert_eq!(
        output
            .stderr
            .matches("could not write to the log: File too large")
            .count(),
        1,
        "{output:#?}"
    );

    corpus.check_found(&[]);
    assert!(corpus.check() > 0);
    assert!(
        !log::read(&corpus.directory.path().join("log"))
            .unwrap()
            .is_empty()
    );
}

/// The test needs a read-only file system, because root may write to all directories.
#[test]
fn a_read_only_corpus_can_be_run_but_not_fuzzed() {
    let corpus = Corpus::new();
    let script = r#"cp -r corpus found mounted; mount -o remount,bind,ro mounted
        "$0" mounted/corpus -artifact_prefix=found/ -runs=0 2>ran || exit 9
        "$0" corpus mounted/corpus -artifact_prefix=found/ -seed=1 -runs=100 2>ran || exit 8
        "$0" mounted/corpus -artifact_prefix=found/ -runs=100 2>first-error && exit 7
        "$0" corpus -artifact_prefix=mounted/found/ -runs=100 2>second-error && exit 6
        cat first-error second-error >&2"#;
    let Some(output) = corpus.shell_with_file_system(script) else {
        return;
    };

    let output = output.with_code(SUCCESS);
    for directory in ["mounted/corpus", "mounted/found"] {
        output.reports(&format!(
            "error: could not write to the directory {directory}: Read-only file system"
        ));
    }
    corpus.check();
}

#[test]
fn a_file_in_place_of_the_artifact_directory() {
    let corpus = Corpus::new();
    corpus.directory.write("file", "text");
    let output = corpus
        .directory
        .canary("corpus -artifact_prefix=file/ -runs=10", USAGE);
    output.reports("error: could not write to the directory file: Not a directory");
    assert_eq!(corpus.directory.text("file"), "text");
    corpus.check();
}
