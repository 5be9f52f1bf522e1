//! A message that the code never sent must not explain a later bug.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, SpecFiles, Value};

use super::differences::assert_fails;

struct Peer {
    state: &'static str,
    refuses: bool,
}

type Message = (NodeId, &'static str);

impl Peer {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        Peer {
            state: if cx.id() == NodeId(0) {
                "Opening"
            } else {
                "Listening"
            },
            refuses: false,
        }
    }
}

impl Node for Peer {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        match (cx.id(), self.state) {
            (_, "Opening") => cx.send(NodeId(1), (cx.id(), "Hello")),
            // The bug: the client closes its session without a Reset.
            (NodeId(0), "Open") => self.state = "Closed",
            _ => {}
        }
    }

    fn receive(&mut self, from: NodeId, (_, kind): Message, cx: &mut Context<'_, Self>) {
        match (self.state, kind) {
            ("Listening", _) if self.refuses || cx.decide("refuse") => {
                self.refuses = true;
                cx.send(from, (cx.id(), "Reset"));
            }
            ("Listening", _) => {
                self.state = "Open";
                cx.send(from, (cx.id(), "Hello"));
            }
            ("Opening", "Hello") => self.state = "Open",
            (_, "Reset") => self.state = "Closed",
            _ => {}
        }
    }

    fn describe(&(src, kind): &Message) -> Value {
        Value::record([("src", src.into()), ("type", Value::str(kind))])
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("state", Value::str(self.state))])
    }
}

#[test]
fn the_bug_is_found_whatever_the_order_of_the_disjuncts() {
    let spec = include_str!("specs/Session.tla");
    let swapped = spec.replace(
        r"Refuse(i, m) \/ Accept(i, m)",
        r"Accept(i, m) \/ Refuse(i, m)",
    );
    assert_ne!(spec, swapped);

    for spec in [spec, &swapped] {
        let config = ("Session.cfg", include_str!("specs/Session.cfg"));
        let simulation = Simulation::new("phantom_message", Peer::start)
            .nodes(2)
            .decisions(&["refuse"])
            .spec(SpecFiles::new(
                [("Session.tla", spec)],
                "Session.tla",
                config,
            ))
            .message_variable("msgs")
            .disable(&[ChoiceKind::Crash]);

        assert_fails(
            &simulation,
            &["conformance:", r#"state[n1]: the code has "Closed""#],
        );
    }
}
