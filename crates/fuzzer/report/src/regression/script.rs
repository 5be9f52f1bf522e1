//! Records what each choice of a schedule acts on.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, LinkRef, Schedule};
use modelfuzz_core::system::{Applied, Moved, Movement};

use modelfuzz_engine::observer::Observer;

/// The maximum length of a message description, in characters.
const MAX_DESCRIPTION: usize = 300;

/// What a schedule's choices acted on: one step per choice, up to the failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Script(pub Vec<Step>);

/// What one choice acted on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Step {
    /// The choice with its actual node or link, or `None` if it had no effect.
    pub choice: Option<Choice>,
    /// The messages that a choice on a link delivered, dropped, duplicated or reordered.
    pub messages: Vec<Message>,
    /// The links on which any other choice delivered messages. A server tick delivers too many to
    /// list, but the links still reveal roles such as the leader.
    pub traffic: BTreeSet<(NodeId, NodeId)>,
}

/// A message that a choice selected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The start of its contents.
    pub description: String,
    /// Whether an exchange delivered it against the direction of its link.
    pub is_reply: bool,
}

/// An observer that records a [`Script`].
#[derive(Debug, Default)]
pub struct Recorder {
    steps: Vec<Step>,
    descriptions: BTreeMap<u64, String>,
    /// The messages in flight, including those that a partition hides from `System::pending`.
    queues: BTreeMap<(NodeId, NodeId), Vec<u64>>,
    /// The messages that have left each link, oldest first.
    past: BTreeMap<(NodeId, NodeId), Vec<u64>>,
    /// Whether the system has yet to complete the current choice. After a panic, it never does.
    is_unresolved: bool,
}

impl Recorder {
    /// Returns the script of the schedule that was observed, without its stable phase.
    pub fn into_script(mut self, schedule: &Schedule) -> Script {
        self.steps.truncate(schedule.0.len());
        Script(self.steps)
    }

    pub(super) fn steps(&self) -> &[Step] {
        &self.steps
    }

    pub(super) fn queue(&self, link: LinkRef) -> &[u64] {
        let queue = self.queues.get(&(link.from, link.to));
        queue.map_or(&[], Vec::as_slice)
    }

    /// Lists the messages that a `redeliver` choice can copy, with their ages.
    pub(super) fn past(&self, link: LinkRef) -> impl Iterator<Item = (u8, u64)> {
        let past = self.past.get(&(link.from, link.to)).into_iter().flatten();
        (1..=Choice::MAX_AGE).zip(past.rev().copied())
    }

    pub(super) fn description(&self, message: u64) -> &str {
        // Servers can send messages before the execution begins.
        let description = self.descriptions.get(&message);
        description.map_or("(sent during start-up)", String::as_str)
    }

    /// Adds a message to the current step, if its choice selected the message.
    fn select(&mut self, link: LinkRef, message: u64) {
        let description = self.description(message).to_owned();
        let Some(Step {
            choice: Some(choice),
            messages,
            ..
        }) = self.steps.last_mut()
        else {
            return;
        };

        // Breaking a connection also loses the messages behind the selected one.
        let limit = match *choice {
            Choice::Deliver { count, .. } | Choice::Drop { count, .. } => count.into(),
            Choice::Exchange { .. } => usize::MAX,
            _ => 1,
        };
        let is_exchange = matches!(choice, Choice::Exchange { .. });
        let Some(named) = choice.link_mut() else {
            return;
        };

        if self.is_unresolved && messages.is_empty() {
            *named = link;
        }
        let is_reply = is_exchange && named.reversed() == link;
        if (*named == link || is_reply) && messages.len() < limit {
            messages.push(Message {
                description,
                is_reply,
            });
        }
    }
}

impl Observer for Recorder {
    fn before_choice(&mut self, _: usize, choice: Choice) {
        self.is_unresolved = true;
        self.steps.push(Step {
            choice: Some(choice),
            ..Step::default()
        });
    }

    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        self.is_unresolved = false;

        let step = self.steps.last_mut().expect("`before_choice` comes first");
        step.choice = match applied {
            Applied::Done(done) => Some(*done),
            Applied::Skipped => None,
        };

        // Systems report no movement for a reordering.
        if let Some(Choice::Reorder { link, depth }) = step.choice
            && let Some(queue) = self.queues.get_mut(&(link.from, link.to))
            && let Some(&message) = queue.get(usize::from(depth))
        {
            queue[..=usize::from(depth)].rotate_right(1);
            self.select(link, message);
        }
    }

    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        let Movement {
            message, from, to, ..
        } = *movement;
        let link = LinkRef::between(from, to);
        let queue = self.queues.entry((from, to)).or_default();
        let choice = self.steps.last().and_then(|step| step.choice);
        let is_redelivery = matches!(choice, Some(Choice::Redeliver { .. }));

        match &movement.what {
            Moved::Sent { content, .. } => {
                queue.push(message);
                let text = content.to_string().replace(char::is_control, " ");
                let start = String::from_iter(text.chars().take(MAX_DESCRIPTION));
                self.descriptions.insert(message, start.trim().to_owned());
            }
            Moved::Copied { of } => {
                queue.push(message);
                let description = self.description(*of).to_owned();
                self.descriptions.insert(message, description);
                self.select(link, message);
            }
            Moved::Delivered | Moved::Lost | Moved::Unsent => {
                queue.retain(|queued| *queued != message);
                if movement.what != Moved::Unsent && !is_redelivery {
                    self.past.entry((from, to)).or_default().push(message);
                }
                self.select(link, message);
            }
        }

        if movement.what == Moved::Delivered
            && let Some(step) = self.steps.last_mut()
            && !matches!(
                choice,
                Some(Choice::Deliver { .. } | Choice::Exchange { .. } | Choice::Redeliver { .. })
            )
        {
            step.traffic.insert((from, to));
        }
    }
}
