//! Lets other processes run the blind schedules of a search.
//!
//! A blind execution depends only on its plan. The search therefore issues a *ticket* for it, and redeems the *receipt* a
//! fixed number of turns later. Its course is then the same whoever runs the tickets, and whenever.

use modelfuzz_core::schedule::{Choice, Rng, Schedule};
use serde::{Deserialize, Serialize};

use super::Search;
use super::plan::{Mode, Plan};
use super::stable_share::{Due, Phase};
use super::stages::Payer;
use crate::runner::Runner;

/// A blind plan that any search with the same settings can run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Ticket {
    /// Differs from that of every other ticket of the search.
    pub number: u64,
    /// The choices that are decided, in binary form.
    start: Vec<u8>,
    length: usize,
    scheduler: usize,
    has_releases: bool,
    due: Due,
    seed: u64,
    /// The work that the search has counted in advance.
    expected_work: u64,
}

/// What a ticket's execution has cost.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Receipt {
    /// The [work](Runner::work) of the whole execution.
    pub work: u64,
    /// The part before the stable phase, if the execution has passed.
    pub(super) work_of_schedule: Option<u64>,
    pub(super) phase: Phase,
}

impl Receipt {
    /// Creates the receipt of an execution that belongs to no search.
    pub fn of(work: u64) -> Receipt {
        Receipt {
            work,
            ..Receipt::default()
        }
    }
}

impl Ticket {
    /// Returns the plan. After its execution, the search has the [receipt](Search::receipt).
    pub fn plan(&self) -> Plan {
        let mut plan = Plan::fixed(self.choices(), Mode::Checks);
        plan.schedule.0.resize(self.length, Choice::Heal);
        Plan {
            scheduler: self.scheduler,
            has_releases: self.has_releases,
            due: Some(self.due),
            rng: Rng::new(self.seed),
            ..plan
        }
    }

    fn choices(&self) -> Vec<Choice> {
        Schedule::from_bytes(&self.start, usize::MAX).0
    }
}

impl Search {
    /// Issues a ticket for a plan, unless the search needs more from its execution than a receipt.
    pub fn issue(&mut self, plan: &mut Plan) -> Option<Ticket> {
        let is_blind = self.stages[plan.stage?].payer == Payer::Blind;
        if !is_blind || plan.mode != Mode::Checks || self.director.is_some() {
            return None;
        }

        let choices = &plan.schedule.0;
        Some(Ticket {
            number: self.statistics.planned,
            start: Schedule(choices[..plan.decided].to_vec()).to_bytes(),
            length: choices.len(),
            scheduler: plan.scheduler,
            has_releases: plan.has_releases,
            due: self.feedback.stable_share.after_schedule(choices.len()),
            seed: u64::from_le_bytes([(); 8].map(|()| plan.rng.byte())),
            expected_work: self.drawer.lengths_of(choices).count_in_advance(),
        })
    }

    /// Returns the receipt for the last execution.
    pub fn receipt(&self) -> Receipt {
        self.receipt
    }

    /// Accounts for a ticket's execution. Guidance earns its share of the work unless that `is_free`.
    pub fn redeem(
        &mut self,
        runner: &mut Runner<'_>,
        ticket: &Ticket,
        receipt: Receipt,
        is_free: bool,
    ) {
        // The next tail must cost the same as if the execution had taken place here.
        runner.execution_mut().forget_checkpoint();

        let lengths = self.drawer.lengths_of(&ticket.choices());
        lengths.correct(ticket.expected_work, receipt.work);
        if let Some(work) = receipt.work_of_schedule {
            lengths.weigh(ticket.length, work);
        }

        self.feedback.stable_share.learn(receipt.phase);
        self.statistics.executions += 1;
        if !is_free {
            self.share.count_blind(receipt.work);
        }
    }
}
