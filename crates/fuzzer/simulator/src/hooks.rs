//! What our own async, C and Go nodes need from the cluster, beyond the public [`Node`] trait.

use modelfuzz_core::Owner;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;

use super::{Context, Node};

/// How the cluster treats one type of node. The default is for a user's Rust nodes.
pub struct Hooks<N: Node> {
    /// Who is blamed for a panic in the node.
    pub owner: Owner,
    /// Whether the user has implemented [`Node`], so that each of its handlers must run.
    pub has_own_handlers: bool,
    /// Whether a `timeout` choice keeps firing timers until one has a visible effect.
    pub skips_silent_timers: bool,
    /// Whether the node simulates TCP. If so, it is told about network changes, and can close its
    /// connections in [`Node::crash`].
    pub has_kernel: bool,
    /// Whether the cluster's disks hold the nodes' data. A C library keeps that itself.
    pub uses_our_disks: bool,
    /// Returns whether part of the node is blocked on a write. If so, a `timeout` choice only
    /// completes the oldest pending writes.
    pub waits_for_disk: fn(&N) -> bool,
    /// Returns the node's state, or `None` if it cannot be observed right now.
    pub state: fn(&N) -> Option<Value>,
    /// Returns whether the network may clone a message.
    pub can_duplicate: fn(&N::Message) -> bool,
    /// Returns whether a message is a TCP segment.
    pub is_tcp: fn(&N::Message) -> bool,
    /// Returns whether a message belongs to a transfer that flow control has cut into pieces.
    pub is_transfer: fn(&N::Message) -> bool,
    /// Like [`Node::receive`], but keeps the message from the code under test.
    pub ignore: fn(&mut N, NodeId, N::Message, &mut Context<'_, N>),
    /// Notifies the sender and the receiver of a lost message.
    pub lost: fn(&mut N, &N::Message, &mut Context<'_, N>),
    /// Tells the node that a peer is about to restart.
    pub peer_restarts: fn(&mut N, NodeId, &mut Context<'_, N>),
    /// Tells the node which peers are cut off, after a partition, a crash or a restart.
    pub network_changed: fn(&mut N, &[NodeId], &mut Context<'_, N>),
}

impl<N: Node> Default for Hooks<N> {
    fn default() -> Hooks<N> {
        Hooks {
            owner: Owner::System,
            has_own_handlers: true,
            skips_silent_timers: false,
            has_kernel: false,
            uses_our_disks: true,
            waits_for_disk: |_| false,
            state: |node| Some(Value::from_serde(&node.state())),
            can_duplicate: |_| true,
            is_tcp: |_| false,
            is_transfer: |_| false,
            ignore: |_, _, _, _| {},
            lost: |_, _, _| {},
            peer_restarts: |_, _, _| {},
            network_changed: |_, _, _| {},
        }
    }
}
