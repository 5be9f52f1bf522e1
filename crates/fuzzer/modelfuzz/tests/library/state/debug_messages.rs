//! Messages that implement only `Debug`, and values that cannot be matched.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::collections::BTreeMap;
use std::fmt::Debug;

use modelfuzz::{Context, Node, NodeId, Schedule, Simulation, SpecFiles, Value};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;

const SPEC: &str = r#"---- MODULE Post ----
EXTENDS Naturals, TLC
CONSTANT Node
VARIABLES sent, messages
Init == sent = [i \in Node |-> FALSE] /\ messages = {}
Next == \E i \in Node : /\ sent' = [sent EXCEPT ![i] = TRUE]
                        /\ messages' = messages \cup {[type |-> "Letter", body |-> BODY]}
===="#;

#[derive(Clone, Debug)]
struct Letter<T> {
    #[expect(dead_code, reason = "only `Debug` reads it")]
    body: T,
}

struct Sender<T>(Option<T>);

impl<T: Clone + Debug> Node for Sender<T> {
    type Message = Letter<T>;

    fn receive(&mut self, _: NodeId, _: Letter<T>, _: &mut Context<'_, Self>) {}

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if let Some(body) = self.0.take() {
            cx.send(NodeId(1), Letter { body });
        }
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("sent", self.0.is_none().into())])
    }
}

/// Sends a body where the spec sends an expression. Returns `ok`, the failed oracle or a setup error.
fn outcome<T: Clone + Debug + 'static>(body: T, expression: &str) -> String {
    let module = SPEC.replace("BODY", expression);
    let config = (
        "Post.cfg",
        "CONSTANT Node = {n1, n2, n3} INIT Init NEXT Next",
    );
    let simulation = Simulation::new("post", move |_| Sender(Some(body.clone())))
        .spec(SpecFiles::new([("Post.tla", &*module)], "Post.tla", config))
        .message_variable("messages");

    let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();
    match runner.run(&Schedule(vec!["timeout n1".parse().unwrap()]), &mut ()) {
        Ok(failure) => failure.map_or("ok", |it| it.signature.oracle).to_owned(),
        Err(error) => error.to_string(),
    }
}

#[test]
fn strings_and_maps_are_compared_in_full() {
    let text = "a\"\n".repeat(200);
    assert_eq!(outcome(text.clone(), &format!("{text:?}")), "ok");
    assert_eq!(
        outcome(text.clone() + "b", &format!("{text:?}")),
        "conformance"
    );

    let map = || BTreeMap::from([("a", 1)]);
    assert_eq!(outcome(map(), r#""a" :> 1"#), "ok");
    assert_eq!(outcome(map(), r#""a" :> 1 @@ "b" :> 2"#), "conformance");
}

#[test]
fn the_code_is_not_blamed_for_a_value_that_cannot_be_matched() {
    for (error, help) in [
        (outcome(Letter { body: 1 }, "[body |-> 1]"), "from_serde"),
        (outcome(vec![1_u64 << 59], "<<2^59>>"), "below 2^59"),
        (outcome(1, "1, time |-> 2^59"), "below 2^59"),
        (outcome(1_u64 << 59, "1"), "unless the number is a bug"),
        (outcome(u64::MAX, "1"), "must fit in an `i64`"),
    ] {
        assert!(error.contains(help), "{help}: {error}");
    }
}
