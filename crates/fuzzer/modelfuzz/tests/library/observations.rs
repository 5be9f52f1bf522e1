//! Oracles that check observations under `cargo test`.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz::observation::Observation;
use modelfuzz::{AdapterError, Context, Event, Fields, Node, NodeId, Simulation, TestError};

/// Declares itself the leader of term 1, in a field with this name.
struct Usurper(&'static str);

impl Node for Usurper {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        cx.emit(
            Event::new("BecomeLeader")
                .with("i", cx.id())
                .with(self.0, 1),
        );
    }
}

fn observe(event: &Event, observations: &mut Vec<Observation>) -> Result<(), AdapterError> {
    if event.name == "BecomeLeader" {
        let fields = Fields(&event.fields);
        let (node, term) = (fields.read("i")?, fields.read("term")?);
        observations.push(Observation::Leader { node, term });
    }
    Ok(())
}

fn error(oracle: &str, field: &'static str) -> TestError {
    let simulation = Simulation::new("usurpers", move |_| Usurper(field))
        .waive("activity", "The nodes are independent.")
        .observe(&[oracle], observe)
        .max_choices(20);
    let directory = tempfile::tempdir().unwrap();
    let test = modelfuzz::test(&simulation).failures(directory.path());
    test.runs(20).try_run().unwrap_err()
}

#[test]
fn a_test_passes_only_if_its_oracles_have_accepted_something() {
    assert!(matches!(error("leader", "term"), TestError::Failure { .. }));
    assert!(matches!(error("leader", "trem"), TestError::Setup(text) if text.contains("`term`")));
    assert!(matches!(error("commit", "term"), TestError::Unknown(text) if text.contains("commit")));
}

#[test]
#[should_panic(expected = "invalid oracle `all`")]
fn a_test_must_name_each_oracle() {
    error("all", "term");
}
