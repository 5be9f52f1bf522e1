//! Macros: short sequences of choices that are useful with any distributed system, such as an
//! election.
//!
//! A bug that needs thirty exact choices may need only six or seven macros. A macro has a first
//! node and one to four peers: the nodes after the first one. Node numbers wrap around, so the same
//! macro works in clusters of any size.

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_core::schedule::{Choice, LinkRef, NodeRef, Rng, Unsynced};

/// The maximum number of peers.
pub const MAX_PEERS: u8 = 4;

/// A named sequence of choices.
#[derive(Clone, Copy, Debug)]
pub struct Macro {
    /// The name.
    pub name: &'static str,
    build: fn(Group) -> Vec<Choice>,
}

/// All macros.
pub const ALL: [Macro; 10] = [
    Macro {
        name: "elect",
        build: elect,
    },
    Macro {
        name: "replicate",
        build: replicate,
    },
    Macro {
        name: "call_while_isolated",
        build: call_while_isolated,
    },
    Macro {
        name: "exchange",
        build: exchange,
    },
    Macro {
        name: "isolate_and_crash",
        build: isolate_and_crash,
    },
    Macro {
        name: "crash_and_restart",
        build: crash_and_restart,
    },
    Macro {
        name: "restart_and_time_out",
        build: restart_and_time_out,
    },
    Macro {
        name: "restart_and_elect",
        build: restart_and_elect,
    },
    Macro {
        name: "cut_off_and_elect_another",
        build: cut_off_and_elect_another,
    },
    Macro {
        name: "heal_and_exchange",
        build: heal_and_exchange,
    },
];

impl Macro {
    /// Returns the choices for the node `first`, counted from 0, and `peers` nodes after it.
    pub fn build(&self, first: u8, peers: u8) -> Vec<Choice> {
        let peers = peers.clamp(1, MAX_PEERS);
        (self.build)(Group {
            // The last peer must exist in the largest cluster.
            first: first % (MAX_NODES - MAX_PEERS),
            peers,
        })
    }

    /// Draws a macro for some of the first nodes.
    pub fn draw(rng: &mut Rng) -> Vec<Choice> {
        // Low numbers are valid even in small clusters, both as nodes and as partition bits.
        const FIRST: [u8; 8] = [0, 1, 2, 0, 1, 2, 3, 4];
        const PEERS: [u8; 4] = [1, 2, 2, 4];

        let sequence = rng.pick(&ALL).expect("the list is not empty");
        let first = rng.pick(&FIRST).expect("the list is not empty");
        let peers = rng.pick(&PEERS).expect("the list is not empty");
        sequence.build(*first, *peers)
    }
}

/// A node and its peers.
#[derive(Clone, Copy)]
struct Group {
    first: u8,
    peers: u8,
}

impl Group {
    fn node(self) -> NodeRef {
        NodeRef(self.first)
    }

    fn others(self) -> impl Iterator<Item = u8> {
        (1..=self.peers).map(move |step| self.first + step)
    }

    /// Returns the group without its first node.
    fn rest(self) -> Group {
        Group {
            first: self.first + 1,
            peers: self.peers.saturating_sub(1),
        }
    }

    fn isolate(self) -> Choice {
        Choice::isolate(NodeId(self.first))
    }

    /// Delivers all messages from the first node to its peers, then all messages in the other
    /// direction.
    fn round(self) -> impl Iterator<Item = Choice> {
        let out = self.others().map(move |peer| deliver_all(self.first, peer));
        out.chain(self.others().map(move |peer| deliver_all(peer, self.first)))
    }
}

fn deliver_all(from: u8, to: u8) -> Choice {
    Choice::Deliver {
        link: LinkRef::between(NodeId(from), NodeId(to)),
        count: Choice::MAX_COUNT,
    }
}

/// A node times out and exchanges messages with its peers twice: once to win, once to announce it.
fn elect(group: Group) -> Vec<Choice> {
    let mut choices = vec![Choice::Timeout { node: group.node() }];
    choices.extend(group.round());
    choices.extend(group.round());
    choices
}

/// A call reaches the peers, and their answers reach the node.
fn replicate(group: Group) -> Vec<Choice> {
    let mut choices = vec![Choice::calls(group.node(), 1)];
    choices.extend(group.round());
    choices
}

fn call_while_isolated(group: Group) -> Vec<Choice> {
    vec![group.isolate(), Choice::calls(group.node(), 1)]
}

/// A node exchanges messages with its peers twice.
fn exchange(group: Group) -> Vec<Choice> {
    group.round().chain(group.round()).collect()
}

fn isolate_and_crash(group: Group) -> Vec<Choice> {
    vec![
        group.isolate(),
        Choice::Crash {
            node: group.node(),
            unsynced: Unsynced::Lost,
        },
    ]
}

fn crash_and_restart(group: Group) -> Vec<Choice> {
    let node = group.node();
    vec![
        Choice::Crash {
            node,
            unsynced: Unsynced::Lost,
        },
        Choice::Restart { node },
    ]
}

fn restart_and_time_out(group: Group) -> Vec<Choice> {
    vec![
        Choice::Restart { node: group.node() },
        Choice::Timeout { node: group.node() },
    ]
}

fn restart_and_elect(group: Group) -> Vec<Choice> {
    let mut choices = vec![Choice::Restart { node: group.node() }];
    choices.extend(elect(group));
    choices
}

/// The first node is isolated, and the others elect the second one.
fn cut_off_and_elect_another(group: Group) -> Vec<Choice> {
    let mut choices = vec![group.isolate()];
    choices.extend(elect(group.rest()));
    choices
}

/// The network heals, and all messages arrive.
fn heal_and_exchange(group: Group) -> Vec<Choice> {
    let nodes: Vec<u8> = group.others().chain([group.first]).collect();

    let mut choices = vec![Choice::Heal];
    for &from in &nodes {
        for &to in &nodes {
            if from != to {
                choices.push(deliver_all(from, to));
            }
        }
    }
    choices
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_core::schedule::Schedule;

    fn text(name: &str, first: u8, peers: u8) -> String {
        let sequence = ALL.iter().find(|sequence| sequence.name == name).unwrap();
        Schedule(sequence.build(first, peers)).to_string()
    }

    #[test]
    fn macros_do_what_their_names_say() {
        let round = "deliver n2->n3 8\ndeliver n2->n4 8\ndeliver n3->n2 8\ndeliver n4->n2 8";
        assert_eq!(text("elect", 1, 2), format!("timeout n2\n{round}\n{round}"));
        assert_eq!(text("replicate", 1, 2), format!("call n2 0\n{round}"));
        assert_eq!(
            text("isolate_and_crash", 2, 2),
            "partition {n3}\ncrash n3 lose"
        );
        assert_eq!(text("restart_and_time_out", 0, 2), "restart n1\ntimeout n1");

        let round = "deliver n2->n3 8\ndeliver n3->n2 8";
        assert_eq!(
            text("cut_off_and_elect_another", 0, 2),
            format!("partition {{n1}}\ntimeout n2\n{round}\n{round}")
        );
        assert_eq!(
            text("heal_and_exchange", 0, 1),
            "heal\ndeliver n2->n1 8\ndeliver n1->n2 8"
        );
    }

    #[test]
    fn macros_keep_to_their_nodes_and_sizes() {
        for sequence in ALL {
            for (first, peers) in
                (0..=255).flat_map(|first| [0, 1, 2, 4, 255].map(|peers| (first, peers)))
            {
                let choices = sequence.build(first, peers);
                assert!(
                    (1..=21).contains(&choices.len()),
                    "{} is {} choices",
                    sequence.name,
                    choices.len()
                );

                let canonical = Schedule(choices);
                assert_eq!(
                    Schedule::from_bytes(&canonical.to_bytes(), usize::MAX),
                    canonical
                );
            }
        }
    }

    #[test]
    fn peers_are_distinct_nodes_in_clusters_that_have_them() {
        for first in 0..=255 {
            for nodes in 1..=5u8 {
                let group = Group {
                    first: first % 12,
                    peers: nodes - 1,
                };
                let mut named: Vec<u8> = group
                    .others()
                    .chain([group.first])
                    .map(|node| node % nodes)
                    .collect();

                named.sort_unstable();
                assert_eq!(named, (0..nodes).collect::<Vec<_>>());
            }
        }
    }
}
