//! Compares the loader with the real kernel, on random sequences of system calls.

use std::fs;
use std::net::TcpListener;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use crate::Setup;

/// The number of sequences in one run of the program.
const BATCH: u32 = 1000;

/// The number of times a mismatching sequence is retried on Linux. Linux can delay a packet on a
/// busy machine, and another program can take a port. Both are too rare to happen each time.
const REPETITIONS: usize = 3;

/// The number of differences after which a test stops.
const MAX_DIFFERENCES: usize = 5;

/// A program that runs the sequences.
struct Program {
    setup: Setup,
}

impl Program {
    /// Compiles the files of a directory below `tests`.
    fn compile(name: &str) -> Program {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests")
            .join(name);
        let sources = fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|extension| extension == "c"));

        // Some containers have no IPv6.
        let has_ipv6 = TcpListener::bind("[::1]:0").is_ok();

        let setup = Setup::new();
        let status = Command::new("cc")
            .args((!has_ipv6).then_some("-DNO_IPV6"))
            .args(sources)
            .arg("-o")
            .arg(setup.path("differential"))
            .status();
        assert!(status.unwrap().success());
        Program { setup }
    }

    fn run_on_linux(&self, seeds: Range<u32>) -> String {
        // A disk would make each `fsync` slow.
        let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir());
        let directory = directory.unwrap();

        let output = Command::new(self.setup.path("differential"))
            .args([seeds.start.to_string(), seeds.len().to_string()])
            .arg("0")
            .current_dir(&directory)
            .output()
            .unwrap();

        let text = String::from_utf8(output.stdout).unwrap();
        let last_sequence = sequences(&text).pop().unwrap_or_default();
        assert!(
            output.status.success(),
            "{}\n{last_sequence}",
            output.status
        );
        text
    }

    fn run_under_loader(&self, seeds: Range<u32>) -> String {
        // The delay moves the calls into the execution, whose output is recorded.
        let (first, count) = (seeds.start, seeds.len());
        let command = format!("['{{here}}/differential', '{first}', '{count}', '1']");
        self.setup.write(
            "cluster.toml",
            format!("nodes = 1\nbootstrap.settle_time = '0s'\ntime.per_tick = '60s'\nserver.command = {command}"),
        );

        let mut system = self.setup.start();
        system.watch_messages(true);
        crate::events(&mut *system, "tick n1");
        assert_eq!(system.setup_error(), None);

        let ending = system.check().expect_err("the program must end");
        crate::assert_contains(&ending.to_string(), "exited with code 0");

        let lines = system.processes().unwrap().take_output().into_iter();
        lines.map(|(_, line)| line + "\n").collect()
    }

    /// Adds a report for each sequence with different results. Returns the number of compared
    /// calls.
    fn compare(&self, seeds: Range<u32>, differences: &mut Vec<String>) -> usize {
        let on_linux = self.run_on_linux(seeds.clone());
        let under_loader = self.run_under_loader(seeds.clone());

        let (expected, found) = (sequences(&on_linux), sequences(&under_loader));
        assert_eq!((expected.len(), found.len()), (seeds.len(), seeds.len()));

        for (seed, (expected, found)) in seeds.zip(expected.into_iter().zip(found)) {
            if found == expected || differences.len() == MAX_DIFFERENCES {
                continue;
            }

            println!("Linux repeats the seed {seed}");
            if (0..REPETITIONS).all(|_| self.run_on_linux(seed..seed + 1) != found) {
                differences.push(describe_difference(expected, found));
            }
        }

        // Other lines are indented.
        let is_call = |line: &&str| !line.starts_with(' ') && !line.starts_with("seed ");
        on_linux.lines().filter(is_call).count()
    }
}

/// Splits the output of the program before each line that names a seed.
fn sequences(output: &str) -> Vec<&str> {
    let mut sequences = Vec::new();
    let mut rest = output;
    while !rest.is_empty() {
        let end = rest.find("\nseed ").map_or(rest.len(), |index| index + 1);
        sequences.push(&rest[..end]);
        rest = &rest[end..];
    }
    sequences
}

/// Returns a sequence's matching lines, followed by both versions of the first mismatch.
fn describe_difference(on_linux: &str, under_loader: &str) -> String {
    let (mut expected, mut found) = (on_linux.lines(), under_loader.lines());
    let mut text = String::from("the loader differs from Linux for the ");

    loop {
        match (expected.next(), found.next()) {
            (Some(line), Some(other)) if line == other => text += &format!("{line}\n"),
            (line, other) => {
                let [line, other] = [line, other].map(|line| line.unwrap_or("no more lines"));
                return format!("{text}\nLinux:  {line}\nloader: {other}");
            }
        }
    }
}

fn compare_sequences(directory: &str, count: u32) {
    let program = Program::compile(directory);

    let mut calls = 0;
    let mut differences = Vec::new();
    for first in (0..count).step_by(BATCH as usize) {
        if differences.len() < MAX_DIFFERENCES {
            calls += program.compare(first..count.min(first + BATCH), &mut differences);
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));

    println!("{count} sequences with {calls} calls have equal results");
    assert!(calls >= 30 * count as usize);
}

#[test]
fn calls_have_the_same_results_as_on_linux() {
    compare_sequences("differential", 500);
}

#[test]
#[ignore = "takes more than a minute"]
fn many_calls_have_the_same_results_as_on_linux() {
    compare_sequences("differential", 100_000);
}

#[test]
fn process_trees_behave_as_on_linux() {
    compare_sequences("process_trees", 100);
}

#[test]
#[ignore = "takes ten minutes"]
fn many_process_trees_behave_as_on_linux() {
    compare_sequences("process_trees", 100_000);
}
