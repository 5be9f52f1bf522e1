//! Recognises an exchange of messages that repeats while time stands still.
//!
//! Such an exchange fills every round up to its limit of deliveries, and one stable phase would take minutes.
//! It need not be a bug, as a token ring shows. The phase therefore keeps all its rounds, and only stops
//! delivering once nothing else is pending.
//!
//! The messages of a long transfer may look alike too. If a goal stays unmet, the wait is therefore repeated without
//! this cut, and only then is the livelock named.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::system::{Moved, Movement, Pending};
use modelfuzz_core::trace::Text;

use super::StablePhase;
use crate::failure::{Failure, LIVENESS};
use crate::observer::Observer;
use crate::verdict::obligations::LIVELOCK;

/// The [work](crate::runner::Runner::work) that the repetition of a wait may take.
const MAX_UNCUT_WORK: u64 = 1_000_000;

/// The result of a wait whose repetition has taken more.
const UNCONFIRMED: Checked = Checked::Skipped(Text::Borrowed("a livelock could not be confirmed"));

/// How often a link must carry the same message before the next timer fires.
const REPEATS: usize = 4;

/// The number of repeating messages that a report lists.
const MAX_SHOWN: usize = 4;

/// The maximum length of each, in characters.
const MAX_CHARS: usize = 160;

/// A sender, a receiver, and the description of a message.
type Message = (NodeId, NodeId, String);

/// Whether the current wait cuts exchanges short.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    Unused,
    Used,
    /// The wait is being repeated without it, since the execution had done this much work.
    Lifted(u64),
}

impl StablePhase<'_> {
    /// Begins a wait, which has the cut at first.
    pub(super) fn restore_cut(&mut self) {
        if let Cut::Lifted(_) = std::mem::replace(&mut self.cut, Cut::Unused) {
            self.exchange = Exchange::default();
            (self.execution.system).watch_messages(self.observer.watches_messages());
        }
    }

    /// Returns whether a wait is over after this many rounds. The error is the result of one that cannot be decided.
    ///
    /// The failures of a short phase must recur in a full one anyway, so it keeps the cut.
    pub(super) fn is_over(&mut self, round: usize) -> Result<bool, Checked> {
        let work = self.execution.work() + self.execution.work_of_specs();
        if round == self.limit && self.cut == Cut::Used && self.execution.short_phase.is_none() {
            self.cut = Cut::Lifted(work);
            self.execution.system.watch_messages(false);
        }
        let Cut::Lifted(start) = self.cut else {
            return Ok(round >= self.limit);
        };

        if work - start > MAX_UNCUT_WORK || self.execution.leaves_livelocks_open {
            let messages = Vec::from_iter(self.exchange.shown()).join(", ");
            let reason =
                format!("these messages repeat for too long to see whether they stop: {messages}");
            self.observer
                .checked(LIVELOCK, &Checked::Undecided(reason.into()));
            return Err(UNCONFIRMED);
        }
        Ok(round - self.limit >= self.limit)
    }
}

/// Watches the messages for as long as the network never becomes empty.
#[derive(Debug, Default)]
pub(super) struct Exchange {
    /// Whether the last series of deliveries has left messages behind.
    is_endless: bool,
    /// How often each message has been sent since time last passed.
    counts: BTreeMap<Message, usize>,
    /// The messages that have repeated.
    repeating: Vec<Message>,
    /// The numbers of their copies in the network.
    copies: Vec<u64>,
}

impl Exchange {
    /// Starts a series of deliveries, during which no time passes.
    pub fn begin(&mut self) {
        self.counts.clear();
    }

    /// Ends a series of deliveries.
    pub fn end(&mut self, is_endless: bool) {
        if is_endless {
            self.is_endless = true;
        } else if self.is_endless {
            *self = Exchange::default();
        }
    }

    /// Returns whether all messages on these links are ones that keep repeating.
    pub fn is_all_that_remains(&self, links: &[Pending]) -> bool {
        let mut pending = links.iter().flat_map(|link| &link.messages);
        pending.all(|message| self.copies.contains(message))
    }

    fn shown(&self) -> impl Iterator<Item = String> {
        let first = self.repeating.iter().take(MAX_SHOWN);
        first.map(|(from, to, content)| format!("{from}->{to} {content:.MAX_CHARS$}"))
    }

    /// Names the livelock in a liveness failure, if there is one.
    pub fn explain(&self, failure: &mut Failure) {
        if self.repeating.is_empty() || failure.signature.oracle != LIVENESS {
            return;
        }

        let mut text = "livelock: these messages repeat while time stands still\n".to_owned();
        for message in self.shown() {
            text += &format!("  {message}\n");
        }

        failure.signature.detail += " (livelock)";
        failure.reason.insert_str(0, &text);
    }
}

impl Observer for Exchange {
    fn movement(&mut self, movement: &Movement) {
        if !self.is_endless {
            return;
        }
        let Moved::Sent { content, .. } = &movement.what else {
            return self.copies.retain(|copy| *copy != movement.message);
        };

        let content = content.to_string().replace(char::is_control, " ");
        let message = (movement.from, movement.to, content);
        if !self.repeating.contains(&message) {
            let count = self.counts.entry(message.clone()).or_default();
            *count += 1;
            if *count < REPEATS {
                return;
            }

            // The other messages of the exchange are at most one turn behind.
            for (other, count) in &self.counts {
                if *count >= REPEATS - 1 && !self.repeating.contains(other) {
                    self.repeating.push(other.clone());
                }
            }
        }
        self.copies.push(movement.message);
    }
}
