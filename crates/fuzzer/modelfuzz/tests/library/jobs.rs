//! A test's jobs: failures that end a process, panics on any thread, and the cores.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]
#![expect(clippy::disallowed_methods, reason = "the systems misbehave")]

use std::hint::black_box;
use std::panic::{self, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::process::{self, Command, Stdio};
use std::rc::Rc;
use std::sync::{Mutex, mpsc};
use std::time::Duration;
use std::{env, fs, thread};

use modelfuzz::{Context, Node, NodeId, Simulation, Summary, Test, TestError};
use tempfile::tempdir;

use crate::files;

/// A node that tells its peers about each timeout, and calls a function with the number that it has heard of.
struct Listener {
    heard: u32,
    react: Rc<dyn Fn(u32)>,
}

impl Node for Listener {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            cx.send(peer, ());
        }
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {
        self.heard += 1;
        (self.react)(self.heard);
    }
}

fn listeners(react: impl Fn(u32) + 'static) -> Simulation<Listener> {
    let react: Rc<dyn Fn(u32)> = Rc::new(react);
    Simulation::new("listeners", move |_| Listener {
        heard: 0,
        react: Rc::clone(&react),
    })
    .waive("activity", "Only the test sees the messages.")
}

/// Three choices reach the function: two timeouts, and a delivery of both messages.
fn on_second_message(act: impl Fn() + 'static) -> Simulation<Listener> {
    listeners(move |heard| {
        if heard == 2 {
            act();
        }
    })
}

fn run(test: Test<'_>) -> Result<Summary, TestError> {
    test.failures(tempdir().unwrap().path()).try_run()
}

fn signature(test: Test<'_>) -> String {
    match run(test) {
        Err(TestError::Failure { signature, .. }) => signature,
        other => panic!("expected a failure: {other:?}"),
    }
}

#[track_caller]
fn assert_minimised_and_stored(act: fn(), expected: &str) {
    let (simulation, directory) = (on_second_message(act), tempdir().unwrap());
    let run = || {
        let test = modelfuzz::test(&simulation).failures(directory.path());
        let result = test.timeout(Duration::from_millis(400)).try_run();
        result.unwrap_err().to_string()
    };

    let (found, replayed) = (run(), run());
    assert!(found.contains("its schedule to length 3:"), "{found}");
    assert!(found.contains(expected), "{found}");
    assert!(replayed.starts_with("a stored schedule for"), "{replayed}");
    assert!(replayed.contains(expected), "{replayed}");
    assert_eq!(files(&directory).len(), 1);

    let fixed = on_second_message(|| {});
    let test = modelfuzz::test(&fixed).failures(directory.path());
    assert_eq!(test.runs(0).try_run().unwrap().replayed, 1);
}

#[test]
fn an_infinite_loop_is_a_failure() {
    assert_minimised_and_stored(|| while black_box(true) {}, "the execution timed out");
}

#[test]
fn a_deadlock_is_a_failure() {
    // SAFETY: the function has no preconditions.
    assert_minimised_and_stored(|| _ = unsafe { libc::pause() }, "the execution timed out");
}

#[test]
fn a_stack_overflow_is_a_failure() {
    fn descend(depth: u64) -> u64 {
        let frame = black_box([depth; 512]);
        if frame[0] == u64::MAX {
            0
        } else {
            descend(depth + 1) + frame[1]
        }
    }
    assert_minimised_and_stored(|| _ = descend(0), "crash: stack overflow");
}

#[test]
fn an_abort_is_a_failure() {
    assert_minimised_and_stored(|| process::abort(), "crash: signal 6 (SIGABRT)");
}

#[test]
fn an_exit_is_a_failure_even_with_code_0() {
    assert_minimised_and_stored(|| process::exit(0), "the process exited with code 0");
}

#[test]
fn a_node_that_cannot_start_is_a_failure() {
    let simulation = Simulation::<Listener>::new("unborn", |_| process::abort());
    let text = run(modelfuzz::test(&simulation)).unwrap_err().to_string();
    assert!(text.contains("while its nodes started"), "{text}");
}

#[test]
fn a_panic_on_a_thread_that_is_older_than_the_simulation_is_a_failure() {
    let (pool, jobs) = mpsc::channel::<mpsc::Sender<()>>();
    thread::spawn(move || {
        for done in jobs {
            let _ = catch_unwind(|| panic!("in the pool"));
            drop(done);
        }
    });

    let simulation = on_second_message(move || {
        let (done, wait) = mpsc::channel();
        pool.send(done).unwrap();
        let _ = wait.recv();
    });

    // The second simulation's job gets there too.
    for _ in 0..2 {
        modelfuzz::test(&simulation).expect_failure("in the pool");
    }
}

#[test]
fn a_panic_is_seen_whatever_hook_the_system_installs() {
    fn in_task() {
        let _ = catch_unwind(|| panic!("in a task"));
    }
    let replace = || {
        panic::set_hook(Box::new(|_| process::exit(0)));
        in_task();
    };
    let extend = || {
        let earlier = panic::take_hook();
        panic::set_hook(Box::new(move |info| earlier(info)));
        in_task();
    };
    let silence = || {
        let earlier = panic::take_hook();
        panic::set_hook(Box::new(|_| {}));
        in_task();
        panic::set_hook(earlier);
    };

    modelfuzz::test(&on_second_message(replace)).expect_failure("in a task");
    modelfuzz::test(&on_second_message(extend)).expect_failure("in a task");
    modelfuzz::test(&on_second_message(silence)).expect_failure("under the system's own hook");
}

#[test]
fn unwinding_without_a_panic_is_no_failure() {
    let simulation = on_second_message(|| drop(catch_unwind(|| resume_unwind(Box::new(())))));
    run(modelfuzz::test(&simulation).runs(50)).unwrap();
}

#[test]
#[should_panic(expected = "no settings")]
fn a_panic_outside_the_nodes_is_the_test_s_own() {
    let simulation = Simulation::<Listener>::from_options(
        "unset",
        |_| panic!("no settings"),
        |(), _| unreachable!(),
    );
    modelfuzz::test(&simulation).expect_failure("");
}

#[test]
fn a_test_may_inspect_its_files_between_simulations_and_use_any_thread() {
    let search = |directory: &Path| {
        let simulation = on_second_message(|| process::abort());
        let result = modelfuzz::test(&simulation).failures(directory).try_run();
        result.unwrap_err().to_string()
    };

    let directory = tempdir().unwrap();
    assert!(search(directory.path()).contains("SIGABRT"));
    fs::remove_file(&files(&directory)[0]).unwrap();
    assert!(search(directory.path()).contains("length 3"));

    let other = thread::spawn(move || search(tempdir().unwrap().path()));
    assert!(other.join().unwrap().contains("length 3"));
}

/// Fails only after many runs, and takes a while to minimise.
fn rare_failures() -> Simulation<Listener> {
    let simulation = listeners(|_| {}).sizes([3, 4]).reuse_thread();
    simulation.invariant("the counts are no key", |cluster| {
        !cluster.running().map(|it| it.heard).eq([11, 2, 7])
    })
}

#[test]
fn a_seed_gives_the_same_failure_with_any_number_of_jobs() {
    let simulation = rare_failures();
    let mut late_failures = 0;
    for seed in 0..3 {
        let [one, three] = [1, 3].map(|jobs| {
            let test = modelfuzz::test(&simulation)
                .runs(5000)
                .seed(seed)
                .jobs(jobs);
            let text = run(test).unwrap_err().to_string();

            // The name consists of the hashes of the minimised schedule and of the original.
            let (path, _) = text.split_once(".txt").unwrap();
            let (_, name) = path.rsplit_once('/').unwrap();
            (text.lines().next().unwrap().to_owned(), name.to_owned())
        });
        assert_eq!(one, three);

        let run: u32 = one
            .0
            .split([' ', ','])
            .find_map(|it| it.parse().ok())
            .unwrap();
        late_failures += u32::from(run > 100);
    }
    assert!(late_failures > 0);
}

/// Returns a file that is the same for a test and its jobs.
fn file_of_test(name: &str) -> PathBuf {
    let is_job = env::var_os("MODELFUZZ_TEST_JOB").is_some();
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    if !is_job {
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(&path).unwrap();
    }
    path
}

/// Returns whether this is the first call for a directory, in any process.
fn is_first(directory: &Path, name: &str) -> bool {
    // The simulation would notice libc's function.
    let path = std::ffi::CString::new(directory.join(name).to_str().unwrap()).unwrap();
    // SAFETY: the path is a C string.
    unsafe { libc::mkfifo(path.as_ptr(), 0o600) == 0 }
}

fn is_helper() -> bool {
    let parent = fs::read(format!(
        "/proc/{}/environ",
        std::os::unix::process::parent_id()
    ));
    String::from_utf8_lossy(&parent.unwrap()).contains("MODELFUZZ_TEST_JOB")
}

#[test]
fn helpers_add_their_evidence_and_a_killed_one_loses_none() {
    let directory = file_of_test("killed-helper");
    let (marks, messages) = (directory.clone(), Mutex::new(0));
    let is_helper = is_helper();

    let simulation = listeners(move |_| {
        let mut messages = messages.lock().unwrap();
        *messages += 1;
        if is_helper && *messages == 500 && is_first(&marks, "killed") {
            // SAFETY: the function has no preconditions.
            unsafe { libc::raise(libc::SIGKILL) };
        }
    });
    let simulation = simulation
        .invariant("nobody hears much", |cluster| {
            cluster.running().all(|it| it.heard < 20)
        })
        .known_failure("nobody hears much", "It is counted.")
        .reuse_thread();

    let [one, three] =
        [1, 3].map(|jobs| run(modelfuzz::test(&simulation).runs(3000).jobs(jobs)).unwrap());
    assert!(one.to_string().contains("of 30"), "{one}");
    assert_eq!(one.to_string(), three.to_string());
    assert!(directory.join("killed").exists());
}

#[test]
fn a_killed_leader_loses_no_failure_and_invents_none() {
    let directory = file_of_test("killed-leader");
    let killed_once = |name: &'static str, has_bug: bool| {
        let marks = directory.clone();
        on_second_message(move || {
            if is_first(&marks, name) {
                // SAFETY: the function has no preconditions.
                unsafe { libc::raise(libc::SIGKILL) };
            }
            assert!(!has_bug, "the real bug");
        })
    };

    run(modelfuzz::test(&killed_once("correct", false)).runs(50)).unwrap();
    assert!(signature(modelfuzz::test(&killed_once("wrong", true))).contains("the real bug"));
}

#[test]
fn the_system_s_output_is_shown_once_and_no_job_outlives_its_test() {
    const INNER: &str = "ENDLESS_TEST";
    if env::var_os(INNER).is_some() {
        println!("before the simulation");
        let has_spoken = Mutex::new(false);
        let simulation = listeners(move |_| {
            if !std::mem::replace(&mut has_spoken.lock().unwrap(), true) {
                println!("job {}", process::id());
            }
        });
        run(modelfuzz::test(&simulation).runs(u64::MAX).jobs(2)).unwrap();
    }

    // Nothing else removes the temporary files of a test that is killed.
    let scratch = tempdir().unwrap();
    let mut test = Command::new(env::current_exe().unwrap())
        .args(["--exact", thread::current().name().unwrap(), "--nocapture"])
        .env(INNER, "1")
        .env("TMPDIR", scratch.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();

    let (mut jobs, mut starts) = (Vec::new(), 0);
    let mut lines = std::io::BufRead::lines(std::io::BufReader::new(test.stdout.take().unwrap()));
    while jobs.len() < 2 {
        let line = lines.next().unwrap().unwrap();
        starts += u32::from(line.contains("before the simulation"));
        jobs.extend(
            line.strip_prefix("job ")
                .map(|id| format!("/proc/{id}/status")),
        );
    }
    assert_eq!(starts, 1);

    test.kill().unwrap();
    test.wait().unwrap();
    let is_alive = |it: &String| fs::read_to_string(it).is_ok_and(|it| !it.contains("State:\tZ"));
    let mut attempts = 0..6000;
    while jobs.iter().any(is_alive) {
        attempts.next().expect("the jobs end with their test");
        thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn a_job_runs_the_simulation_that_its_test_has_drawn() {
    #[expect(clippy::disallowed_types, reason = "its order is random")]
    let names = std::collections::HashSet::<char>::from_iter('a'..='z');

    for name in names.into_iter().take(4) {
        let simulation = listeners(move |_| panic!("in {name}"));
        modelfuzz::test(&simulation).expect_failure(&format!("in {name}"));
    }
}

#[test]
fn a_failure_that_only_a_helper_sees_is_reported() {
    let is_helper = is_helper();
    let simulation = listeners(move |_| assert!(!is_helper, "in a helper"));

    let text = run(modelfuzz::test(&simulation).runs(u64::MAX).jobs(2))
        .unwrap_err()
        .to_string();
    assert!(
        text.contains("in a helper") && text.contains("did not reproduce"),
        "{text}"
    );
}

#[test]
fn without_jobs_a_test_sees_what_its_nodes_record() {
    let most = Rc::new(std::cell::Cell::new(0));
    let shared = Rc::clone(&most);
    let simulation = listeners(move |heard| shared.update(|most: u32| most.max(heard)));

    run(modelfuzz::test(&simulation).runs(50).jobs(0)).unwrap();
    assert!(most.get() > 1);
}
