//! Nodes that use `HashMap`, `rand` and clocks are deterministic. Threads and sockets are errors.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::unwrap_used,
    reason = "these tests use all sources of chance"
)]

use std::collections::HashSet;
use std::fs::{self, File};
use std::net::TcpListener;
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant, SystemTime};

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, Summary, TestError};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;

type Source = fn() -> String;

/// A node that sends a function's result on start-up and then once a second.
struct Sender {
    source: Source,
    start: (Instant, SystemTime, Duration),
}

impl Sender {
    fn start(source: &Source, cx: &mut Context<'_, Self>) -> Self {
        let mut node = Sender {
            source: *source,
            start: (Instant::now(), SystemTime::now(), cx.now()),
        };
        node.send(cx);
        node
    }

    fn send(&mut self, cx: &mut Context<'_, Self>) {
        let (instant, date, time) = self.start;
        assert_eq!(instant.elapsed(), cx.now() - time);
        assert_eq!(date.elapsed().unwrap(), cx.now() - time);

        for peer in cx.peers() {
            cx.send(peer, (self.source)());
        }
        cx.set_timer(Duration::from_secs(1), Sender::send);
    }
}

impl Node for Sender {
    type Message = String;

    fn receive(&mut self, _: NodeId, _: String, _: &mut Context<'_, Self>) {}
}

fn simulation(source: Source) -> Simulation<Sender> {
    Simulation::new("sender", move |cx| Sender::start(&source, cx))
        .max_choices(30)
        .waive("activity", "The messages are discarded.")
}

fn run(simulation: &Simulation<Sender>) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().unwrap();
    let test = modelfuzz::test(simulation).failures(directory.path());
    test.runs(10).try_run()
}

fn set() -> String {
    format!("{:?}", HashSet::<u8>::from_iter(0..20))
}

fn number() -> String {
    rand::random::<u64>().to_string()
}

#[test]
fn maps_and_random_numbers_are_deterministic_only_on_fresh_threads() {
    for source in [set, number] {
        run(&simulation(source)).unwrap();

        let error = run(&simulation(source).reuse_thread()).unwrap_err();
        assert!(error.to_string().contains("not deterministic"), "{error}");
    }
}

#[test]
fn clocks_and_getrandom_are_deterministic() {
    let source = || {
        let mut seed = 0_u64;
        // SAFETY: the integer is eight bytes long.
        unsafe { libc::syscall(libc::SYS_getrandom, &raw mut seed, 8_usize, 0) };

        assert_ne!(seed, 0);
        format!("{seed} {:?} {:?}", Instant::now(), SystemTime::now())
    };
    run(&simulation(source)).unwrap();
}

#[test]
fn a_static_initialised_at_startup_does_not_affect_the_first_execution() {
    static REGISTRY: LazyLock<HashSet<u8>> = LazyLock::new(HashSet::new);
    static LAST: Mutex<String> = Mutex::new(String::new());

    let simulation = simulation(|| {
        assert!(REGISTRY.is_empty());
        *LAST.lock().unwrap() = set();
        String::new()
    });
    let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();

    let mut last_set = || {
        runner.run(&Default::default(), &mut ()).unwrap();
        LAST.lock().unwrap().clone()
    };
    assert_eq!(last_set(), last_set());
}

#[test]
fn other_code_keeps_the_real_environment() {
    let other_test = || {
        run(&simulation(set)).unwrap();

        let start = Instant::now();
        std::thread::sleep(Duration::from_millis(1));
        assert!(!start.elapsed().is_zero());
        TcpListener::bind("127.0.0.1:0").unwrap();
        number()
    };

    let threads = [other_test; 2].map(std::thread::spawn);
    let [one, other] = threads.map(|thread| thread.join().unwrap());
    assert_ne!(one, other);
}

#[test]
fn threads_and_sockets_are_setup_errors() {
    let thread: Source = || std::thread::spawn(String::new).join().unwrap();
    let socket: Source = || format!("{:?}", TcpListener::bind("127.0.0.1:0").unwrap());

    for (source, expected) in [(thread, "starts a thread"), (socket, "opens a real socket")] {
        let Err(TestError::Setup(error)) = run(&simulation(source)) else {
            panic!("expected an error for a node that {expected}");
        };
        assert!(error.contains(expected), "{error}");
        assert!(error.contains("server mode"), "{error}");
        assert!(
            error.contains("in library::determinism::threads_and"),
            "{error}"
        );
    }
}

#[test]
fn a_node_that_modifies_real_files_must_not_crash() {
    let sources: [Source; 5] = [
        || format!("{:?}", fs::write("missing/a", "")),
        || format!("{:?}", fs::create_dir("missing/a")),
        || format!("{:?}", fs::rename("missing/a", "missing/b")),
        || format!("{:?}", fs::remove_file("missing/a")),
        || format!("{:?}", File::open("/proc/version").unwrap().sync_data()),
    ];

    for source in sources {
        run(&simulation(source).disable(&[ChoiceKind::Crash])).unwrap();

        let Err(TestError::Setup(error)) = run(&simulation(source)) else {
            panic!("expected a setup error");
        };
        assert!(
            error.contains("only in the node's own directory"),
            "{error}"
        );
        assert!(error.contains("real_files_must_not_crash"), "{error}");
    }
}

#[test]
fn a_node_that_reads_files_and_writes_to_devices_may_crash() {
    let source = || {
        fs::write("/dev/null", "a log line").unwrap();
        fs::read_to_string("Cargo.toml").unwrap()
    };
    run(&simulation(source)).unwrap();
}
