//! Async nodes that report their state.

use std::collections::BTreeMap;
use std::time::Duration;

use modelfuzz::tokio::Tokio;
use modelfuzz::{Simulation, SpecFiles};

use crate::{N1, N2, pair, replay, search};

const SPEC: &str = r#"---- MODULE Count ----
EXTENDS Naturals
CONSTANTS n1, n2
VARIABLES count, msgs
Init == count = [i \in {n1, n2} |-> 0] /\ msgs = {}
Add == /\ count' = [count EXCEPT ![n1] = @ + 1]
       /\ msgs' = msgs \cup {[type |-> "Update", value |-> count'[n1]]}
Copy(m) == m.value > count[n2] /\ count' = [count EXCEPT ![n2] = m.value] /\ UNCHANGED msgs
Restart(i) == count' = [count EXCEPT ![i] = 0] /\ UNCHANGED msgs
Next == Add \/ (\E m \in msgs : Copy(m)) \/ \E i \in {n1, n2} : Restart(i)
===="#;

const CONFIG: &str = "CONSTANTS n1 = n1 n2 = n2 INIT Init NEXT Next";

#[derive(Debug)]
struct Update(u64);

/// The first node counts, and the second one merges the updates into its own count.
fn counters(update: fn(u64) -> Update, merge: fn(u64, u64) -> u64) -> Simulation<Tokio<()>> {
    let simulation = pair(async move |host| {
        let channel = host.channel();
        let mut count = 0;
        loop {
            host.set_state(&BTreeMap::from([("count", count)]));
            if host.id() == N1 {
                tokio::time::sleep(Duration::from_secs(1)).await;
                count += 1;
                channel.send(N2, update(count)).await;

                // The schedule can interrupt the node here, before it sets its state.
                tokio::task::yield_now().await;
            } else {
                let (_, Update(value)) = channel.recv().await;
                count = merge(count, value);
            }
        }
    });

    let files = SpecFiles::new([("Count.tla", SPEC)], "Count.tla", ("Count.cfg", CONFIG));
    simulation.spec(files).message_variable("msgs")
}

#[test]
fn a_correct_node_conforms_without_events() {
    search(&counters(Update, u64::max), 100).unwrap();
}

#[test]
fn an_invalid_state_or_message_is_a_failure() {
    let choices = "timeout n1; timeout n1; reorder n1->n2 1; deliver n1->n2 8";
    assert_eq!(
        replay(&counters(Update, |_, new| new), choices),
        ["conformance: Copy needs m.value > count[n2]"]
    );
    assert_eq!(
        replay(&counters(|_| Update(0), u64::max), choices),
        [
            "conformance: the spec does not send this Update message after a timeout, whose value differs in Add"
        ]
    );
}
