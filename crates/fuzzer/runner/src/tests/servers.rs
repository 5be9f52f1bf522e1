//! Commands with a system that works like a cluster of servers: it ignores `--nodes`, its nodes
//! print lines, and a node can crash during any choice.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Unsynced;
use modelfuzz_core::schedule::fault::{FaultKind, FaultTable, Number, Role};
use modelfuzz_core::system::{Applied, Processes, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{Description, Options, ScopedTarget, SpecFiles, TargetError};

use super::*;

const LAST: NodeId = NodeId(5);

const FAULTS: FaultTable = FaultTable(&[
    FaultKind {
        number: Number::Count,
        variants: &["keep"],
        role: Role::Crash {
            weight: 1,
            is_delayed: true,
            counts_as: &[Unsynced::Kept],
        },
        ..FaultKind::new("crash-at")
    },
    FaultKind {
        role: Role::Restart { weight: 1 },
        ..FaultKind::new("upgrade")
    },
]);

/// Six servers. The last server prints a line at each write, and then crashes.
#[derive(Default)]
struct Servers {
    is_watched: bool,
    output: Vec<(NodeId, String)>,
}

impl Servers {
    fn print(&mut self, node: NodeId, line: &str) {
        if self.is_watched {
            self.output.push((node, line.to_owned()));
        }
    }
}

impl System for Servers {
    fn nodes(&self) -> u8 {
        LAST.0 + 1
    }

    fn reset(&mut self, _: &mut Trace) {
        self.output.clear();
        self.print(NodeId(0), "ready\r");
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        match choice {
            Choice::Call { call, .. } if call.operation == 0 => {
                self.print(LAST, "\x1b[2J<b>\tbye\u{9b}\n   9. heal");
                trace.push(Event::new("Crash").with("i", Value::Node(LAST)));
            }
            Choice::Call { .. } => {
                self.print(LAST, "last words");
                self.print(NodeId(LAST.0 + 1), "no reply");
                panic!("no reads");
            }
            _ => {}
        }
        Applied::Done(choice)
    }

    fn watch_messages(&mut self, on: bool) {
        self.is_watched = on;
    }

    fn processes(&mut self) -> Option<&mut dyn Processes> {
        Some(self)
    }
}

impl Processes for Servers {
    fn take_output(&mut self) -> Vec<(NodeId, String)> {
        std::mem::take(&mut self.output)
    }

    fn dependencies(&self) -> Vec<(String, String)> {
        let versions = [("program db", "v1"), ("processor", "Z80")];
        Vec::from(versions.map(|(name, version)| (name.to_owned(), version.to_owned())))
    }

    fn propose_settings(&mut self) -> Vec<String> {
        Vec::new()
    }

    fn dump(&mut self, _: &std::path::Path) -> Result<Vec<Vec<String>>, TargetError> {
        unreachable!("the server crate's tests cover dumps")
    }
}

impl Target for Servers {
    fn name(&self) -> &'static str {
        "servers"
    }

    fn description(&self) -> Description {
        let mut defaults = Options::default();
        defaults.model = false;

        Description {
            defaults,
            faults: FAULTS,
            ..Description::default()
        }
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        Err("the servers have no spec".into())
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Servers::default()))
    }
}

fn run_servers(line: &str) -> (String, String, Exit) {
    run_line_on(&ScopedTarget::new(&Servers::default()), line)
}

fn replay(schedule: &str, options: &str) -> (String, String, Exit) {
    let directory = Directory::new();
    let file = directory.file("schedule", schedule.as_bytes());
    run_servers(&format!("replay {file} {options}"))
}

const SCHEDULE: &str = "crash-at n6 1 keep\ncall n1 0\nupgrade n6\nheal";

#[test]
fn the_html_report_shows_all_nodes() {
    let (page, _, _) = replay(SCHEDULE, "--format=html");
    for number in 1..=6 {
        assert!(page.contains(&format!(">n{number}</span>")), "{page}");
    }
}

#[test]
fn a_stored_failure_has_the_nodes_of_the_system() {
    let directory = Directory::new();
    let file = directory.file("schedule", b"heal\ncall n1 1");
    run_servers(&format!("minimize {file}"));

    let text = fs::read_to_string(format!("{file}.min.txt")).unwrap();
    assert!(text.contains("\n# nodes 6\n"), "{text}");

    let (_, err, exit) = run_servers(&format!("replay {file}.min.txt"));
    assert_eq!((err.as_str(), exit), (STILL_FAILS, Exit::Failure));
}

#[test]
fn symmetry_is_limited_by_the_nodes_of_the_system() {
    let (_, err, _) = run_servers("merge merged src --symmetry");
    assert!(err.contains("but the cluster has 6"), "{err}");
}

#[test]
fn the_html_report_shows_a_crash_during_another_choice() {
    let (page, _, _) = replay(SCHEDULE, "--format=html");

    // The band begins at the write, which is in the third row, and ends at the upgrade.
    let band = page.lines().find(|line| line.contains("n6 is down"));
    assert!(band.unwrap().contains("grid-row:3/4"), "{page}");
}

#[test]
fn the_text_has_the_output_only_on_request() {
    let (out, _, _) = replay(SCHEDULE, "");
    let hint =
        "the nodes printed 2 lines of output; to see the output, replay with --format=verbose\n";
    assert!(out.contains(hint) && !out.contains("ready"), "{out}");

    let (out, _, _) = replay(SCHEDULE, "--format=verbose");
    let expected = [
        "       n1 | ready",
        "   1. crash-at n6 1 keep",
        "   2. call n1 0",
        "       n6 | \u{fffd}[2J<b>\tbye\u{fffd}    9. heal",
        "       Crash(i = n6)",
        "   3. upgrade n6",
        "   4. heal",
        "",
        "no failure in 4 choices\n",
    ];
    assert_eq!(out, expected.join("\n"));
}

#[test]
fn the_output_before_a_panic_belongs_to_its_choice() {
    let (out, _, _) = replay("heal\ncall n1 1", "--format=verbose");
    assert!(
        out.contains("2. call n1 1\n       n6 | last words\n       client | no reply\n"),
        "{out}"
    );
}

#[test]
fn a_target_without_processes_has_no_dump() {
    let directory = Directory::new();
    let file = directory.file("schedule", b"heal");
    let dump = format!("{file}.dump");

    let (_, err, exit) = run_line_on(&Toy, &format!("replay {file} --format=dump --out={dump}"));
    assert!(
        exit == Exit::Usage && err.contains("no data directories or core dumps"),
        "{err}"
    );
    assert!(fs::metadata(dump).is_err());
}

#[test]
fn the_html_report_escapes_server_output() {
    let (page, _, _) = replay(SCHEDULE, "--format=html");
    let expected = "<summary>1 line of output</summary><pre>n6 | \u{fffd}[2J&lt;b&gt;    bye";
    assert!(page.contains(expected), "{page}");
}

/// Returns the text file of a failure, as it would be with this program and this processor.
fn stored_failure(program: &str, processor: &str) -> String {
    let directory = Directory::new();
    let file = directory.file("schedule", b"call n1 1");
    run_servers(&format!("minimize {file}"));

    let text = fs::read_to_string(format!("{file}.min.txt")).unwrap();
    text.replace("v1", program).replace("Z80", processor)
}

#[test]
fn a_failure_that_vanishes_on_another_processor_is_not_fixed() {
    for (program, processor, expected) in [
        ("v1", "6502", Exit::Differs),
        ("v0", "6502", Exit::Unknown),
        ("v0", "Z80", Exit::Unknown),
        ("v1", "Z80", Exit::Unknown),
    ] {
        let passing = stored_failure(program, processor).replace("call n1 1", "heal");
        for format in ["text", "html", "events"] {
            let (_, err, exit) = replay(&passing, &format!("--format={format}"));
            assert_eq!(exit, expected, "{format}: {err}");
        }
    }
}

#[test]
fn a_failure_is_a_failure_even_if_the_execution_differs() {
    let text = stored_failure("v0", "Z80") + "#> Elected\n#= -\n";
    let (_, err, exit) = replay(&text, "");
    assert!(err.contains("differs from the recorded one"), "{err}");
    assert!(err.ends_with(STILL_FAILS) && exit == Exit::Failure, "{err}");

    let (_, err, exit) = replay(&text.replace("# finding ", "# finding other "), "");
    assert!(err.contains("fails differently: "), "{err}");
    assert_eq!(exit, Exit::Failure);
}
