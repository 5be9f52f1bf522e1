//! Tasks that run on tokio's blocking pool.

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use modelfuzz::tokio::{AsyncSimulation, Host, Tokio};
use modelfuzz::{ChoiceKind, Simulation, assert_unreachable};
use tokio::net::UdpSocket;
use tokio::runtime::{Builder, Handle};
use tokio::sync::mpsc;
use tokio::task::{block_in_place, spawn_blocking, yield_now};
use tokio::time::{Instant, sleep};

use crate::{N1, N2, pair, replay, say, search, setup_error};

const SECOND: Duration = Duration::from_secs(1);

/// Returns a simulation in which a single node runs one blocking task.
fn blocking(task: fn(Host)) -> Simulation<Tokio<()>> {
    pair(async move |host| spawn_blocking(move || task(host))).nodes(1)
}

#[test]
fn blocking_tasks_interleave_in_the_same_way_every_time() {
    let simulation = pair(async |host| {
        let (sender, mut receiver) = mpsc::channel(1);
        for task in 0..4 {
            let sender = sender.clone();
            spawn_blocking(move || {
                for _ in 0..5 {
                    sender.blocking_send((task, rand::random::<u64>())).unwrap();
                }
            });
        }

        while let Some(message) = receiver.recv().await {
            say(&host, format!("{message:?}"));
        }
    });

    let lines = replay(&simulation, "");
    assert_eq!(lines.len(), 40);
    for _ in 0..10 {
        assert_eq!(replay(&simulation, ""), lines);
    }
    search(
        &simulation.waive("activity", "The nodes are independent."),
        3,
    )
    .unwrap();
}

#[test]
fn sleeps_and_timeouts_use_the_simulated_clock() {
    let simulation = blocking(|host| {
        let start = Instant::now();
        thread::sleep(2 * SECOND);
        say(&host, format!("{:?}", start.elapsed()));

        let (_sender, receiver) = std::sync::mpsc::channel::<()>();
        receiver.recv_timeout(3 * SECOND).unwrap_err();
        say(&host, format!("{:?}", start.elapsed()));
    });

    assert!(replay(&simulation, "").is_empty());
    assert_eq!(
        replay(&simulation, "timeout n1; timeout n1"),
        ["n1: 2s", "n1: 5s"]
    );
}

#[test]
fn panics_and_assertions_in_blocking_tasks_are_failures() {
    modelfuzz::test(&blocking(|_| panic!("detached"))).expect_failure("detached");
    modelfuzz::test(&blocking(|_| assert_unreachable!("checked"))).expect_failure("checked");
}

#[test]
fn a_blocking_task_can_use_the_runtime_and_its_sockets() {
    let simulation = blocking(|host| {
        Handle::current().block_on(async {
            let socket = UdpSocket::bind("localhost:7").await.unwrap();
            socket.send_to(b"abc", "localhost:7").await.unwrap();
            say(&host, socket.recv(&mut [0; 8]).await.unwrap());
        });
    });
    assert_eq!(replay(&simulation, ""), ["n1: 3"]);
}

#[test]
fn an_async_task_can_spin_or_block_until_a_blocking_task_is_done() {
    let simulation = pair(async |host| {
        let task = spawn_blocking(|| {});
        while !task.is_finished() {
            yield_now().await;
        }

        let (sender, receiver) = std::sync::mpsc::channel();
        spawn_blocking(move || sender.send("done"));
        say(&host, receiver.recv().unwrap());
    });
    assert_eq!(replay(&simulation, ""), ["n1: done", "n2: done"]);
}

#[test]
fn the_search_lets_an_input_overtake_a_blocking_task() {
    let simulation = pair(async |host| {
        let channel = host.channel();
        if host.id() == N1 {
            channel.send(N2, ()).await;
            return channel.send(N2, ()).await;
        }

        channel.recv().await;
        tokio::select! {
            _ = spawn_blocking(|| {}) => {}
            _ = channel.recv() => panic!("overtaken"),
        }
    });

    assert!(replay(&simulation, "deliver n1->n2 2").is_empty());
    modelfuzz::test(&simulation).expect_failure("overtaken");
}

#[test]
fn a_blocking_task_has_no_effect_after_a_crash() {
    let simulation = blocking(|host| {
        say(&host, format!("{:?}", host.read::<u8>("late")));
        thread::sleep(SECOND);

        say(&host, "too late");
        host.write("late", 1_u8);
        assert_unreachable!("a real crash would not get here");
        panic!("or here");
    });
    assert_eq!(
        replay(&simulation, "crash n1 keep; restart n1"),
        ["n1: None", "n1: None"]
    );
}

#[test]
fn a_lock_that_other_tests_use_does_not_suspend_a_blocking_task() {
    static SHARED: Mutex<()> = Mutex::new(());

    let test = || {
        let simulation = blocking(|host| {
            for _ in 0..50 {
                let _guard = SHARED.lock().unwrap();
                thread::yield_now();
            }
            say(&host, "done");
        });
        assert_eq!(replay(&simulation, ""), ["n1: done"]);
    };

    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(test);
        }
    });
}

#[test]
fn unsupported_calls_are_setup_errors_that_name_their_caller() {
    let own_runtime = blocking(|_| {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async { sleep(SECOND).await });
    });

    for (simulation, expected) in [
        (own_runtime, "server mode"),
        (
            pair(async |_| block_in_place(|| {})),
            "calls `block_in_place`",
        ),
    ] {
        let error = setup_error(&simulation.disable(&[ChoiceKind::Crash]));
        assert!(error.contains(expected), "{error}");
        assert!(error.contains("that_name_their_caller"), "{error}");
    }
}

#[test]
fn waiting_for_a_lock_that_a_sleeping_task_holds_is_a_setup_error() {
    let start = async |_| {
        let lock = Arc::new(Mutex::new(()));
        let shared = Arc::clone(&lock);
        spawn_blocking(move || {
            let _guard = shared.lock().unwrap();
            thread::sleep(SECOND);
        });
        Ok(lock)
    };

    let simulation = Simulation::tokio("sleeper", start)
        .invariant("the lock is intact", |locks| locks[0].lock().is_ok());
    assert!(setup_error(&simulation).contains("until a paused thread resumes"));
}
