//! The system: three registers.

use modelfuzz_adapter::cluster::{Applied, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, LinkRef, NodeRef};
use modelfuzz_adapter::trace::{Event, Trace, Value};

use crate::NODES;
use crate::injected_bugs::Bug;

/// Registers that count modulo 8. Their values can be copied to each other, and a crash resets them
/// to 0.
#[derive(Debug)]
pub struct Registers {
    value: [u8; NODES as usize],
    up: [bool; NODES as usize],
    bug: Option<Bug>,
    resets: u64,
    /// The number of times that something other than the schedule selected a register.
    picks: u64,
}

impl Registers {
    pub fn new(bug: Option<Bug>) -> Registers {
        Registers {
            value: [0; NODES as usize],
            up: [true; NODES as usize],
            bug,
            resets: 0,
            picks: 0,
        }
    }

    fn add(&mut self, node: NodeId) -> Option<Event> {
        let node = match self.bug {
            Some(Bug::Picked(pick)) => {
                self.picks += 1;
                NodeId(pick(NODES, self.picks))
            }
            _ => node,
        };
        let i = node.index();
        if !self.up[i] {
            return None;
        }

        self.value[i] = (self.value[i] + 1) % 8;
        Some(event("Add", node))
    }

    fn copy(&mut self, from: NodeId, to: NodeId) -> Option<Event> {
        let (i, j) = (from.index(), to.index());
        // The bug needs a certain value, so the fuzzer has to search for it.
        let ignores_crash =
            matches!(self.bug, Some(Bug::Forbidden | Bug::Both(_))) && self.value[j] == 5;
        let can_read = self.up[i] || ignores_crash;
        if !can_read || !self.up[j] {
            return None;
        }

        self.value[j] = self.value[i];
        Some(event("Copy", from).with("j", Value::Node(to)))
    }

    fn crash(&mut self, node: NodeId) -> Option<Event> {
        let i = node.index();
        if !self.up[i] {
            return None;
        }

        self.value[i] = 0;
        self.up[i] = false;
        Some(event("Crash", node))
    }

    fn restart(&mut self, node: NodeId) -> Option<Event> {
        let i = node.index();
        if self.up[i] {
            return None;
        }

        self.up[i] = true;
        Some(event("Restart", node))
    }

    /// Triggers the injected bug when the first register is 5 and the last register is down. A few
    /// choices lead to this state.
    fn trigger_bug(&self) {
        if self.value[0] == 5
            && !self.up[usize::from(NODES) - 1]
            && let Some(Bug::Fatal(bug) | Bug::Both(bug)) = self.bug
        {
            bug();
        }
    }
}

impl System for Registers {
    fn nodes(&self) -> u8 {
        NODES
    }

    fn reset(&mut self, trace: &mut Trace) {
        *self = Registers {
            resets: self.resets + 1,
            ..Registers::new(self.bug)
        };

        if matches!(self.bug, Some(Bug::Nondeterminism)) && self.resets.is_multiple_of(2) {
            trace.extend(self.add(NodeId(0)));
        }
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let event = match choice {
            Choice::Write { node, .. } => self.add(named(node)),
            Choice::Deliver { link, .. } => {
                // The high four bits of a link name the sender, and the low four bits the receiver.
                self.copy(named(NodeRef(link.0 >> 4)), named(NodeRef(link.0 & 15)))
            }
            Choice::Crash { node, .. } => self.crash(named(node)),
            Choice::Restart { node } => self.restart(named(node)),
            _ => None,
        };
        let Some(event) = event else {
            return Applied::Skipped;
        };

        trace.push(event);
        self.trigger_bug();
        Applied::Done(resolved(choice))
    }
}

fn named(node: NodeRef) -> NodeId {
    NodeId(node.0 % NODES)
}

/// Returns the choice with the registers on which it acted.
fn resolved(choice: Choice) -> Choice {
    let exact = |node| NodeRef::to(named(node));
    match choice {
        Choice::Write { node, .. } => Choice::Write {
            node: exact(node),
            count: 1,
        },
        Choice::Deliver { link, .. } => {
            let (from, to) = (named(NodeRef(link.0 >> 4)), named(NodeRef(link.0 & 15)));
            Choice::Deliver {
                link: LinkRef::between(from, to),
                count: 1,
            }
        }
        Choice::Crash { node, unsynced } => Choice::Crash {
            node: exact(node),
            unsynced,
        },
        Choice::Restart { node } => Choice::Restart { node: exact(node) },
        other => other,
    }
}

fn event(name: &'static str, node: NodeId) -> Event {
    Event::new(name).with("i", Value::Node(node))
}
