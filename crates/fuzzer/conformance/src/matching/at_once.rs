//! Decides whether a node may have lost the messages that were delivered to it.
//!
//! A message is *handled at once* if the first step after its delivery uses it, and the path goes on to
//! explain the report. It counts as lost only if no such path exists. Otherwise the spec could excuse a
//! node that forgets a message, as long as the step that handles it changes nothing that is reported.

use modelfuzz_core::state::{Exception, Trigger, Waiting};
use modelfuzz_tla::EvalError;

use super::Context;
use super::candidate::{Candidate, Sequel};
use super::focus::Effort;
use super::goal::Goal;
use super::network::Packet;
use super::search::Search;

impl Goal<'_> {
    /// Returns whether an input must be handled at once if that fits the report.
    pub fn must_handle(&self, context: &Context<'_>, input: &Packet) -> bool {
        // A node that is still waiting for its disk may not have got to its earlier inputs yet.
        matches!(self.report.trigger, Trigger::Received(_))
            && self.report.waiting != Waiting::SinceEarlierReport
            && !context.is_declared(Exception::Buffered, input)
    }
}

impl Candidate<'_> {
    /// Returns whether the last step does something that the report does not show, and that must not force
    /// the code to have handled its input: it leaves a reply in an outbox, or changes a field that was right.
    pub fn strays_from(&self, parent: &Candidate<'_>) -> bool {
        let mut fields = self.distances.iter().zip(&parent.distances);
        self.staged.postponed() > parent.staged.postponed()
            || fields.any(|((new, _), (old, _))| *old == 0 && *new > 0)
    }
}

impl<'a> Search<'a, '_> {
    /// Returns the matches that handle an input at once, and that lose as few of the others as possible.
    pub fn handle_at_once(&mut self, starts: &[Candidate<'a>]) -> Result<Vec<usize>, EvalError> {
        let mut best = Vec::new();
        let mut lost = starts.iter().map(Candidate::lost).max().unwrap_or(0);

        self.is_at_once = true;
        while lost > 0 && !self.gave_up {
            let matches = self.run_bounded(starts.iter().map(|start| Candidate {
                sequel: Sequel::Input,
                may_lose: lost - 1,
                ..start.clone()
            }))?;
            let Some(first) = matches.first() else {
                break;
            };

            lost = self.candidates[*first].lost();
            best = matches;
        }
        self.is_at_once = false;
        Ok(best)
    }

    /// Returns how many inputs an explanation may lose if they arrive in a candidate's state.
    pub fn fewest_lost(&mut self, arrival: &Candidate<'a>) -> Result<u32, EvalError> {
        if arrival.lost() == 0 {
            return Ok(0);
        }

        let key = self.key(arrival);
        if let Some(lost) = self.fewest_lost.get(&key) {
            return Ok(*lost);
        }

        let size = self.context.evaluator.size();
        let mut trial = Search::new(self.context, self.goal, self.history, Effort::Greedy);
        let matches = trial.handle_at_once(&[Candidate {
            step: None,
            cost: 0,
            hidden_cost: 0,
            ..arrival.clone()
        }])?;

        let lost = match matches.first() {
            Some(best) => trial.candidates[*best].lost(),
            None if trial.gave_up => 0,
            None => arrival.lost(),
        };
        self.gave_up |= trial.gave_up;
        self.context.evaluator.truncate(size);

        self.fewest_lost.insert(key, lost);
        Ok(lost)
    }
}
