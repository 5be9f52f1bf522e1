//! Operations, disks and conditions.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use modelfuzz::tokio::{AsyncSimulation, Error, Host, Refused, Tokio};
use modelfuzz::{ApiSpec, Domain, Operation, Simulation};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::sleep;

use crate::{N2, pair, search, setup_error};

/// Returns a store on one node. `finish` runs after each write.
fn store(
    finish: impl AsyncFn(&Host, u64) -> Result<(), Error> + 'static,
) -> Simulation<Tokio<Mutex<Host>>> {
    let with_key = |name| Operation::new(name).with("key", Domain::keys(1));

    Simulation::tokio("store", async |host| Ok(Mutex::new(host)))
        .operation(
            with_key("set").with("value", Domain::Fresh),
            async move |host, call| {
                let host = host.lock().await;
                let value: u64 = call.argument("value")?;
                host.write("value", value);
                finish(&host, value).await
            },
        )
        .operation(with_key("get"), async |host, _| {
            Ok(host.lock().await.read::<u64>("value"))
        })
        .api(ApiSpec::built_in("KeyValue"))
        .nodes(1)
        .max_choices(20)
}

/// Syncs a write, and then returns an error for the first call.
async fn sync_and_fail(host: &Host, value: u64, error: Error) -> Result<(), Error> {
    host.sync().await;
    if value == 1 { Err(error) } else { Ok(()) }
}

#[test]
fn a_crash_loses_an_unsynced_write() {
    modelfuzz::test(&store(async |_, _| Ok(()))).expect_failure("linearizability");
}

#[test]
fn only_a_refusal_promises_that_a_call_had_no_effect() {
    let unknown = store(async |host, value| sync_and_fail(host, value, "timeout".into()).await);
    search(&unknown, 200).unwrap();

    let refused =
        store(async |host, value| sync_and_fail(host, value, Refused("full".into()).into()).await);
    modelfuzz::test(&refused).expect_failure("linearizability");
}

#[test]
fn boxed_errors_convert_and_keep_their_meaning() {
    fn check<Boxed: From<Refused> + Into<Error>>() {
        let refused = store(async |host, value| {
            let error = Boxed::from(Refused("full".into()));
            sync_and_fail(host, value, error.into()).await
        });
        modelfuzz::test(&refused).expect_failure("linearizability");
    }

    check::<Box<dyn std::error::Error>>();
    check::<Box<dyn std::error::Error + Send + Sync>>();
}

#[test]
fn a_missing_argument_is_a_setup_error() {
    let simulation = Simulation::tokio("typo", async |_| Ok(()))
        .operation(Operation::write(), async |(), call| {
            Ok(call.argument::<u64>("valeu")?)
        });
    assert!(setup_error(&simulation).contains("valeu"));
}

#[test]
fn an_invariant_sees_the_work_of_tasks() {
    let start = async |host: Host| {
        let has_message = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&has_message);
        tokio::spawn(async move {
            host.channel::<()>().send(N2, ()).await;
            while host.channel::<()>().recv().await.0 == N2 {}
            flag.store(true, Ordering::Relaxed);
        });
        Ok(has_message)
    };

    let simulation = Simulation::tokio("flag", start).invariant("no message arrives", |nodes| {
        nodes.iter().all(|flag| !flag.load(Ordering::Relaxed))
    });
    modelfuzz::test(&simulation).expect_failure("no message arrives");
}

#[test]
fn a_condition_can_ask_a_task() {
    let start = async |host: Host| {
        let (sender, mut questions) = mpsc::channel::<oneshot::Sender<u64>>(1);
        tokio::spawn(async move {
            while let Some(question) = questions.recv().await {
                question.send(host.restarts()).unwrap();
            }
        });
        Ok(sender)
    };
    let simulation = |limit| {
        let simulation = Simulation::tokio("actor", start).nodes(1).max_choices(20);
        simulation.after_healing("few restarts", async move |nodes| {
            let (question, answer) = oneshot::channel();
            nodes[0].send(question).await.unwrap();
            answer.await.unwrap() < limit
        })
    };

    search(&simulation(100), 50).unwrap();
    modelfuzz::test(&simulation(1)).expect_failure("few restarts");
}

#[test]
fn a_condition_that_waits_for_a_timer_is_a_setup_error() {
    let simulation = pair(async |host| {
        loop {
            host.channel().send(N2, ()).await;
            sleep(Duration::from_millis(10)).await;
        }
    })
    .after_healing("waits", async |_| {
        sleep(Duration::from_secs(1)).await;
        true
    });
    assert!(setup_error(&simulation).contains("cannot wait for timers"));
}
