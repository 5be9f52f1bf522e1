//! State that belongs to the whole process is a setup error, and never a failure or a hang.

#![expect(clippy::disallowed_methods, reason = "the nodes start threads")]

use std::fs::File;
use std::io::Write;
use std::sync::{LazyLock, Mutex, OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use modelfuzz::Simulation;
use modelfuzz::tokio::{Host, Tokio};
use tokio::sync::oneshot;

use crate::{pair, setup_error};

#[track_caller]
fn assert_refused<T>(simulation: &Simulation<Tokio<T>>, expected: &str) {
    let error = setup_error(simulation);
    assert!(error.contains(expected), "{error}");
    assert!(error.contains("server mode"), "{error}");
}

#[test]
fn a_global_pool_is_refused() {
    type Pool = Mutex<Option<mpsc::Sender<oneshot::Sender<()>>>>;

    async fn start(pool: &Pool) -> Result<(), modelfuzz::tokio::Error> {
        let (reply, done) = oneshot::channel();
        let new_pool = || {
            let (sender, inbox) = mpsc::channel::<oneshot::Sender<()>>();
            thread::spawn(move || inbox.iter().for_each(|reply| _ = reply.send(())));
            sender
        };
        pool.lock()
            .unwrap()
            .get_or_insert_with(new_pool)
            .send(reply)?;
        Ok(done.await?)
    }

    // With one node, the next life finds the thread.
    for nodes in [1, 2] {
        let pool = Pool::default();
        let simulation = Simulation::tokio("pool", async move |_| start(&pool).await);
        assert_refused(&simulation.nodes(nodes), "wakes a thread that another node");
    }
}

#[test]
fn a_global_thread_that_polls_is_refused() {
    static TICKER: LazyLock<()> = LazyLock::new(|| {
        thread::spawn(|| {
            loop {
                thread::sleep(Duration::from_secs(1));
            }
        });
    });
    assert_refused(&pair(async |_| *TICKER), "a lazy static starts a thread");
}

#[test]
fn waking_the_task_of_another_node_is_refused() {
    static LOCK: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

    let simulation = pair(async |_| {
        let _guard = LOCK.lock().await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    });
    assert_refused(&simulation, "wakes another node's task");
}

#[test]
fn a_file_in_a_static_is_refused() {
    for (nodes, expected) in [(1, "an earlier life has opened"), (2, "n2 uses n1's files")] {
        let log = OnceLock::new();
        let simulation = Simulation::tokio("log", async move |host: Host| {
            let path = host.directory().join("log");
            Ok(log
                .get_or_init(|| File::create(path).unwrap())
                .write_all(b"started")?)
        });
        assert_refused(&simulation.nodes(nodes), expected);
    }
}

#[test]
fn spinning_on_the_clock_is_refused_even_once_per_process() {
    static CALIBRATED: LazyLock<()> = LazyLock::new(|| {
        let start = Instant::now();
        while start.elapsed() < Duration::from_millis(200) {}
    });
    assert_refused(
        &pair(async |_| *CALIBRATED),
        "spins until the clock advances",
    );
}
