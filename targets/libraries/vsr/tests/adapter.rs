//! Checks the adapter without the spec, which only the benchmark fetches.

use modelfuzz_testkit::{failure, options, parse_schedule};
use vsr_target::{Bug, simulation};

/// The primary of the second view takes a write before it has the first one.
const EARLY_REQUEST: &str = "call n1 write
    deliver n1->n3 1
    deliver n3->n1 1
    timeout n2
    call n2 write
    deliver n2->n3 1
    deliver n3->n2 2
    deliver n2->n3 6
    call n2 read
    deliver n2->n3 6
    deliver n3->n2 6";

#[test]
fn the_adapter_avoids_a_bug_unless_it_is_asked_for() {
    let run = |bugs| {
        let target = simulation(bugs);
        failure(
            &target,
            &parse_schedule(&target, EARLY_REQUEST),
            &options(&target, &[]),
        )
    };

    assert!(run(&[Bug::EarlyRequest]).is_some_and(|it| it.contains("linearizability")));
    assert_eq!(run(&[]), None);
}
