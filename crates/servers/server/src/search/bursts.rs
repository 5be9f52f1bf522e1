//! Schedules that consist mostly of calls.
//!
//! ```text
//! call n1 user_add `...`
//! call n1 role_add `...`
//! tick 0
//! call n3 user_grant_role `...`
//! tick 0
//! ```
//!
//! In a large API, most bugs need a particular sequence of calls and few faults, if any. The other
//! schedulers spend most of their choices on faults.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng};
use modelfuzz_core::search::Scheduler;
use modelfuzz_core::system::System;
use modelfuzz_engine::scheduler::{Kinds, one_of};

/// The possible numbers of calls between two deliveries of all messages.
const BURST_LENGTHS: [u8; 4] = [1, 2, 4, 8];

/// The possible percentages of bursts after which time passes.
const TICK_PERCENTS: [u8; 3] = [0, 5, 20];

/// The possible percentages of bursts that a fault follows.
const FAULT_PERCENTS: [u8; 4] = [0, 0, 5, 20];

/// The percentage of bursts after which a fault ends.
const REPAIR_PERCENT: u8 = 30;

/// A scheduler that alternates between a few calls and the delivery of their messages.
#[derive(Debug, Default)]
pub(super) struct Bursts {
    kinds: Kinds,
    length: u8,
    tick_percent: u8,
    fault_percent: u8,
    /// Whether a fault may be in place.
    has_fault: bool,
    /// The next choices, in reverse order.
    rest: Vec<Choice>,
}

impl Bursts {
    pub fn new(kinds: &Kinds) -> Bursts {
        Bursts {
            kinds: kinds.clone(),
            ..Bursts::default()
        }
    }

    fn plan(&mut self, system: &dyn System, rng: &mut Rng) -> Vec<Choice> {
        let mut choices = Vec::new();
        if self.has_fault && rng.percent(REPAIR_PERCENT) {
            self.has_fault = false;
            choices.push(Choice::Heal);
            for node in system.status().down {
                let node = NodeRef::to(node);
                self.kinds.push(&mut choices, Choice::Restart { node }, rng);
            }
            choices.push(Choice::random(ChoiceKind::Tick, rng));
        }

        choices.push(Choice::calls(NodeRef(rng.byte()), self.length));
        choices.push(Choice::INSTANT);

        if rng.percent(self.fault_percent) {
            self.has_fault = true;
            let fault = Choice::random(self.draw_fault(rng), rng);
            self.kinds.push(&mut choices, fault, rng);
        }
        if rng.percent(self.tick_percent) {
            choices.push(Choice::random(ChoiceKind::Tick, rng));
        }
        choices
    }

    fn draw_fault(&self, rng: &mut Rng) -> ChoiceKind {
        let weights = self.kinds.iter().map(|kind| match kind {
            ChoiceKind::Crash | ChoiceKind::Partition => 4,
            ChoiceKind::Timeout | ChoiceKind::Drop => 1,
            ChoiceKind::Fault(_) => u32::from(!self.kinds.is_replacement(*kind)),
            _ => 0,
        });

        // The user may have disabled every fault.
        let drawn = rng.weighted(weights);
        drawn.map_or(ChoiceKind::Heal, |index| self.kinds[index])
    }
}

impl Scheduler for Bursts {
    fn begin(&mut self, _: usize, _: Option<NodeId>, rng: &mut Rng) {
        self.length = one_of(BURST_LENGTHS, rng);
        self.tick_percent = one_of(TICK_PERCENTS, rng);
        self.fault_percent = one_of(FAULT_PERCENTS, rng);
        self.has_fault = false;
        self.rest.clear();
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if self.rest.is_empty() {
            // A prefix may end during a fault.
            let status = system.status();
            self.has_fault |= !status.down.is_empty() || status.partition.is_some();

            self.rest = self.plan(system, rng);
            self.rest.reverse();
        }
        self.rest.pop().expect("a plan has a call")
    }
}
