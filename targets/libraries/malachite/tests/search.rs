//! Checks Malachite. Its specs are in other repositories, so .ci/public-specs runs the checks that need them.

use std::fs;
use std::path::PathBuf;

use malachite_target::{simulation, with_quint};
use modelfuzz_testkit::{failure, options, parse_schedule};

/// The proposer n3 and n1 decide, with the help of n4.
const DECISION: &str = "
    deliver n3->n1 2
    deliver n3->n4 2
    deliver n4->n1
    deliver n1->n4
    deliver n1->n3
    deliver n4->n3
    deliver n3->n1
    deliver n4->n1";

#[test]
fn a_faulty_validator_helps_to_decide() {
    let is_undecided = |cluster: &modelfuzz::Cluster<malachite_target::Validator>| {
        cluster
            .running()
            .all(|validator| validator.decision().is_none())
    };
    let target = simulation().invariant("undecided", is_undecided);
    let run = |text| {
        failure(
            &target,
            &parse_schedule(&target, text),
            &options(&target, &["model=off"]),
        )
    };

    assert!(run(DECISION).is_some_and(|signature| signature.contains("undecided")));
    assert_eq!(run(DECISION.trim_end_matches("deliver n4->n1")), None);
}

#[test]
fn a_run_without_the_spec_says_where_it_is() {
    let error = modelfuzz::test(&simulation()).try_run().unwrap_err();
    assert!(
        error.to_string().contains("in a checkout of CometBFT"),
        "{error}"
    );
}

#[test]
#[ignore = "needs a checkout"]
fn public_spec_in_quint() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    #[expect(clippy::disallowed_methods, reason = "the script passes its checkout")]
    let checkout = std::env::var_os("MALACHITE").expect("run .ci/public-specs");
    let (original, copy) = (
        PathBuf::from(checkout).join("specs/consensus/quint"),
        directory.path(),
    );

    fs::create_dir(copy.join("spells")).unwrap();
    for name in [
        "statemachineAsync",
        "driver",
        "consensus",
        "votekeeper",
        "types",
        "spells/basic",
        "spells/extra",
    ] {
        let file = format!("{name}.qnt");
        fs::copy(original.join(&file), copy.join(&file)).unwrap();
    }
    fs::write(copy.join("events.qnt"), include_str!("../events.qnt")).unwrap();

    let target = with_quint(modelfuzz_quint::read_spec(&copy.join("events.qnt"), None).unwrap());
    let run = |text| {
        failure(
            &target,
            &parse_schedule(&target, text),
            &options(&target, &[]),
        )
    };
    assert_eq!(run(DECISION), None);

    // n2 holds three prevotes before the proposal arrives. The spec then starts no timer for them.
    let early_prevotes = "
        timeout n1
        timeout n4
        deliver n1->n2
        deliver n4->n2
        reorder n3->n2 1
        deliver n3->n2 2
        timeout n2
        timeout n2";
    assert!(run(early_prevotes).is_some_and(|signature| signature.contains("expires needs")));
}
