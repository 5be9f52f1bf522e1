//! Tests for connections in the simulated cluster.

use modelfuzz::{
    AdapterError, Context, Links, Node, NodeId, Operation, Persistent, Request, Simulation,
};

/// A node that numbers the messages on each connection, and panics if it sees a gap.
#[derive(Default)]
struct Counter<const CONNECTIONS: bool> {
    /// The sent and received message counts for each connected peer.
    sessions: [Option<(u32, u32)>; 3],
}

impl<const CONNECTIONS: bool> Counter<CONNECTIONS> {
    fn start(_: &mut Context<'_, Self>) -> Self {
        let session = (!CONNECTIONS).then_some((0, 0));
        Counter {
            sessions: [session; 3],
        }
    }

    fn send_all(&mut self, after_sync: bool, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            let Some((sent, _)) = &mut self.sessions[peer.index()] else {
                continue;
            };

            *sent += 1;
            if after_sync {
                cx.send_after_sync(peer, *sent);
            } else {
                cx.send(peer, *sent);
            }
        }
    }
}

impl<const CONNECTIONS: bool> Persistent for Counter<CONNECTIONS> {
    type Durable = ();
}

impl<const CONNECTIONS: bool> Node for Counter<CONNECTIONS> {
    type Message = u32;

    const LINKS: Links = if CONNECTIONS {
        Links::Connections
    } else {
        Links::Ordered
    };

    fn connected(&mut self, peer: NodeId, _: &mut Context<'_, Self>) {
        self.sessions[peer.index()] = Some((0, 0));
    }

    /// Sends a message that waits for the disk, and then a message that does not.
    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.succeed(write.number(), ());
        cx.disk().write(());
        self.send_all(true, cx);
        self.send_all(false, cx);
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        self.send_all(false, cx);
    }

    fn receive(&mut self, from: NodeId, number: u32, _: &mut Context<'_, Self>) {
        let session = self.sessions[from.index()].as_mut();
        let (_, received) = session.expect("the peer is connected");

        *received += 1;
        assert!(number == *received, "a gap");
    }
}

#[test]
fn a_connection_has_no_gaps_and_always_reconnects() {
    let simulation = Simulation::new("connections", Counter::<true>::start)
        .operation(Operation::write())
        .max_choices(60)
        .waive(
            "liveness/conditions",
            "The nodes connect as soon as they restart.",
        )
        .waive("control/wipe", "The writes only delay messages.")
        .waive("activity", "Only an assertion reads the messages.")
        .after_healing("all nodes are connected", |cluster| {
            let sessions = cluster.running().flat_map(|node| node.sessions);
            sessions.flatten().count() == 6
        });
    modelfuzz::test(&simulation).runs(500).run();
}

#[test]
fn an_ordered_link_has_gaps() {
    let simulation =
        Simulation::new("links", Counter::<false>::start).operation(Operation::write());
    modelfuzz::test(&simulation).expect_failure("a gap");
}

#[test]
fn the_stable_phase_ends_when_the_nodes_are_idle() {
    let simulation = Simulation::new("idle", Counter::<true>::start)
        .operation(Operation::write())
        .after_healing("never", |_| false);
    let directory = tempfile::tempdir().unwrap();
    let error = modelfuzz::test(&simulation)
        .failures(directory.path())
        .try_run();

    let text = error.unwrap_err().to_string();
    assert!(text.contains("until they were idle"), "{text}");
    assert!(!text.contains("timeout"), "{text}");
}
