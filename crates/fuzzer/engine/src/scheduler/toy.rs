//! A system for tests, whose nodes pass on the messages that they receive.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, Pending, PendingLinks, System};
use modelfuzz_core::trace::Trace;

/// Returns links with pending messages.
pub fn pending(links: &[(u8, u8, &[u64])]) -> Vec<Pending> {
    let link = |(from, to, messages): &(u8, u8, &[u64])| Pending {
        from: NodeId(*from),
        to: NodeId(*to),
        messages: messages.to_vec(),
    };
    links.iter().map(link).collect()
}

/// Each timeout sends a message to all other nodes. Each delivery sends a message to the next node.
pub struct Relay {
    nodes: u8,
    links: Vec<Pending>,
    sent: u64,
}

impl Relay {
    pub fn new(nodes: u8) -> Relay {
        Relay {
            nodes,
            links: Vec::new(),
            sent: 0,
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId) {
        self.sent += 1;

        let mut links = self.links.iter_mut();
        match links.find(|link| (link.from, link.to) == (from, to)) {
            Some(link) => link.messages.push(self.sent),
            None => self.links.push(Pending {
                from,
                to,
                messages: vec![self.sent],
            }),
        }
    }
}

impl System for Relay {
    fn nodes(&self) -> u8 {
        self.nodes
    }

    fn reset(&mut self, _: &mut Trace) {
        self.links.clear();
        self.sent = 0;
    }

    fn apply(&mut self, choice: Choice, _: &mut Trace) -> Applied {
        match choice {
            Choice::Timeout { node } => {
                let from = NodeId(node.0 % self.nodes);
                for to in (0..self.nodes).map(NodeId) {
                    if to != from {
                        self.send(from, to);
                    }
                }
            }
            Choice::Deliver { link, .. } => {
                let open = |from, to| {
                    self.links
                        .iter()
                        .any(|link| (link.from, link.to) == (from, to))
                };
                let Some((from, to)) = link.resolve(self.nodes, open) else {
                    return Applied::Skipped;
                };

                for link in &mut self.links {
                    if (link.from, link.to) == (from, to) {
                        link.messages.remove(0);
                    }
                }
                self.links.retain(|link| !link.messages.is_empty());
                self.send(to, NodeId((to.0 + 1) % self.nodes));
            }
            Choice::Crash { .. } => {}
            _ => return Applied::Skipped,
        }
        Applied::Done(choice)
    }

    fn pending(&self, links: &mut PendingLinks) {
        for link in &self.links {
            links.push(link.from, link.to, link.messages.iter().copied());
        }
    }
}
