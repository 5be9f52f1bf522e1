//! Races across locks and channels that are ready. `.ci/daily tokio-unstable` also runs all async tests with tokio's hooks.

use std::sync::Arc;

use modelfuzz::tokio::{AsyncSimulation, Tokio};
use modelfuzz::{ApiSpec, ChoiceKind, Operation, Simulation};
use tokio::io::{self, AsyncReadExt};
use tokio::sync::Mutex;

use crate::{pair, replay, say, search};

type Count = Arc<Mutex<u64>>;

async fn racy(count: Count) -> u64 {
    let next = *count.lock().await + 1;
    *count.lock().await = next;
    next
}

async fn correct(count: Count) -> u64 {
    let mut count = count.lock().await;
    *count += 1;
    *count
}

fn counter(increment: impl AsyncFn(Count) -> u64 + 'static) -> Simulation<Tokio<Count>> {
    Simulation::tokio("counter", async |_| Ok(Count::default()))
        .operation(Operation::new("increment"), async move |count, _| {
            Ok(increment(Arc::clone(count)).await)
        })
        .api(ApiSpec::built_in("Counter"))
        .disable(&[ChoiceKind::Crash])
        .nodes(1)
        .max_choices(40)
}

#[test]
fn a_call_can_be_overtaken_between_two_locks() {
    let calls = "call n1 increment; call n1 increment; timeout n1";
    assert!(replay(&counter(racy), calls).is_empty());
    assert!(
        replay(&counter(racy), &format!("decide n1 1 switch; {calls}"))[0]
            .contains("linearizability")
    );

    modelfuzz::test(&counter(racy)).expect_failure("linearizability");
    search(&counter(correct), 200).unwrap();
}

#[test]
fn a_switch_does_not_starve_an_operation_that_needs_two_units_at_once() {
    let simulation = Simulation::tokio("copy", async |host| Ok(host))
        .nodes(1)
        .operation(Operation::new("copy"), async |host, _| {
            let length = io::copy(&mut io::repeat(0).take(3), &mut io::sink()).await?;
            say(host, format!("copied {length}"));
            Ok(())
        });

    for count in 1..=4 {
        let lines = replay(
            &simulation,
            &format!("decide n1 {count} switch; call n1 copy; timeout n1"),
        );
        assert!(
            lines.contains(&"n1: copied 3".to_owned()),
            "{count}: {lines:?}"
        );
    }
}

#[test]
fn a_race_in_a_spawned_task_is_found_or_declared_unexplored() {
    let spawned = counter(async |count| tokio::spawn(racy(count)).await.unwrap());

    if cfg!(tokio_unstable) {
        modelfuzz::test(&spawned).expect_failure("linearizability");
        let summary = search(
            &counter(async |count| tokio::spawn(correct(count)).await.unwrap()),
            200,
        );
        assert!(!summary.unwrap().to_string().contains("tokio_unstable"));
    } else {
        let summary = search(&spawned, 50).unwrap().to_string();
        assert!(summary.contains("`preempt` was not checked"), "{summary}");
        assert!(summary.contains("--cfg tokio_unstable"), "{summary}");
    }
}

#[test]
fn select_takes_the_same_branches_in_both_kinds_of_build() {
    let simulation = pair(async |host| {
        let mut branches = String::new();
        for _ in 0..16 {
            branches.push(tokio::select! { () = async {} => 'a', () = async {} => 'b' });
        }
        say(&host, branches);
    });
    assert_eq!(replay(&simulation.nodes(1), ""), ["n1: abbbbaaaabbbbaaa"]);
}
