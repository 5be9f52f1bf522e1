//! Checks each step of three automerge peers against `Sync.tla`.

mod spec;

use automerge::sync::{self, State, SyncDoc};
use automerge::{AutoCommit, ROOT, ReadDoc, transaction::Transactable};
use modelfuzz::{
    AdapterError, Cluster, Context, Links, Node, NodeId, Operation, Persistent, Request,
    Simulation, Value,
};
use spec::events;

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    /// A peer sends a change before the change is on its disk.
    SendBeforeSave,
}

struct Peer {
    doc: AutoCommit,
    /// The sync state of the connection to each node.
    states: [State; 3],
    bug: Option<Bug>,
}

impl Peer {
    fn start(bug: &Option<Bug>, cx: &mut Context<'_, Self>) -> Self {
        let id = cx.id();
        let saves = cx.disk().contents();
        let doc = AutoCommit::load(&saves.concat()).unwrap();

        let peer = Peer {
            doc: doc.with_actor([id.0].into()),
            states: Default::default(),
            bug: *bug,
        };
        cx.emit(events::start(id, peer.edits()));
        peer
    }

    /// Returns the set of edits in the document. Each edit adds its number as a key.
    fn edits(&self) -> Value {
        let numbers = self.doc.keys(ROOT).map(|key| key.parse().unwrap());
        Value::Set(numbers.map(Value::Int).collect())
    }

    fn save_and_send(&mut self, cx: &mut Context<'_, Self>) {
        cx.disk().write(self.doc.save_incremental());

        for to in cx.peers() {
            let state = &mut self.states[to.index()];
            let Some(body) = self.doc.sync().generate_sync_message(state) else {
                continue;
            };

            match self.bug {
                None => cx.send_after_sync(to, body.encode()),
                Some(Bug::SendBeforeSave) => cx.send(to, body.encode()),
            }
        }
    }
}

impl Persistent for Peer {
    /// The disk is a log of incremental saves.
    type Durable = Vec<Vec<u8>>;
}

impl Node for Peer {
    type Message = Vec<u8>;
    const LINKS: Links = Links::Connections;

    fn connected(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        // Only the encoded part of a sync state may outlive its connection.
        let state = &mut self.states[peer.index()];
        *state = State::decode(&state.encode()).unwrap();

        self.save_and_send(cx);
    }

    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let value: u64 = write.argument("value")?;
        self.doc.put(ROOT, value.to_string(), true).unwrap();
        cx.emit(events::edit(cx.id(), value, self.edits()));

        self.save_and_send(cx);
        cx.succeed(write.number(), ());
        Ok(())
    }

    fn receive(&mut self, from: NodeId, bytes: Vec<u8>, cx: &mut Context<'_, Self>) {
        let state = &mut self.states[from.index()];
        let body = sync::Message::decode(&bytes).unwrap();
        self.doc.sync().receive_sync_message(state, body).unwrap();
        cx.emit(events::receive(cx.id(), from, self.edits()));

        self.save_and_send(cx);
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        cx.emit(events::save(cx.id()));
    }

    fn describe(bytes: &Vec<u8>) -> Value {
        let body = sync::Message::decode(bytes).unwrap();
        Value::record([
            ("heads", body.heads.len().into()),
            ("chunks", body.changes.len().into()),
        ])
    }
}

/// The spec shows that no saved edit is lost, so it is enough to compare the peers.
fn all_agree(cluster: &Cluster<Peer>) -> bool {
    let docs: Vec<Value> = cluster.running().map(Peer::edits).collect();
    docs.iter().all(|doc| *doc == docs[0])
}

fn simulation(bug: Option<Bug>) -> Simulation<Peer> {
    let simulation = Simulation::new("conform", move |cx| Peer::start(&bug, cx))
        .operation(Operation::write())
        .after_healing("all peers have the same edits", all_agree)
        .max_choices(30);
    spec::add_to(simulation)
}

#[test]
fn search_for_failures() {
    modelfuzz::test(&simulation(None)).runs(60).run();
}

#[test]
fn the_spec_rejects_a_send_before_the_save() {
    let simulation = simulation(Some(Bug::SendBeforeSave));
    modelfuzz::test(&simulation).expect_failure("conformance: Receive");
}
