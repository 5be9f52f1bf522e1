//! Runs target binaries in temporary directories.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_core::schedule::{Rng, Schedule};
use tempfile::TempDir;

/// Subcommand exit codes.
pub const SUCCESS: i32 = 0;
pub const FAILURE: i32 = 1;
pub const USAGE: i32 = 2;
pub const DIFFERS: i32 = 3;
pub const INTERNAL: i32 = 4;
pub const UNKNOWN: i32 = 5;
pub const OUTPUT_CLOSED: i32 = 141;

/// libFuzzer's exit codes.
pub const TIMEOUT: i32 = 70;
pub const OUT_OF_MEMORY: i32 = 71;
pub const INTERRUPTED: i32 = 72;
pub const CRASH: i32 = 77;

/// Arguments for a reproducible run that draws only random schedules.
pub const RANDOM: &str = "--coverage=none -seed=1 -verbosity=0";

/// Stands for a waiver for a library without messages. The waiver itself has spaces, which separate arguments here.
pub const INDEPENDENT: &str = "INDEPENDENT";
const WAIVER: &str = "--waive=activity -- The nodes are independent.";

/// A schedule that triggers the fatal bugs of `canary`: the first node has five timeouts while the
/// last node is down. Six choices are enough.
pub const FAILING_SCHEDULE: &str = "timeout n1\n\
                                    timeout n2\n\
                                    crash n3 lose\n\
                                    timeout n1\n\
                                    heal\n\
                                    timeout n1\n\
                                    timeout n2\n\
                                    timeout n1\n\
                                    timeout n1\n\
                                    timeout n2\n";

/// A `PATH` with a placeholder for the CLI, so that printed commands are the same on every machine.
static PATH_WITH_CLI: LazyLock<String> = LazyLock::new(|| {
    let directory = concat!(env!("CARGO_TARGET_TMPDIR"), "/placeholder-cli");
    fs::create_dir_all(directory).unwrap();
    fs::write(format!("{directory}/modelfuzz"), "").unwrap();
    format!("{}:{directory}", std::env::var("PATH").unwrap())
});

/// A temporary directory for one test. It is removed at the end, unless the test fails.
pub struct Directory(TempDir);

/// The result of a process.
#[derive(Debug)]
pub struct Output {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Directory {
    pub fn new() -> Directory {
        Directory(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap())
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    pub fn has(&self, name: &str) -> bool {
        self.path().join(name).exists()
    }

    /// Creates a command that runs a target in this directory. Arguments are split on spaces.
    pub fn command(&self, target: &str, arguments: &str) -> Command {
        let mut command = Command::new(binary(target));
        command
            .args(
                arguments
                    .split_whitespace()
                    .map(|it| if it == INDEPENDENT { WAIVER } else { it }),
            )
            .current_dir(self.path())
            .env_remove("MODELFUZZ_OPTIONS")
            .env("PATH", &*PATH_WITH_CLI)
            .env("RUST_BACKTRACE", "0");
        command
    }

    /// Runs a target and checks its exit code.
    #[track_caller]
    pub fn run(&self, target: &str, arguments: &str, code: i32) -> Output {
        Output::of(&mut self.command(target, arguments)).with_code(code)
    }

    /// Runs the `canary` target and checks its exit code.
    #[track_caller]
    pub fn canary(&self, arguments: &str, code: i32) -> Output {
        self.run("canary", arguments, code)
    }

    /// Runs the `micro_raft` target and checks its exit code.
    #[track_caller]
    pub fn micro_raft(&self, arguments: &str, code: i32) -> Output {
        self.run("micro_raft", arguments, code)
    }

    /// Fuzzes `canary` until an injected bug is found. Returns the output and the name of the file
    /// with the input.
    #[track_caller]
    pub fn find(&self, bug: &str) -> (Output, String) {
        // A busy machine can stall a process for a second, so use a short timeout only for the
        // hang.
        let (prefix, code, timeout) = if bug == "hang" {
            ("timeout-", TIMEOUT, 1)
        } else {
            ("crash-", CRASH, 60)
        };

        let output = self.canary(
            &format!("--inject={bug} -runs=500000 -timeout={timeout} -verbosity=0 -seed=1"),
            code,
        );
        (output, self.schedule(".", prefix))
    }

    /// Creates a subdirectory.
    pub fn create(&self, name: &str) {
        fs::create_dir(self.path().join(name)).unwrap();
    }

    /// Creates a directory with files of random bytes. Each file is a schedule, named like those of a search.
    pub fn create_corpus(&self, name: &str, files: u64, choices: usize) {
        self.create(name);
        for number in 0..files {
            let mut rng = Rng::new(number);
            let bytes: Vec<u8> = (0..choices * CHOICE_BYTES)
                .map(|_| rng.below(256) as u8)
                .collect();
            self.write(&format!("{name}/{number:040}"), bytes);
        }
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.path().join(name), bytes).unwrap();
    }

    /// Reads a text file.
    pub fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path().join(name)).unwrap()
    }

    /// Returns the size of a file in bytes.
    pub fn size(&self, name: &str) -> u64 {
        fs::metadata(self.path().join(name)).unwrap().len()
    }

    /// Returns the names of the files in a directory, in order.
    pub fn files(&self, directory: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path().join(directory)).unwrap();
        let mut names: Vec<String> = entries
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    }

    /// Lists a directory's files, excluding the schedules' text files.
    pub fn schedules(&self, directory: &str) -> Vec<String> {
        self.files(directory)
            .into_iter()
            .filter(|name| !name.ends_with(".txt"))
            .collect()
    }

    /// Returns the names of the minimised schedules in a directory.
    pub fn minimized(&self, directory: &str) -> Vec<String> {
        let mut names = self.files(directory);
        names.retain(|name| name.ends_with(".short.txt"));
        names
    }

    /// Returns the path of the only schedule in a directory whose name has this prefix.
    #[track_caller]
    pub fn schedule(&self, directory: &str, prefix: &str) -> String {
        let names = self.schedules(directory);
        let found: Vec<&String> = names
            .iter()
            .filter(|name| name.starts_with(prefix))
            .collect();
        assert_eq!(
            found.len(),
            1,
            "expected one file {prefix}* in {directory}, which contains {names:?}"
        );

        if directory == "." {
            found[0].clone()
        } else {
            format!("{directory}/{}", found[0])
        }
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        self.0.disable_cleanup(std::thread::panicking());
    }
}

impl Output {
    /// Runs a command to completion.
    pub fn of(command: &mut Command) -> Output {
        let output = command.output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        Output {
            code: output.status.code(),
            stdout: text(output.stdout),
            stderr: text(output.stderr),
        }
    }

    /// Checks the exit code.
    #[track_caller]
    pub fn with_code(self, code: i32) -> Output {
        assert_eq!(self.code, Some(code), "{self:#?}");
        self
    }

    /// Asserts that standard output contains `text`.
    #[track_caller]
    pub fn prints(&self, text: &str) {
        assert!(
            self.stdout.contains(text),
            "standard output lacks {text:?}: {self:#?}"
        );
    }

    /// Asserts that standard error contains `text`.
    #[track_caller]
    pub fn reports(&self, text: &str) {
        assert!(
            self.stderr.contains(text),
            "standard error lacks {text:?}: {self:#?}"
        );
    }

    /// Returns the signature of the first failure that was printed or reported. The signature is empty if
    /// there is no failure.
    pub fn failure(&self) -> &str {
        let mut lines = self.stdout.lines().chain(self.stderr.lines());
        lines
            .find_map(|line| line.strip_prefix("failure: "))
            .unwrap_or_default()
    }

    /// Returns the last statistics of a fuzz run.
    #[track_caller]
    pub fn statistics(&self) -> Statistics {
        let line = self
            .stderr
            .lines()
            .rfind(|line| line.starts_with("modelfuzz: ") && line.contains(" executions, "));
        let line = line.unwrap_or_else(|| panic!("no statistics: {self:#?}"));

        let mut numbers: Vec<usize> = line
            .split(' ')
            .filter_map(|word| word.parse().ok())
            .collect();
        if !line.contains("checked by the spec") {
            numbers.insert(1, 0);
        }

        Statistics {
            executions: numbers[0],
            checked: numbers[1],
            features: numbers[2],
            counters: line.contains("counters").then(|| numbers[3]),
        }
    }
}

/// A fuzz run's final statistics.
#[derive(Debug)]
pub struct Statistics {
    pub executions: usize,
    /// The number of executions that the spec checked.
    pub checked: usize,
    pub features: usize,
    /// The number of libFuzzer counters in use, which only verbose runs print.
    pub counters: Option<usize>,
}

/// Converts a schedule from text to bytes.
pub fn bytes(schedule: &str) -> Vec<u8> {
    schedule.parse::<Schedule>().unwrap().to_bytes()
}

pub fn binary(target: &str) -> PathBuf {
    Path::new(env!("CARGO_BIN_EXE_canary")).with_file_name(target)
}

pub fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}
