//! Open streams must receive all their items.

use modelfuzz::{
    AdapterError, ApiSpec, Context, Domain, Node, NodeId, Operation, Persistent, Request,
    Simulation, Value,
};

use super::signature;

#[derive(Clone, Copy, PartialEq)]
enum Watches {
    Work,
    /// Each change is delivered only when the next one occurs.
    Lag,
    /// A tick closes all watches.
    Close,
}

/// A single-key store that keeps its values on disk and sends them to watchers on each tick.
struct Store {
    behaviour: Watches,
    /// Each watch's call number, and how many values it can skip.
    watches: Vec<(u64, usize)>,
}

impl Store {
    fn start(behaviour: &Watches, _: &mut Context<'_, Self>) -> Store {
        Store {
            behaviour: *behaviour,
            watches: Vec::new(),
        }
    }
}

impl Persistent for Store {
    type Durable = Vec<u64>;
}

impl Node for Store {
    type Message = ();

    const HAS_TICKS: bool = true;

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        if self.behaviour == Watches::Close {
            for (call, _) in self.watches.drain(..) {
                cx.give_up(call, "closed");
            }
        }

        let values = cx.disk().contents().clone();
        let held = usize::from(self.behaviour == Watches::Lag);
        for (call, sent) in &mut self.watches {
            while *sent + held < values.len() {
                let change = [
                    ("revision", (*sent + 1).into()),
                    ("value", values[*sent].into()),
                ];
                cx.stream(*call, Value::record(change));
                *sent += 1;
            }
        }
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        if request.name() == "put" {
            cx.disk().write(request.argument("value")?);
            cx.disk().sync();
        }

        let revision = cx.disk().contents().len();
        if request.name() == "watch" {
            self.watches.push((request.number(), revision));
        }
        cx.succeed(
            request.number(),
            Value::record([("revision", revision.into())]),
        );
        Ok(())
    }
}

fn store(behaviour: Watches) -> Simulation<Store> {
    let with_key = |name| Operation::new(name).with("key", Domain::keys(1));

    Simulation::new("store", move |cx| Store::start(&behaviour, cx))
        .nodes(1)
        .operation(with_key("put").with("value", Domain::Fresh))
        .operation(with_key("watch"))
        .api(ApiSpec::built_in("RevisionStore"))
        .stable_rounds(2)
}

#[test]
fn an_open_watch_must_get_the_last_change() {
    let schedule = "call n1 watch key=key1; call n1 put key=key1";
    assert_eq!(signature(&store(Watches::Work), schedule), "");
    assert_eq!(
        signature(&store(Watches::Lag), schedule),
        "liveness: a stream lacks an item"
    );
}

#[test]
fn streams_are_checked_even_without_stable_calls() {
    let schedule = "call n1 watch key=key1; call n1 put key=key1";
    let check = |behaviour| signature(&store(behaviour).stable_calls(&[]), schedule);

    assert_eq!(check(Watches::Work), "");
    assert_eq!(check(Watches::Lag), "liveness: a stream lacks an item");
}

#[test]
fn an_error_or_a_crash_closes_a_stream() {
    assert_eq!(
        signature(&store(Watches::Close), "call n1 watch key=key1"),
        ""
    );
    assert_eq!(
        signature(
            &store(Watches::Lag),
            "call n1 watch key=key1; crash n1 lose"
        ),
        ""
    );
}
