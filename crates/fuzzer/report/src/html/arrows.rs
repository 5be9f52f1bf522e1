//! Groups the arrows that end in a row of the diagram, and labels them.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::Moved;
use unicode_width::UnicodeWidthStr;

use super::cut;
use crate::explanation::{Explanation, choice_node};
use crate::recording::{End, Message, ReplayStep};

/// The maximum number of arrows for the messages of one row.
const MAX_MESSAGE_ARROWS: usize = 4;

/// A horizontal arrow with one label. It has a height of its own, so labels never overlap.
#[derive(Debug)]
pub(super) enum Arrow<'a> {
    /// The client calls an operation on a node.
    Request(NodeId, Label),
    /// The fuzzer crashes a node, restarts it or injects another fault.
    Fault(NodeId, Label),
    /// Messages are delivered or lost.
    Messages(Vec<&'a Message>, Label),
    /// A node replies to the client.
    Reply(NodeId, Label),
}

/// The text on an arrow.
#[derive(Debug)]
pub(super) struct Label {
    name: String,
    /// The number of things with this name that the arrow stands for.
    count: usize,
}

impl Label {
    /// Labels things with their common name, or with a text such as `3 messages` if they have none.
    fn new(names: &[&str], plural: &str) -> Label {
        if names.iter().all(|name| *name == names[0]) {
            let (name, count) = (names[0].to_owned(), names.len());
            return Label { name, count };
        }

        let name = format!("{} {plural}", names.len());
        Label { name, count: 1 }
    }

    /// Returns a text such as `VoteRequest ×2`. The name is shortened to fit into `columns`.
    pub(super) fn text(&self, columns: usize) -> String {
        let times = match self.count {
            1 => String::new(),
            count => format!(" ×{count}"),
        };
        cut(&self.name, columns.saturating_sub(times.width())) + &times
    }
}

/// Returns the arrows of a step, from top to bottom.
pub(super) fn arrows<'a>(explanation: &'a Explanation, step: &ReplayStep) -> Vec<Arrow<'a>> {
    let mut requests = Vec::new();
    let mut replies = Vec::new();
    for recorded in &step.events {
        let Some(call) = explanation.calls.describe(&recorded.event) else {
            continue;
        };
        match (call.outcome, call.replier) {
            (None, _) => requests.push(call.request),
            (Some(outcome), Some(node)) => replies.push((node, outcome)),
            (Some(_), None) => {}
        }
    }

    let mut arrows = Vec::from_iter(choice_arrow(step, &requests));

    // A server tick has too many messages to tell apart.
    let messages = ended_messages(explanation, step);
    if step.folded_messages().is_some() {
        arrows.extend(single_arrow(messages));
    } else {
        arrows.extend(message_arrows(messages));
    }

    for (node, outcomes) in grouped(replies, |(node, _)| *node) {
        let outcomes = Vec::from_iter(outcomes.iter().map(|(_, outcome)| outcome.as_str()));
        arrows.push(Arrow::Reply(node, Label::new(&outcomes, "replies")));
    }
    arrows
}

/// Returns the arrow from the client or the fuzzer to the node that a choice concerns.
fn choice_arrow(step: &ReplayStep, requests: &[String]) -> Option<Arrow<'static>> {
    let choice = step.choice.filter(|_| step.done)?;
    let node = choice_node(choice)?;
    let verb = Label::new(&[step.text.split(' ').next()?], "choices");

    match choice {
        Choice::Timeout { .. } | Choice::Tick { .. } => None,
        Choice::Call { .. } if requests.is_empty() => Some(Arrow::Request(node, verb)),
        Choice::Call { .. } => {
            let operations = requests.iter().filter_map(|text| text.split('(').next());
            let label = Label::new(&Vec::from_iter(operations), "calls");
            Some(Arrow::Request(node, label))
        }
        _ => Some(Arrow::Fault(node, verb)),
    }
}

/// Returns the messages that are delivered or lost in a step, in order.
pub(super) fn ended_messages<'a>(
    explanation: &'a Explanation,
    step: &ReplayStep,
) -> Vec<&'a Message> {
    let mut messages = Vec::new();
    for movement in &step.movements {
        if matches!(
            movement.what,
            Moved::Delivered | Moved::Lost | Moved::Unsent
        ) {
            messages.extend(explanation.message(movement.message));
        }
    }
    messages
}

/// Returns the most detailed arrows for these messages that fit into a row.
fn message_arrows(messages: Vec<&Message>) -> Vec<Arrow<'_>> {
    // Only consecutive messages share an arrow, so that a reordering is visible.
    let runs = messages.chunk_by(|a, b| route(a) == route(b) && a.name == b.name);
    let mut groups = Vec::from_iter(runs.map(<[_]>::to_vec));

    if groups.len() > MAX_MESSAGE_ARROWS {
        let links = grouped(messages.clone(), |one| (one.from, one.to, one.end));
        groups = Vec::from_iter(links.into_iter().map(|(_, group)| group));
    }
    if groups.len() > MAX_MESSAGE_ARROWS {
        groups = vec![messages];
    }
    groups.into_iter().filter_map(single_arrow).collect()
}

/// Returns one arrow for all of these messages, if there are any.
pub(super) fn single_arrow(messages: Vec<&Message>) -> Option<Arrow<'_>> {
    if messages.is_empty() {
        return None;
    }

    let names = Vec::from_iter(messages.iter().map(|message| message.name.as_str()));
    let label = Label::new(&names, "messages");
    Some(Arrow::Messages(messages, label))
}

/// Returns everything that determines the line of a message in the diagram.
pub(super) fn route(message: &Message) -> (NodeId, NodeId, usize, End, bool) {
    let is_copy = message.copied.is_some();
    (message.from, message.to, message.sent, message.end, is_copy)
}

/// Groups items by a key, in the order in which the keys first occur.
pub(super) fn grouped<T, K: PartialEq>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
) -> Vec<(K, Vec<T>)> {
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for item in items {
        let key = key(&item);
        match groups.iter_mut().find(|(other, _)| *other == key) {
            Some((_, group)) => group.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}
