//! Nodes that stop reporting their state.

use std::collections::BTreeMap;
use std::ops::Range;

use modelfuzz::{Context, Node, NodeId, Simulation, SpecFiles, Summary, TestError};
use serde::Serialize;

const SPEC: &str = r"---- MODULE Toggle ----
VARIABLE on
Init == on = FALSE
Next == on' = ~on
====";

struct Toggle {
    timeouts: u64,
    /// The numbers of timeouts at which the node has no state.
    silent: Range<u64>,
}

impl Toggle {
    fn start(silent: &Range<u64>, cx: &mut Context<'_, Self>) -> Self {
        let silent = if cx.is_restarting() {
            silent.clone()
        } else {
            0..0
        };
        Toggle {
            timeouts: 0,
            silent,
        }
    }
}

impl Node for Toggle {
    type Message = ();

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.timeouts += 1;
    }

    fn state(&self) -> impl Serialize {
        let state = BTreeMap::from([("on", self.timeouts % 2 == 1)]);
        (!self.silent.contains(&self.timeouts)).then_some(state)
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
}

fn search(silent_after_restart: Range<u64>) -> Result<Summary, TestError> {
    let config = ("Toggle.cfg", "INIT Init NEXT Next");
    let simulation = Simulation::new("toggle", move |cx| Toggle::start(&silent_after_restart, cx))
        .nodes(1)
        .max_choices(60)
        .spec(SpecFiles::new([("Toggle.tla", SPEC)], "Toggle.tla", config));

    let directory = tempfile::tempdir().expect("a temporary directory");
    let test = modelfuzz::test(&simulation).failures(directory.path());
    test.runs(100).try_run()
}

#[test]
fn a_restarted_node_may_report_late_but_must_report() {
    search(0..1).unwrap();

    let Err(TestError::Unknown(text)) = search(0..u64::MAX) else {
        panic!("expected the verdict unknown");
    };
    assert!(
        text.contains("`conformance/state/n1/after-restart`"),
        "{text}"
    );
}

#[test]
fn a_running_node_cannot_stop_reporting() {
    let error = search(1..u64::MAX).unwrap_err().to_string();
    assert!(
        error.contains("n1 has stopped reporting its state"),
        "{error}"
    );
}
