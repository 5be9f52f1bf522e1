//! What the commands make of a server's failure: its explanation, its minimised schedule and its cost.

#![cfg(test)]
#![cfg(all(feature = "built-in-targets", target_os = "linux"))]
#![cfg(all(target_arch = "x86_64", target_env = "gnu"))]

use std::fs;
use std::process::Command;

use tempfile::TempDir;

const MODELFUZZ: &str = env!("CARGO_BIN_EXE_modelfuzz");
const SERVERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/servers");

const LOST_ID: &str = "/node/id lost 2 unsynced bytes from the bootstrap, and is now empty";

/// Runs its arguments as a subreaper, and says whether they have left any process to it.
const REAPER: &str = "
import ctypes, os, subprocess, sys
assert ctypes.CDLL(None).prctl(36, 1, 0, 0, 0) == 0
code = subprocess.call(sys.argv[1:])
try:
    os.wait()
except ChildProcessError:
    print('no orphans')
sys.exit(code)";

/// A copy of `tests/servers`, and the name of a cluster file in it.
struct Cluster(TempDir, &'static str);

impl Cluster {
    fn new(name: &'static str) -> Cluster {
        let directory = tempfile::tempdir().unwrap();
        for file in ["late_symptoms.toml", name] {
            fs::copy(format!("{SERVERS}/{file}"), directory.path().join(file)).unwrap();
        }

        let mut cc = Command::new("cc");
        cc.args([&format!("{SERVERS}/late_symptoms.c"), "-o", "late_symptoms"]);
        assert!(cc.current_dir(&directory).status().unwrap().success());
        Cluster(directory, name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn seed(&self, name: &str, schedule: &str) {
        fs::create_dir_all(self.0.path().join("corpus/server")).unwrap();
        let text = format!("# modelfuzz schedule, format 1\n{schedule}");
        self.write(&format!("corpus/server/{name}.txt"), &text);
    }

    /// Runs modelfuzz, checks its exit code, and returns its output.
    #[track_caller]
    fn run(&self, line: &str, code: i32) -> String {
        self.run_with(&mut Command::new(MODELFUZZ), line, code)
    }

    #[track_caller]
    fn run_with(&self, command: &mut Command, line: &str, code: i32) -> String {
        command.args(line.split(' ')).args(["--cluster", self.1]);
        let output = command.current_dir(&self.0).output().unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {text}");
        text
    }
}

#[test]
fn each_report_names_a_lost_first_start_file_and_a_remedy_that_works() {
    let cluster = Cluster::new("first_start.toml");
    cluster.write("crash.txt", "crash n1 lose\nrestart n1");

    for (line, code) in [
        ("run server --seed=1 --runs=50", 77),
        ("replay server crash.txt", 1),
        ("replay server crash.txt --format=verbose", 1),
        ("replay server crash.txt --format=html", 1),
    ] {
        let text = cluster.run(line, code);
        assert!(
            text.contains(LOST_ID) && text.contains("bootstrap.settle_time"),
            "{line}: {text}"
        );
    }

    let settled = cluster.read("first_start.toml") + "bootstrap.settle_time = '36s'";
    cluster.write("first_start.toml", &settled);
    cluster.run("replay server crash.txt", 0);
}

#[test]
fn a_campaign_explains_a_failure_before_and_after_minimising_it() {
    let cluster = Cluster::new("first_start.toml");
    cluster.seed("crash", "tick n1\ncrash n64 lose\nrestart n64");
    cluster.run("campaign server night --worker=1 --runs=1", 0);

    // The minimiser gets no turn as long as the failure does not reproduce.
    let original = cluster.read("first_start.toml");
    let settled = format!("{original}bootstrap.settle_time = '36s'");

    for (text, is_minimized) in [(settled, false), (original, true)] {
        cluster.write("first_start.toml", &text);
        cluster.run(
            "campaign server night --merge",
            if is_minimized { 1 } else { 5 },
        );

        let page = cluster.read("night/report/bug-1.html");
        assert!(
            page.contains(LOST_ID) && page.contains("restart n1"),
            "{page}"
        );
        assert_eq!(page.contains("tick n1"), !is_minimized, "{page}");
    }
}

#[test]
fn the_minimiser_does_not_take_a_slow_recovery_for_the_failure() {
    let cluster = Cluster::new("slow_recovery.toml");
    cluster.write(
        "long.txt",
        "tick n1\ncrash n1 lose\nrestart n1\ncall n1 read\ncrash n1 lose",
    );

    // These recoveries outlast none, one and both of the short stable phases.
    for seconds in [0, 30, 100] {
        let option = format!("--set=seconds={seconds}");
        let text = cluster.run(
            &format!("minimize server long.txt --out={seconds}.txt {option}"),
            0,
        );

        let expected = "crash n1 lose\nrestart n1\ncrash n1 lose\n\nfailure: liveness";
        assert!(text.starts_with(expected), "{seconds}: {text}");
    }

    // Even an unfinished result must really fail.
    let option = "--set=seconds=100";
    cluster.run(&format!("minimize server long.txt --runs=8 {option}"), 0);
    cluster.run(&format!("replay server long.min.txt {option}"), 1);
}

#[test]
fn every_command_waits_for_its_servers() {
    let cluster = Cluster::new("first_start.toml");
    cluster.write("crash.txt", "crash n1 lose\nrestart n1");

    for (line, code) in [
        ("run server --runs=0", 0),
        ("run server --seed=1 --runs=50", 77),
        ("run server --seed=1 --runs=20 --keep-going", 77),
        ("campaign server night --worker=1 --runs=5", 0),
        ("replay server crash.txt", 1),
        ("minimize server crash.txt", 0),
    ] {
        let mut reaper = Command::new("python3");
        let text = cluster.run_with(reaper.args(["-c", REAPER, MODELFUZZ]), line, code);
        assert!(text.contains("no orphans"), "{line}: {text}");
    }
}

#[test]
fn the_time_limit_ends_an_endless_stable_phase_once_there_is_a_failure() {
    let cluster = Cluster::new("slow_recovery.toml");
    let endless = cluster
        .read("slow_recovery.toml")
        .replace("100000", "4000000000");
    cluster.write(
        "slow_recovery.toml",
        &(endless + "[check]\nstable_rounds = 10000000"),
    );

    // libFuzzer runs the shorter seed first.
    cluster.seed("lost_write", "call n1 write\ncrash n1 lose");
    cluster.seed("endless", "crash n1 lose\nrestart n1\ncrash n1 lose");

    let text = cluster.run("run server --keep-going --seconds=1 --set=bug=no_sync", 77);
    assert_eq!(text.matches("failure: ").count(), 1, "{text}");
    assert!(text.contains("failure: linearizability"), "{text}");
}
