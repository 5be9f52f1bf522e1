//! Shares the executions of a search or of the minimiser with other processes, without changing the result.

use std::collections::VecDeque;
use std::time::Duration;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_engine::search::{Input, Receipt, Ticket};
use modelfuzz_engine::totals::Subtotals;
use serde::{Deserialize, Serialize};

use crate::minimize::Candidate;
use crate::{Found, Outcome, Reporter, Session};

/// The number of open tickets is the number of runs so far divided by this, so that a short search gets guidance too.
const WINDOW_DIVISOR: u64 = 3;

/// The limit on open tickets, which keeps about thirty helpers busy.
const MAX_WINDOW: u64 = 128;

/// The least and the greatest number of tickets that one helper has at a time.
const BACKLOG: [usize; 2] = [2, 8];

/// An execution that any session with the same settings can run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Errand {
    /// A blind schedule of a search.
    Ticket(Ticket),
    /// A schedule that the minimiser will probably try.
    Candidate(Candidate),
}

impl Errand {
    /// Tells it from the other errands.
    pub fn number(&self) -> u64 {
        match self {
            Errand::Ticket(ticket) => ticket.number,
            Errand::Candidate(candidate) => candidate.number(),
        }
    }
}

/// What has come of an errand.
#[derive(Debug, Serialize, Deserialize)]
pub enum Answer {
    /// Nothing but evidence.
    Passed(Receipt),
    /// The asking process must repeat the execution to see what happens.
    Open,
    /// The same, but a schedule in binary form has failed, whether or not it does so again.
    #[expect(missing_docs, reason = "see above")]
    Failed {
        signature: String,
        reason: String,
        schedule: Vec<u8>,
    },
}

impl Answer {
    /// Describes a failure.
    pub fn of_failure(failure: Failure, schedule: &Schedule) -> Answer {
        Answer::Failed {
            signature: failure.signature.to_string(),
            reason: failure.reason,
            schedule: schedule.to_bytes(),
        }
    }
}

/// Processes that [run errands](Session::run_errand). The default has none.
pub trait Helpers {
    /// Notes how long this process has taken to set up its session.
    fn note_set_up(&mut self, _: Duration) {}

    /// Starts helpers if they are worth it, and collects their answers. A search passes its runs so far. Returns the
    /// number of helpers that take errands.
    fn tend(&mut self, _runs: Option<u64>) -> usize {
        0
    }

    /// Gives an errand to a helper that has fewer than `backlog`, if there is one.
    fn send(&mut self, _: Errand, _backlog: usize) -> bool {
        false
    }

    /// Removes the answer for the errand with this number, or else waits until some helper has answered.
    fn receive(&mut self, _number: u64) -> Option<Answer> {
        None
    }

    /// Returns the helpers' evidence, and the tickets of those that have died with theirs.
    fn evidence(&mut self) -> (Vec<Subtotals>, Vec<Ticket>) {
        Default::default()
    }
}

impl Helpers for () {}

/// The tickets that have not been redeemed, oldest first.
pub(crate) struct Queue<'h> {
    helpers: &'h mut dyn Helpers,
    /// Each ticket, and whether a helper has it.
    tickets: VecDeque<(Ticket, bool)>,
    /// Whether time limits the search, so that the helpers' schedules come on top of its own.
    is_timed: bool,
    has_finished: bool,
}

impl<'h> Queue<'h> {
    pub fn new(helpers: &'h mut dyn Helpers, is_timed: bool) -> Queue<'h> {
        Queue {
            helpers,
            tickets: VecDeque::new(),
            is_timed,
            has_finished: false,
        }
    }

    pub fn push(&mut self, ticket: Ticket) {
        self.tickets.push_back((ticket, false));
    }

    /// Drops the tickets that no helper has.
    pub fn cancel(&mut self) {
        self.tickets.retain(|(_, is_sent)| *is_sent);
    }

    /// Redeems tickets until there is room for another. At the search's end, it redeems all and collects the evidence.
    pub fn settle(
        &mut self,
        session: &mut Session<'_>,
        runs: u64,
        has_ended: bool,
        reporter: &mut dyn Reporter,
    ) -> Result<Option<Box<Found>>, SetUpError> {
        let window = if has_ended {
            0
        } else {
            MAX_WINDOW.min(runs / WINDOW_DIVISOR) as usize
        };

        self.feed(runs);
        while self.tickets.len() > window {
            if let Outcome::Failed(found) = self.redeem_oldest(session, runs, reporter)? {
                return Ok(Some(found));
            }
            self.feed(runs);
        }

        if has_ended && !std::mem::replace(&mut self.has_finished, true) {
            let (evidence, lost) = self.helpers.evidence();
            for subtotals in evidence {
                session.totals.merge(subtotals);
            }
            for ticket in lost {
                if let (Outcome::Failed(found), _) = session.run_ticket(&ticket, reporter)? {
                    return Ok(Some(found));
                }
            }

            // The last stages plan for the cluster that ran last.
            session.runner.resize(Default::default())?;
        }
        Ok(None)
    }

    /// Helpers get the newest tickets, so that they are done by the time these are due.
    fn feed(&mut self, runs: u64) {
        let jobs = 1 + self.helpers.tend(Some(runs));
        let backlog = (self.tickets.len() / (2 * jobs)).clamp(BACKLOG[0], BACKLOG[1]);

        for (ticket, is_sent) in self.tickets.iter_mut().skip(1).rev() {
            *is_sent =
                *is_sent || jobs > 1 && self.helpers.send(Errand::Ticket(ticket.clone()), backlog);
            if !*is_sent {
                return;
            }
        }
    }

    fn redeem_oldest(
        &mut self,
        session: &mut Session<'_>,
        runs: u64,
        reporter: &mut dyn Reporter,
    ) -> Result<Outcome, SetUpError> {
        let (ticket, is_sent) = self.tickets.pop_front().expect("there is a ticket");

        let mut answer = (!is_sent).then_some(Answer::Open);
        while answer.is_none() {
            self.feed(runs);
            answer = self.helpers.receive(ticket.number);
        }

        // Whatever has gone wrong in a helper happens again here, in its turn.
        let (mut outcome, receipt) = match answer {
            Some(Answer::Passed(receipt)) => (Outcome::Passed, receipt),
            _ => session.run_ticket(&ticket, reporter)?,
        };

        // A system that is not deterministic must not pass by luck.
        if let Some(Answer::Failed {
            signature,
            reason,
            schedule,
        }) = answer
            && !matches!(outcome, Outcome::Failed(_))
        {
            let signature = Signature::parse(&signature).expect("all jobs have the same oracles");
            let failure = Failure::new(signature, "an execution in another job".to_owned(), reason);
            outcome = session.classify(
                failure,
                Schedule::from_bytes(&schedule, usize::MAX),
                reporter,
            );
        }
        (session.search).redeem(
            &mut session.runner,
            &ticket,
            receipt,
            is_sent && self.is_timed,
        );
        Ok(outcome)
    }
}

impl Session<'_> {
    /// Runs an errand for another process.
    ///
    /// # Errors
    ///
    /// Fails like [`Session::run`].
    pub fn run_errand(&mut self, errand: &Errand) -> Result<Answer, SetUpError> {
        let receipt = match errand {
            Errand::Ticket(ticket) => match self.run_ticket(ticket, &mut ())? {
                (Outcome::Failed(it), _) => {
                    return Ok(Answer::of_failure(it.failure, &it.file.schedule));
                }
                (_, receipt) => (!self.was_undecided && self.totals.ledger().mistake().is_none())
                    .then_some(receipt),
            },
            Errand::Candidate(candidate) => candidate
                .work_if_passing(&mut self.runner)?
                .map(Receipt::of),
        };
        Ok(receipt.map_or(Answer::Open, Answer::Passed))
    }

    /// Runs a ticket, and adds its evidence to this session's totals.
    fn run_ticket(
        &mut self,
        ticket: &Ticket,
        reporter: &mut dyn Reporter,
    ) -> Result<(Outcome, Receipt), SetUpError> {
        let outcome = self.run(Input::Planned(&mut ticket.plan()), &mut |_, _| {}, reporter)?;
        Ok((outcome, self.search.receipt()))
    }
}
