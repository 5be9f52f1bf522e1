//! Orders a client's calls where timestamps alone cannot.
//!
//! With a coarse clock, a client often starts a call at the very time at which its previous call
//! returned. And a session may queue its next transaction while a commit waits for a lock. In both
//! cases the times overlap, but the calls do not.

use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::Map;

use super::transactions::session;
use super::{Call, Outcome};

/// The order in which each client has made its calls.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientOrder {
    /// Whether the calls are transactions. Otherwise `session` is an ordinary argument.
    pub has_sessions: bool,
}

impl ClientOrder {
    /// Returns whether a client saw one call succeed before issuing the other.
    pub fn is_before(self, earlier: &Call, later: &Call) -> bool {
        let Some(end) = success_time(earlier) else {
            return false;
        };

        let is_same_client = earlier.client.is_some() && earlier.client == later.client;
        let is_queued = self.is_in_session(earlier) && self.is_in_session(later);
        is_same_client && rank(earlier) < rank(later) && (end <= later.called || is_queued)
    }

    /// Returns, for each call, the indices of the overlapping calls that it must follow.
    pub fn predecessors(self, calls: &[&Call]) -> Vec<Vec<usize>> {
        let mut indices = Vec::from_iter(0..calls.len());
        indices.sort_by_key(|index| rank(calls[*index]));

        let mut predecessors = vec![Vec::new(); calls.len()];
        let mut recent_calls: Map<&Value, Vec<usize>> = Map::default();
        for index in indices {
            let call = calls[index];
            let Some(client) = &call.client else {
                continue;
            };

            let recent = recent_calls.entry(client).or_default();
            recent.retain(|other| success_time(calls[*other]) >= Some(call.called));
            for other in recent.iter().copied() {
                if self.is_before(calls[other], call) {
                    predecessors[index].push(other);
                }
            }

            // All later calls follow an instantaneous call, and so also its predecessors.
            if success_time(call) == Some(call.called) {
                recent.retain(|other| !predecessors[index].contains(other));
            }
            recent.push(index);
        }
        predecessors
    }

    fn is_in_session(self, call: &Call) -> bool {
        self.has_sessions && session(call).is_some()
    }
}

/// A call that has not succeeded may take effect at any later time, so nothing waits for it.
fn success_time(call: &Call) -> Option<u64> {
    call.returned
        .filter(|_| matches!(call.outcome, Outcome::Success(_)))
}

/// Sorts calls by their times, and calls with equal times by number.
fn rank(call: &Call) -> (u64, u64, u64) {
    (
        call.called,
        call.returned.unwrap_or(call.called),
        call.number,
    )
}
