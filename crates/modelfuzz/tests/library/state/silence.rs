//! Nodes that stop reporting their state.

use std::collections::BTreeMap;
use std::ops::Range;

use modelfuzz::{Boot, Context, Node, NodeId, Simulation, SpecFiles, Summary, TestError, Value};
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

impl Node for Toggle {
    type Message = ();
    type Durable = ();
    type Options = Range<u64>;

    fn start(_: NodeId, _: u8, silent: &Range<u64>, boot: Boot, _: &mut Context<'_, Self>) -> Self {
        let silent = if matches!(boot, Boot::Restart) {
            silent.clone()
        } else {
            0..0
        };
        Toggle {
            timeouts: 0,
            silent,
        }
    }

    fn timeout(&mut self, _: &mut Context<'_, Self>) {
        self.timeouts += 1;
    }

    fn state(&self) -> impl Serialize {
        let state = BTreeMap::from([("on", self.timeouts % 2 == 1)]);
        (!self.silent.contains(&self.timeouts)).then_some(state)
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn describe((): &()) -> Value {
        Value::NIL
    }
}

fn search(silent_after_restart: Range<u64>) -> Result<Summary, TestError> {
    let config = ("Toggle.cfg", "INIT Init NEXT Next");
    let simulation = Simulation::<Toggle>::with_options("toggle", silent_after_restart)
        .nodes(1)
        .max_choices(60)
        .spec(move |_| Ok(SpecFiles::new([("Toggle.tla", SPEC)], "Toggle.tla", config)));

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
