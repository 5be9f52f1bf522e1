//! Finds the choices that may have influenced the last choice of a schedule.

use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::fault::Fault;

/// Returns the choices that may have influenced the last one: choices at its nodes, at nodes that
/// sent a delivered message to these nodes, and so on (Lamport, 1978).
///
/// The choices must name nodes exactly. Partitions and heals always stay, because they decide which
/// messages can be delivered.
pub fn cone(choices: &[Choice]) -> Vec<Choice> {
    let mut related = Related::default();
    match choices.last().map(|last| ends(*last)) {
        Some(Ends::Link(from, to) | Ends::Pair(from, to)) => {
            related.add(from);
            related.add(to);
        }
        Some(Ends::Node(node)) => related.add(node),
        Some(Ends::None) | None => {}
    }

    // Go backwards, because a delivery makes the earlier choices of its sender relevant.
    let mut kept = Vec::new();
    for choice in choices.iter().rev() {
        if related.keeps(*choice) {
            kept.push(*choice);
        }
    }

    kept.reverse();
    kept
}

/// The nodes that influence the last choice, found so far.
#[derive(Debug, Default)]
struct Related(BTreeSet<NodeId>);

impl Related {
    fn add(&mut self, node: NodeId) {
        self.0.insert(node);
    }

    fn has(&self, node: NodeId) -> bool {
        self.0.contains(&node)
    }

    /// Returns whether a choice concerns a related node. The sender of its message becomes related.
    fn keeps(&mut self, choice: Choice) -> bool {
        match ends(choice) {
            Ends::Link(from, to) => {
                let keeps = self.has(to);
                if keeps {
                    self.add(from);
                }
                keeps
            }
            Ends::Pair(one, other) => {
                let keeps = self.has(one) || self.has(other);
                if keeps {
                    self.0.extend([one, other]);
                }
                keeps
            }
            Ends::Node(node) => self.has(node),
            Ends::None => true,
        }
    }
}

/// The nodes that a choice concerns.
enum Ends {
    /// The sender and the receiver of a message.
    Link(NodeId, NodeId),
    /// Two nodes that receive each other's messages.
    Pair(NodeId, NodeId),
    Node(NodeId),
    None,
}

fn ends(choice: Choice) -> Ends {
    match choice {
        Choice::Deliver { link, .. }
        | Choice::Reorder { link, .. }
        | Choice::Drop { link, .. }
        | Choice::Redeliver { link, .. }
        | Choice::Duplicate { link } => Ends::Link(link.from, link.to),
        Choice::Exchange { link, .. } => Ends::Pair(link.from, link.to),
        Choice::Timeout { node }
        | Choice::Tick { node, .. }
        | Choice::Crash { node, .. }
        | Choice::Restart { node }
        | Choice::Fault(Fault { node, .. })
        | Choice::Call { node, .. } => Ends::Node(NodeId(node.0)),
        Choice::Partition { .. } | Choice::Heal | Choice::Configure(_) => Ends::None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_core::schedule::Schedule;

    #[test]
    fn only_possible_causes_of_the_last_choice_stay() {
        let schedule: Schedule = "
            timeout n1
            timeout n3              # n3's message to n2 is never delivered to anyone who matters
            deliver n1->n2 1
            call n4 0              # reaches n3 alone
            deliver n4->n3 1
            heal
            deliver n2->n1 1
            crash n3 lose
            call n1 0"
            .parse()
            .unwrap();

        let expected = "timeout n1\ndeliver n1->n2 1\nheal\ndeliver n2->n1 1\ncall n1 0";
        assert_eq!(Schedule(cone(&schedule.0)).to_string(), expected);
        assert_eq!(cone(&[]), []);
    }
}
