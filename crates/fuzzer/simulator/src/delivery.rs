//! The choices that deliver, exchange, reorder, drop, duplicate and redeliver messages.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, LinkRef};
use modelfuzz_core::state::Trigger;
use modelfuzz_core::system::{Control, Moved};
use modelfuzz_core::trace::{Event, Trace, Value};

use super::cluster::Cluster;
use super::hooks::Hooks;
use super::network::Route;
use super::node::{Links, Node};

impl<N: Node> Cluster<N> {
    pub(crate) fn deliver(
        &mut self,
        link: LinkRef,
        count: u8,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let route = self.pick_link(link, |route| self.can_deliver(route))?;

        // The queue can grow during delivery, because the sender resumes when its disk is synced.
        let mut delivered = 0;
        while delivered < count && self.holds(route, 1) {
            self.deliver_next(route, trace);
            delivered += 1;
        }

        Some(Choice::Deliver {
            link: LinkRef::between(route.from, route.to),
            count: delivered,
        })
    }

    pub(crate) fn exchange(
        &mut self,
        link: LinkRef,
        turns: u8,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let [from, to] = [link.from, link.to].map(|node| NodeId(node.0 % self.size()));
        let (first, turns) = if self.can_deliver(Route { from, to }) {
            (Route { from, to }, turns)
        } else {
            (Route { from: to, to: from }, turns - 1)
        };

        let (mut route, mut taken) = (first, 0);
        while taken < turns && self.can_deliver(route) {
            // A sender that resumes after each sync could refill its link for ever, so new messages wait.
            let mut waiting = self.network.len(route);
            while waiting > 0 && self.holds(route, 1) {
                self.deliver_next(route, trace);
                waiting -= 1;
            }

            (route.from, route.to) = (route.to, route.from);
            taken += 1;
        }

        (taken > 0).then_some(Choice::Exchange {
            link: LinkRef::between(first.from, first.to),
            turns: taken,
        })
    }

    /// Delivers the message at the head of a link. If the receiver is down, the message is lost.
    fn deliver_next(&mut self, route: Route, trace: &mut Trace) {
        if !self.is_up(route.to) {
            self.drop_next(route, trace);
            return;
        }

        let (number, message) = self.take_next(route, trace);
        self.receive(route, number, message, trace);
    }

    /// Removes the message at the head of a link, and returns it with its number.
    fn take_next(&mut self, route: Route, trace: &mut Trace) -> (u64, N::Message) {
        self.release_message(route, 0, trace);
        let (number, message) = self.network.take(route);

        if self.keeps_past_messages {
            let can_copy = (self.hooks.can_duplicate)(&message);

            // Cloning this message and dropping the oldest one run the system's code.
            self.hooks.owner.run(|| {
                let copy = can_copy.then(|| (number, message.clone()));
                self.network.remember(route, copy);
            });
        }
        (number, message)
    }

    pub(crate) fn receive(
        &mut self,
        route: Route,
        number: u64,
        message: N::Message,
        trace: &mut Trace,
    ) {
        self.record(route, number, Moved::Delivered);
        self.hooks
            .owner
            .run(|| self.adversary.see(route.to, &message));

        let trigger = Trigger::Received(self.spec_messages(route, &message));
        let receive = match self.control {
            Some(Control::NoDeliveries) => self.hooks.ignore,
            _ => N::receive,
        };

        self.sync_before_input(route.to, trace);
        self.call_for(trigger, route.to, trace, |node, cx| {
            receive(node, route.from, message, cx);
        });
    }

    pub(crate) fn reorder(
        &mut self,
        link: LinkRef,
        depth: u8,
        trace: &mut Trace,
    ) -> Option<Choice> {
        if N::LINKS != Links::Unordered {
            return None;
        }
        let route = self.pick_link(link, |route| self.holds(route, 2))?;

        // The depth wraps around, so that every depth names a message behind the head.
        let behind_head = self.network.len(route) - 1;
        let depth = usize::from(depth - 1) % behind_head + 1;
        self.release_message(route, depth, trace);
        self.network.advance(route, depth);

        Some(Choice::Reorder {
            link: LinkRef::between(route.from, route.to),
            depth: u8::try_from(depth).expect("wrapping does not increase the depth"),
        })
    }

    pub(crate) fn drop_messages(
        &mut self,
        link: LinkRef,
        count: u8,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let route = self.pick_link(link, |route| self.holds(route, 1))?;

        if N::LINKS == Links::Connections {
            self.break_connection(route, trace);
            let link = LinkRef::between(route.from, route.to);
            return Some(Choice::Drop { link, count: 1 });
        }

        let mut dropped = 0;
        while dropped < count && self.holds(route, 1) {
            self.drop_next(route, trace);
            dropped += 1;
        }

        Some(Choice::Drop {
            link: LinkRef::between(route.from, route.to),
            count: dropped,
        })
    }

    pub(crate) fn drop_next(&mut self, route: Route, trace: &mut Trace) {
        let (number, message) = self.take_next(route, trace);
        self.record(route, number, Moved::Lost);

        let event = message_event(&self.hooks, "DropMessage", route, &message);
        let trigger = Trigger::Lost(self.spec_messages(route, &message));
        trace.push(self.with_report(event, trigger, None));

        for id in [route.from, route.to] {
            if self.is_up(id) {
                let lost = self.hooks.lost;
                self.call(id, trace, |node, cx| lost(node, &message, cx));
            }
        }
    }

    pub(crate) fn duplicate(&mut self, link: LinkRef, trace: &mut Trace) -> Option<Choice> {
        if N::LINKS != Links::Unordered {
            return None;
        }
        let route = self.pick_link(link, |route| {
            self.network
                .head(route)
                .is_some_and(self.hooks.can_duplicate)
        })?;

        self.release_message(route, 0, trace);
        // Cloning the message runs the system's code.
        let (original, message) = self.hooks.owner.run(|| self.network.duplicate(route));
        let event = message_event(&self.hooks, "DuplicateMessage", route, message);
        let message = self
            .network
            .head(route)
            .expect("the original is still in flight");
        let trigger = Trigger::Duplicated(self.spec_messages(route, message));
        trace.push(self.with_report(event, trigger, None));

        self.record(route, self.network.newest(), Moved::Copied { of: original });

        Some(Choice::Duplicate {
            link: LinkRef::between(route.from, route.to),
        })
    }

    pub(crate) fn redeliver(
        &mut self,
        link: LinkRef,
        age: u8,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let route = self.pick_link(link, |route| {
            self.network.past_len(route) > 0 && !self.network.is_cut(route) && self.is_up(route.to)
        })?;

        let age = usize::from(age - 1) % self.network.past_len(route) + 1;
        let (original, message) = self
            .hooks
            .owner
            .run(|| self.network.copy_past(route, age))?;
        let number = self.network.newest();

        let event = message_event(&self.hooks, "DuplicateMessage", route, &message);
        let trigger = Trigger::Duplicated(self.spec_messages(route, &message));
        trace.push(self.with_report(event, trigger, None));
        self.record(route, number, Moved::Copied { of: original });

        self.receive(route, number, message, trace);
        Some(Choice::Redeliver {
            link: LinkRef::between(route.from, route.to),
            age: u8::try_from(age).expect("wrapping does not increase the age"),
        })
    }

    /// Resolves an operand to a link that satisfies the condition.
    fn pick_link(&self, named: LinkRef, condition: impl Fn(Route) -> bool) -> Option<Route> {
        let (from, to) = named.resolve(self.size(), |from, to| condition(Route { from, to }))?;
        Some(Route { from, to })
    }

    fn can_deliver(&self, route: Route) -> bool {
        self.holds(route, 1) && !self.network.is_cut(route)
    }

    /// Returns whether a link holds at least `count` messages.
    pub(crate) fn holds(&self, route: Route, count: usize) -> bool {
        self.network.len(route) >= count
    }
}

fn message_event<N: Node>(
    hooks: &Hooks<N>,
    name: &'static str,
    route: Route,
    message: &N::Message,
) -> Event {
    Event::new(name)
        .with("i", Value::Node(route.from))
        .with("j", Value::Node(route.to))
        .with("m", hooks.owner.run(|| N::describe(message)))
}
