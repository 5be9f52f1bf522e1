//! Benchmarks the model checker against TLC, and two workers against one.
//!
//! The benchmark prints the number of generated states per second of CPU time. Usage:
//!
//! ```sh
//! export TLA2TOOLS_JAR=path/to/tla2tools.jar
//! cargo bench -p modelfuzz-tla --bench check [-- ROUNDS [MODEL ...]]
//! ```
//!
//! CPU time is measured for the whole process, as reported by Linux. For TLC, it includes JVM
//! start-up.

#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use modelfuzz_tla::Spec;
use modelfuzz_tla::checker::{CheckLimits, Verdict, Workers, check_with};
use modelfuzz_tla::loader::Directories;

/// Each model's name, directory, module and configuration.
const MODELS: &[(&str, &str, &str, &str)] = &[
    ("raft", "specs/raft", "MCRaft", "MCRaft"),
    ("paxos", "tests/tla/specs", "Paxos", "PaxosBench"),
    (
        "two-phase commit",
        "tests/tla/specs",
        "TwoPhase",
        "TwoPhaseBench",
    ),
    (
        "dining philosophers",
        "tests/tla/specs",
        "Philosophers",
        "PhilosophersBench",
    ),
    ("sequences", "tests/tla/specs", "Queues", "QueuesBench"),
    ("message bag", "tests/tla/specs", "Raft", "RaftSmallBench"),
];

/// The measurements of one search.
#[derive(Clone, Copy)]
struct Run {
    generated: u64,
    cpu_seconds: f64,
    seconds: f64,
}

impl Run {
    /// Measures a search that returns the number of generated states.
    #[expect(clippy::disallowed_methods, reason = "a benchmark measures time")]
    fn measure(search: impl FnOnce() -> u64) -> Run {
        let start = Instant::now();
        let cpu = cpu_seconds();
        let generated = search();

        Run {
            generated,
            cpu_seconds: (cpu_seconds() - cpu).max(0.01),
            seconds: start.elapsed().as_secs_f64(),
        }
    }

    fn rate(self) -> f64 {
        self.generated as f64 / self.cpu_seconds
    }
}

/// Returns the CPU time used by this process and its finished children.
fn cpu_seconds() -> f64 {
    let text = std::fs::read_to_string("/proc/self/stat").expect("this benchmark needs Linux");
    let after_name = text.rsplit_once(')').unwrap().1;

    // Fields 14 to 17 are the user and system times in hundredths of a second.
    after_name
        .split_whitespace()
        .skip(11)
        .take(4)
        .map(|field| field.parse::<f64>().expect("a time is a number"))
        .sum::<f64>()
        / 100.0
}

fn run_modelfuzz(directory: &Path, module: &str, config: &str, count: usize) -> Run {
    let loader = Directories::new(vec![directory.to_owned()]);
    let load = || Spec::load(&loader, &format!("{module}.tla"), &format!("{config}.cfg"));

    Run::measure(|| {
        let spec = load().unwrap_or_else(|error| panic!("{}", error.render()));
        let limits = CheckLimits {
            deadlock: false,
            ..CheckLimits::default()
        };
        let workers = Workers {
            count,
            load: &|| load().ok(),
            print: &|_| {},
            interrupt: None,
        };

        let result = check_with(&spec, limits, &workers, &|_| None);
        assert!(
            matches!(result.verdict, Verdict::Ok),
            "{module}: {:?}",
            result.verdict
        );
        result.generated
    })
}

fn run_tlc(jar: &Path, directory: &Path, module: &str, config: &str) -> Run {
    let temporary = tempfile::tempdir().unwrap();
    let work = temporary.path();

    let mut command = Command::new("java");
    // With one worker, this garbage collector needs the least CPU time.
    command
        .arg("-XX:+UseSerialGC")
        .arg(format!("-Djava.io.tmpdir={}", work.display()))
        .arg("-cp")
        .arg(jar);
    command
        .args(["tlc2.TLC", "-workers", "1", "-deadlock", "-metadir"])
        .arg(work);
    command
        .args([
            "-config",
            &format!("{config}.cfg"),
            &format!("{module}.tla"),
        ])
        .current_dir(directory);

    Run::measure(|| {
        let output = command
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .output()
            .expect("java must be installed");

        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{text}");

        let counts = text
            .lines()
            .rev()
            .find_map(|line| line.split_once(" states generated, "));
        let number = counts
            .unwrap_or_else(|| panic!("{text}"))
            .0
            .replace(',', "");
        number.parse().unwrap()
    })
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);

    let middle = values.len() / 2;
    if values.len() % 2 == 1 {
        values[middle]
    } else {
        (values[middle - 1] + values[middle]) / 2.0
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the user selects the models and the version of TLC"
)]
fn main() {
    let jar = std::env::var_os("TLA2TOOLS_JAR").map(PathBuf::from);
    let arguments: Vec<String> = std::env::args()
        .skip(1)
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    let rounds: usize = arguments
        .first()
        .map_or(1, |rounds| rounds.parse().expect("ROUNDS must be a number"));
    let is_selected = |name: &str| {
        arguments.len() < 2
            || arguments[1..]
                .iter()
                .any(|selected| name.contains(selected.as_str()))
    };

    println!(
        "{:20} {:>10} {:>12} {:>12} {:>10}",
        "model", "generated", "states/CPU-s", "2 workers", "TLC"
    );

    for (name, directory, module, config) in MODELS.iter().filter(|model| is_selected(model.0)) {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../..")
            .join(directory);
        let rounds: Vec<(Run, Run, Option<Run>)> = (0..rounds)
            .map(|_| {
                let one = run_modelfuzz(&directory, module, config, 1);
                let two = run_modelfuzz(&directory, module, config, 2);
                let tlc = jar
                    .as_ref()
                    .map(|jar| run_tlc(jar, &directory, module, config));

                assert_eq!(one.generated, two.generated, "{name}");
                assert!(
                    tlc.is_none_or(|tlc| tlc.generated == one.generated),
                    "{name}: TLC generates a different number of states"
                );
                (one, two, tlc)
            })
            .collect();

        let rate = median(rounds.iter().map(|(one, ..)| one.rate()));
        let speedup = median(rounds.iter().map(|(one, two, _)| one.seconds / two.seconds));
        let tlc_rates = rounds.iter().filter_map(|(.., tlc)| tlc.map(Run::rate));
        let tlc = if jar.is_some() {
            format!("{:.0}", median(tlc_rates))
        } else {
            "-".to_owned()
        };
        let generated = rounds[0].0.generated;
        println!("{name:20} {generated:>10} {rate:>12.0} {speedup:>11.2}x {tlc:>10}");
    }
}
