//! Recognises an exchange of messages that repeats while time stands still.
//!
//! Such an exchange fills every round up to its limit of deliveries, and one stable phase would take minutes.
//! It need not be a bug, as a token ring shows. The phase therefore keeps all its rounds, and only stops
//! delivering once nothing else is pending. The livelock is named if a goal then stays unmet.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::{Moved, Movement, Pending};

use crate::failure::{Failure, LIVENESS};
use crate::observer::Observer;

/// How often a link must carry the same message before the next timer fires.
const REPEATS: usize = 4;

/// The number of repeating messages that a report lists.
const MAX_SHOWN: usize = 4;

/// The maximum length of each, in characters.
const MAX_CHARS: usize = 160;

/// A sender, a receiver, and the description of a message.
type Message = (NodeId, NodeId, String);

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

    /// Names the livelock in a liveness failure, if there is one.
    pub fn explain(&self, failure: &mut Failure) {
        if self.repeating.is_empty() || failure.signature.oracle != LIVENESS {
            return;
        }

        let mut text = "livelock: these messages repeat while time stands still\n".to_owned();
        for (from, to, content) in self.repeating.iter().take(MAX_SHOWN) {
            text += &format!("  {from}->{to} {content:.MAX_CHARS$}\n");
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
