//! The `timeout` and `tick` choices.

use std::time::Duration;

use super::cluster::Cluster;
use super::faults::LastingFaults;
use super::gaps::Handler;
use super::node::Node;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, NodeRef};
use modelfuzz_core::state::Trigger;
use modelfuzz_core::trace::Trace;

/// Limits for a single `timeout` whose timers have no visible effect.
const MAX_SILENT_TIMERS: usize = 64;
const MAX_SILENT_TIME: Duration = Duration::from_secs(16);

impl<N: Node> Cluster<N> {
    pub(crate) fn time_out(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |_| true)?;
        let mut has_effect = self.hosts[id.index()].disk.is_dirty();

        if self.fulfils(id, self.hooks.waits_for_disk) {
            // No message is waiting for these writes, so nothing else could complete only some.
            let oldest = self.hosts[id.index()].disk.durable_writes() + 1;
            self.sync_up_to(id, oldest, trace);
        } else if has_effect && self.clock.has_timer(id) {
            // It must be possible to sync without jumping ahead to a distant timer.
            self.sync_until_clean(id, trace);
        } else if self.hooks.skips_silent_timers && self.clock.has_timer(id) {
            self.fire_until_effect(id, trace);
            has_effect = true;
        } else {
            // A timeout without any other effect still counts as an input for a slow disk.
            has_effect |= self.hosts[id.index()].faults != LastingFaults::default();

            let (mut has_timer, mut has_handler) = (false, false);
            self.handle(Trigger::Timeout, id, trace, |node, cx| {
                let timer = cx.clock.take_next(id);
                has_timer = timer.is_some();
                match timer {
                    Some(handler) => handler(node, cx),
                    None => node.timeout(cx),
                }
                has_handler = !cx.lacks_method;
            });

            has_effect |= has_handler;
            if has_timer {
                self.gaps.add_displaced_timeout();
            } else if has_handler && self.hooks.has_own_handlers {
                self.gaps.add_call(Handler::Timeout);
            }
        }

        has_effect.then_some(Choice::Timeout {
            node: NodeRef::to(id),
        })
    }

    /// Fires a node's timers until it sends, writes or emits something.
    fn fire_until_effect(&mut self, id: NodeId, trace: &mut Trace) {
        let start = self.clock.elapsed();
        let was_next = self.clock.is_next(id);
        let before = (trace.len(), self.network.newest());

        for _ in 0..MAX_SILENT_TIMERS {
            let Some(handler) = self.clock.take_next(id) else {
                break;
            };
            self.call_for(Trigger::Timeout, id, trace, |node, cx| handler(node, cx));

            let has_effect = before != (trace.len(), self.network.newest())
                || self.hosts[id.index()].disk.is_dirty();

            // The stable phase always fires the earliest timer, and must not make any other timer
            // late.
            let is_unfair = was_next && !self.clock.is_next(id);
            if has_effect || is_unfair || self.clock.elapsed() - start >= MAX_SILENT_TIME {
                break;
            }
        }
    }

    pub(crate) fn tick(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        // A tick is also possible if it only advances the clock.
        let has_clock = self.clock.is_used();
        let id = self.pick_node(node, |node| has_clock || node.accepts_tick())?;
        if has_clock {
            self.clock.tick(count);
        }

        if self.fulfils(id, N::accepts_tick) {
            if self.hooks.has_own_handlers {
                self.gaps.add_call(Handler::Tick);
            }
            for _ in 0..count {
                self.handle(Trigger::Tick, id, trace, N::tick);
            }
        }

        Some(Choice::Tick {
            node: NodeRef::to(id),
            count,
        })
    }
}
