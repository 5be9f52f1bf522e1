//! Links with deliverable messages.

use std::fmt;
use std::ops::Deref;

use super::System;
use crate::node::NodeId;

/// A link with deliverable messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pending {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The message numbers, in delivery order. Numbers are unique within an execution and increase
    /// over time.
    pub messages: Vec<u64>,
}

/// A list of links that [`System::pending`] fills.
///
/// ```
/// use modelfuzz_core::system::PendingLinks;
/// use modelfuzz_core::node::NodeId;
///
/// let mut links = PendingLinks::default();
/// links.push(NodeId(0), NodeId(1), [4, 7]);
/// assert_eq!(links[0].messages, [4, 7]);
/// ```
///
/// Schedulers ask for the links before most choices, so the list reuses its memory.
#[derive(Clone, Default)]
pub struct PendingLinks {
    /// Only the first `len` links are live. The rest are kept for their allocations.
    links: Vec<Pending>,
    len: usize,
    /// Whether one of the next messages belongs to a transfer that flow control has cut into pieces.
    pub has_transfer: bool,
}

impl PendingLinks {
    /// Adds a link and its message numbers, in delivery order.
    #[inline]
    pub fn push(&mut self, from: NodeId, to: NodeId, messages: impl IntoIterator<Item = u64>) {
        if self.len == self.links.len() {
            let messages = Vec::new();
            self.links.push(Pending { from, to, messages });
        }

        let link = &mut self.links[self.len];
        link.from = from;
        link.to = to;
        link.messages.clear();
        link.messages.extend(messages);
        self.len += 1;
    }

    /// Refills the list from a system and returns its contents.
    pub fn read(&mut self, system: &dyn System) -> &[Pending] {
        self.clear();
        system.pending(self);
        self
    }

    fn clear(&mut self) {
        self.len = 0;
        self.has_transfer = false;
    }
}

impl Deref for PendingLinks {
    type Target = [Pending];

    fn deref(&self) -> &[Pending] {
        &self.links[..self.len]
    }
}

impl fmt::Debug for PendingLinks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refilling_a_list_discards_its_old_contents() {
        let (n1, n2) = (NodeId(0), NodeId(1));
        let mut links = PendingLinks::default();
        links.push(n1, n2, [1, 2]);
        links.push(n2, n1, [3]);

        links.clear();
        links.push(n2, n1, [4]);

        let expected = Pending {
            from: n2,
            to: n1,
            messages: vec![4],
        };
        assert_eq!(*links, [expected]);
    }
}
