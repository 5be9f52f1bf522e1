//! Timers, crashes, panics, and the order of tasks.

use std::time::Duration;

use modelfuzz::tokio::{Host, Tokio};
use modelfuzz::{ChoiceKind, Simulation};
use tokio::time::{Instant, sleep};

use crate::{N1, N2, pair, replay, say, search};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_timer_can_be_late_but_not_early() {
    let simulation = pair(async |host| {
        let start = Instant::now();
        sleep(if host.id() == N1 { SECOND } else { 5 * SECOND }).await;
        say(&host, format!("{:?}", start.into_std().elapsed()));
    });

    assert_eq!(
        replay(&simulation, "timeout n1; timeout n2"),
        ["n1: 1s", "n2: 5s"]
    );
    assert_eq!(
        replay(&simulation, "timeout n2; timeout n1"),
        ["n2: 5s", "n1: 5s"]
    );
}

#[test]
fn the_earliest_timer_makes_no_other_timer_late() {
    let simulation = pair(async |host| {
        let start = Instant::now();
        if host.id() == N1 {
            sleep(SECOND).await;
            sleep(9 * SECOND).await;
        } else {
            sleep(2 * SECOND).await;
        }
        say(&host, format!("{:?}", start.elapsed()));
    });

    assert_eq!(replay(&simulation, "timeout n1; timeout n2"), ["n2: 2s"]);
}

#[test]
fn a_loop_that_yields_lets_time_pass() {
    let simulation = pair(async |host| {
        let start = Instant::now();
        while host.id() == N1 && start.elapsed() < Duration::from_millis(3) {
            tokio::task::yield_now().await;
        }
        say(&host, "done");
    });

    assert_eq!(replay(&simulation, "timeout n1"), ["n2: done", "n1: done"]);
}

#[test]
fn a_panic_in_a_detached_task_is_a_failure() {
    let simulation = pair(async |_| {
        sleep(SECOND).await;
        tokio::spawn(async { panic!("nobody waits for this task") });
    });
    modelfuzz::test(&simulation).expect_failure("nobody waits for this task");
}

#[test]
fn a_crash_drops_the_tasks_and_hides_their_destructors() {
    struct Guard(Host);

    impl Drop for Guard {
        fn drop(&mut self) {
            say(&self.0, "dropped");
            panic!("a real crash would not get here");
        }
    }

    let simulation = pair(async |host| {
        let _guard = Guard(host.clone());
        say(&host, host.restarts());
        std::future::pending::<()>().await;
    });

    assert_eq!(
        replay(&simulation, "crash n1 lose; restart n1"),
        ["n1: 0", "n2: 0", "n1: 1"]
    );
}

#[test]
fn select_takes_both_branches_in_the_same_order_each_time() {
    let simulation = pair(async |host| {
        for _ in 0..40 {
            tokio::select! {
                () = async {} => say(&host, "first"),
                () = async {} => say(&host, "second"),
            }
        }
    });

    let lines = replay(&simulation, "");
    assert!(lines[..40].iter().any(|line| *line != lines[0]));
    assert_eq!(replay(&simulation, ""), lines);
}

#[test]
fn a_task_that_yields_runs_after_the_other_tasks() {
    let simulation = pair(async |host| {
        if host.id() == N1 {
            sleep(SECOND).await;
            for name in ["a", "b"] {
                let host = host.clone();
                tokio::spawn(async move {
                    host.channel().send(N2, name).await;
                    say(&host, name);
                });
            }
        }
    });

    let choices = "timeout n1";
    assert_eq!(replay(&simulation, choices), ["n1: a", "n1: b"]);

    let choices = "decide n1 1 yield; timeout n1";
    assert_eq!(replay(&simulation, choices), ["n1: b", "n1: a"]);
}

#[test]
fn the_search_lets_an_input_overtake_a_ready_task() {
    let simulation = pair(async |host| {
        let channel = host.channel::<u8>();
        if host.id() == N1 {
            channel.send(N2, 1).await;
            channel.send(N2, 2).await;
        }

        channel.recv().await;
        let task = tokio::spawn(async {});
        channel.recv().await;
        assert!(task.is_finished(), "overtaken");
    });

    assert!(replay(&simulation, "deliver n1->n2 2").is_empty());
    let lines = replay(&simulation, "decide n2 2 interrupt; deliver n1->n2 2");
    assert!(lines[0].ends_with("overtaken"));

    modelfuzz::test(&simulation).expect_failure("overtaken");
}

#[test]
fn a_function_that_fails_or_never_returns_does_not_pass() {
    let failing = Simulation::tokio("failing", async |_| Err::<(), _>("no port".into()));
    let error = search(&failing, 5).unwrap_err().to_string();
    assert!(error.contains("n1: no port"), "{error}");

    let endless = Simulation::tokio("endless", async |_| Ok(std::future::pending::<u8>().await));
    let error = search(&endless, 5).unwrap_err().to_string();
    assert!(error.contains("into a task with `tokio::spawn`"), "{error}");
}

#[test]
fn the_search_varies_the_first_random_numbers() {
    let first = pair(async |_| assert!(rand::random::<bool>(), "heads"));
    let second = pair(async |_| assert!(!rand::random::<bool>(), "tails"));

    modelfuzz::test(&first.nodes(1).disable(&[ChoiceKind::Crash])).expect_failure("heads");
    modelfuzz::test(&second.nodes(1).disable(&[ChoiceKind::Crash])).expect_failure("tails");
}

#[test]
fn a_panic_in_a_task_ends_the_execution() {
    let simulation = Simulation::<Tokio<()>>::tokio("early", async |_| panic!("no configuration"));

    let error = search(&simulation, 5).unwrap_err().to_string();
    assert!(error.contains("when the system started"), "{error}");
}
