//! Clock skew. Only the `clock-jump` choice causes it, and `heal` removes it.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Command, SECOND};

use super::Cluster;

impl Cluster {
    /// Steps the wall clock of a node. Its monotonic clock does not change.
    pub(crate) fn jump(&mut self, id: NodeId, seconds: i64, trace: &mut Trace) {
        let direction = if seconds < 0 { "back" } else { "forward" };
        self.notes.push(format!(
            "clock skew: the schedule set {id}'s wall clock {direction} by {} s",
            seconds.abs()
        ));

        let offset = self.nodes[id.index()].wall_offset + seconds * SECOND;
        self.max_wall_offset = self.max_wall_offset.max(offset);
        self.set_wall_offset(id, offset, trace);
    }

    /// Makes all wall clocks agree again. Returns whether one has changed.
    ///
    /// The clocks catch up with the one that was furthest ahead. Setting a clock back would be a
    /// new fault: servers would wait for hours for the deadlines that they have already computed.
    pub(super) fn remove_skew(&mut self, trace: &mut Trace) -> bool {
        let offset = self.max_wall_offset;
        let mut behind = Vec::from_iter(self.machines.iter().map(|machine| machine.id));
        behind.retain(|id| self.nodes[id.index()].wall_offset != offset);

        for &id in &behind {
            self.set_wall_offset(id, offset, trace);
        }
        !behind.is_empty()
    }

    fn set_wall_offset(&mut self, id: NodeId, offset: i64, trace: &mut Trace) {
        self.nodes[id.index()].wall_offset = offset;
        self.run(id, [Command::WallClock { offset }], trace);
    }
}
