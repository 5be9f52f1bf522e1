//! Checks the current release of yrs against the spec.

use modelfuzz_testkit::{failure, options, parse_schedule};
use yrs_target::simulation;

#[test]
fn a_deletion_may_overtake_its_insertion() {
    let target = simulation();
    let text = "call n1 insert index=0\ncall n1 delete index=0\nreorder n1->n2 1\ndeliver n1->n2 2";
    let schedule = parse_schedule(&target, text);

    assert_eq!(failure(&target, &schedule, &options(&target, &[])), None);
}

#[test]
fn short_schedules_conform() {
    let simulation = simulation().max_choices(40);
    let directory = tempfile::tempdir().expect("a temporary directory");

    let test = modelfuzz::test(&simulation).failures(directory.path());
    test.runs(50).try_run().unwrap();
}
