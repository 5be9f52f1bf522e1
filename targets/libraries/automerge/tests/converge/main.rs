//! Three automerge peers edit a document, sync it, crash, and restart from their disks.

use automerge::sync::{Message, State, SyncDoc};
use automerge::{AutoCommit, ROOT, ReadDoc, transaction::Transactable};
use modelfuzz::{
    AdapterError, Cluster, Context, Links, Node, NodeId, Operation, Persistent, Request,
    Simulation, Value,
};

struct Peer {
    doc: AutoCommit,
    sessions: [State; 3],
}

impl Peer {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        let saved = AutoCommit::load(&cx.disk().contents().concat()).unwrap();
        let doc = saved.with_actor([cx.id().0].into());
        let sessions = Default::default();
        Peer { doc, sessions }
    }

    fn save_and_send(&mut self, cx: &mut Context<'_, Self>) {
        cx.disk().write(self.doc.save_incremental());

        for to in cx.peers() {
            let session = &mut self.sessions[to.index()];
            if let Some(message) = self.doc.sync().generate_sync_message(session) {
                cx.send_after_sync(to, message); // Unsaved changes must not leave the node.
            }
        }
    }
}

impl Persistent for Peer {
    type Durable = Vec<Vec<u8>>; // The disk is a log of incremental saves.
}

impl Node for Peer {
    type Message = Message;
    const LINKS: Links = Links::Connections; // Automerge needs a reliable stream.

    fn connected(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        self.sessions[peer.index()] = State::new();
        self.save_and_send(cx);
    }

    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let value: u64 = write.argument("value")?;
        self.doc.put(ROOT, value.to_string(), value).unwrap();
        self.doc.put(ROOT, "shared", value).unwrap(); // Concurrent edits conflict here.
        self.save_and_send(cx);
        cx.succeed(write.number(), ());
        Ok(())
    }

    fn receive(&mut self, from: NodeId, body: Message, cx: &mut Context<'_, Self>) {
        let session = &mut self.sessions[from.index()];
        self.doc.sync().receive_sync_message(session, body).unwrap();
        self.save_and_send(cx);
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(&(message.heads.len(), message.changes.len()))
    }
}

fn has_converged(cluster: &Cluster<Peer>) -> bool {
    let content = |doc: &AutoCommit| doc.hydrate(ROOT, None).unwrap();
    let saves: Vec<u8> = cluster.disks().flat_map(|disk| disk.concat()).collect();
    let saved = content(&AutoCommit::load(&saves).unwrap());
    cluster.running().all(|peer| content(&peer.doc) == saved)
}

#[test]
fn search_for_failures() {
    let simulation = Simulation::new("converge", Peer::start)
        .operation(Operation::write())
        .after_healing("each peer has every saved edit", has_converged)
        .max_choices(30);
    modelfuzz::test(&simulation).runs(60).run();
}
