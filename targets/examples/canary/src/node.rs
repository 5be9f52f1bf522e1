//! The system: three registers.

use std::cell::RefCell;
use std::rc::Rc;

use modelfuzz::{Context, Event, Node, NodeId, Persistent, Unsynced};

use crate::NODES;
use crate::injected_bugs::Bug;

/// The state of all registers. The nodes share it, because the injected bugs depend on several
/// registers.
#[derive(Debug, Default)]
pub struct Registers {
    value: [u8; NODES as usize],
    up: [bool; NODES as usize],
    bug: Option<Bug>,
    executions: u64,
    /// The number of times that something other than the schedule selected a register.
    picks: u64,
}

impl Registers {
    /// Creates the state that the nodes of one cluster share.
    pub fn shared(bug: Option<Bug>) -> Rc<RefCell<Registers>> {
        Rc::new(RefCell::new(Registers {
            bug,
            ..Registers::default()
        }))
    }

    fn add(&mut self, node: NodeId, cx: &mut Context<'_, Register>) {
        let node = match self.bug {
            Some(Bug::Picked(pick)) => {
                self.picks += 1;
                NodeId(pick(NODES, self.picks))
            }
            Some(Bug::Mute) => return,
            _ => node,
        };

        let i = node.index();
        if self.up[i] {
            self.value[i] = (self.value[i] + 1) % 8;
            cx.emit(Event::new("Add").with("i", node));
        }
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

/// A register that counts its timeouts modulo 8. A message copies the sender's register to the
/// receiver, and a crash resets the register to 0.
#[derive(Debug)]
pub struct Register(Rc<RefCell<Registers>>);

impl Register {
    pub(crate) fn start(shared: &Rc<RefCell<Registers>>, cx: &mut Context<'_, Self>) -> Register {
        let id = cx.id();
        let mut all = shared.borrow_mut();
        all.value[id.index()] = 0;
        all.up[id.index()] = true;

        if let Some(Bug::Wiped(bug)) = all.bug {
            if cx.is_restarting() && cx.disk().contents().is_none() {
                bug();
            }
            cx.disk().write(());
            cx.disk().sync();
        }

        if cx.is_restarting() {
            cx.emit(Event::new("Restart").with("i", id));
        } else if id == NodeId(0) {
            all.executions += 1;
            all.picks = 0;
            if matches!(all.bug, Some(Bug::Nondeterminism)) && all.executions % 2 == 1 {
                all.add(id, cx);
            }
        }
        Register(Rc::clone(shared))
    }
}

impl Persistent for Register {
    type Durable = Option<()>;
}

impl Node for Register {
    type Message = ();

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        let mut all = self.0.borrow_mut();
        all.add(cx.id(), cx);
        for peer in cx.peers() {
            cx.send(peer, ());
        }
        all.trigger_bug();
    }

    fn receive(&mut self, from: NodeId, (): (), cx: &mut Context<'_, Self>) {
        let mut all = self.0.borrow_mut();
        if matches!(all.bug, Some(Bug::Mute)) {
            return;
        }
        let (i, j) = (from.index(), cx.id().index());

        // The bug needs a certain value, so the fuzzer has to search for it.
        let ignores_crash =
            matches!(all.bug, Some(Bug::Forbidden | Bug::Both(_))) && all.value[j] == 5;
        if all.up[i] || ignores_crash {
            all.value[j] = all.value[i];
            cx.emit(Event::new("Copy").with("i", from).with("j", cx.id()));
            all.trigger_bug();
        }
    }

    fn crash(self, _: Unsynced, cx: &mut Context<'_, Self>) {
        let mut all = self.0.borrow_mut();
        all.value[cx.id().index()] = 0;
        all.up[cx.id().index()] = false;
        all.trigger_bug();
    }
}
