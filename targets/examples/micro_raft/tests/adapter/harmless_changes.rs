//! Wraps a target in changes that neither add nor remove a bug.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, LinkRef};
use modelfuzz_core::system::{Applied, Moved, Movement, PendingLinks, Status, System};
use modelfuzz_core::trace::{Trace, Value};
use modelfuzz_core::{Description, Options, Profile, SpecFiles, Target, TargetError};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    None,
    /// A node sends an ignored message to its peers whenever it starts.
    Greeting,
    /// An ignored message precedes every other message.
    ExtraMessages,
    /// Every message has one new field and one renamed field.
    Fields,
    /// Only every second timeout of a node has an effect.
    LongerTimeout,
}

/// The numbers of the ignored messages start here.
const FIRST_EXTRA: u64 = 1 << 32;

pub struct Changed<'a>(pub &'a dyn Target, pub Change);

impl Target for Changed<'_> {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn description(&self) -> Description {
        self.0.description()
    }

    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        self.0.profile(options)
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        self.0.spec(options)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Wrapper {
            inner: self.0.system(options)?,
            change: self.1,
            queues: BTreeMap::new(),
            next_extra: FIRST_EXTRA,
            movements: Vec::new(),
            waiting: BTreeSet::new(),
        }))
    }
}

struct Wrapper {
    inner: Box<dyn System>,
    change: Change,
    /// The inner system's messages, interleaved with the ignored ones.
    queues: BTreeMap<(NodeId, NodeId), Vec<u64>>,
    next_extra: u64,
    movements: Vec<Movement>,
    /// The nodes that have ignored their last timeout.
    waiting: BTreeSet<u8>,
}

impl Wrapper {
    fn record(&mut self, from: NodeId, to: NodeId, message: u64, what: Moved) {
        let queue = self.queues.entry((from, to)).or_default();
        match what {
            Moved::Sent { .. } | Moved::Copied { .. } => queue.push(message),
            _ => queue.retain(|queued| *queued != message),
        }
        self.movements.push(Movement {
            message,
            from,
            to,
            what,
        });
    }

    fn send_extra(&mut self, from: NodeId, to: NodeId) {
        let content = Value::record([
            ("mtype", Value::str("Hello")),
            ("msource", Value::Node(from)),
            ("mdest", Value::Node(to)),
        ]);
        let sent = Moved::Sent {
            content,
            label: None,
            waits: false,
        };

        self.next_extra += 1;
        self.record(from, to, self.next_extra, sent);
    }

    fn greet(&mut self, node: u8) {
        if self.change == Change::Greeting {
            for peer in (0..self.nodes()).filter(|peer| *peer != node) {
                self.send_extra(NodeId(node), NodeId(peer));
            }
        }
    }

    fn forward(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let applied = self.inner.apply(choice, trace);
        if let Applied::Done(Choice::Restart { node }) = applied {
            self.greet(node.0);
        }

        for mut moved in self.inner.take_movements() {
            if let Moved::Sent { content, .. } = &mut moved.what {
                match (self.change, content) {
                    (Change::ExtraMessages, _) => self.send_extra(moved.from, moved.to),
                    (Change::Fields, Value::Record(fields)) => {
                        fields[1].0 = "epoch".into();
                        fields.insert(0, ("id".into(), Value::uint(moved.message)));
                    }
                    _ => {}
                }
            }
            self.record(moved.from, moved.to, moved.message, moved.what);
        }
        applied
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        let partition = self.status().partition;
        partition.is_some_and(|side| side.separates(from, to))
    }

    /// Resolves and applies a choice on a link by the simulator's rules.
    fn use_link(&mut self, mut choice: Choice, trace: &mut Trace) -> Option<Choice> {
        let named = *choice.link_mut()?;
        let (from, to) = named.resolve(self.nodes(), |from, to| {
            let length = self.queues.get(&(from, to)).map_or(0, Vec::len);
            match choice {
                Choice::Deliver { .. } => length > 0 && !self.is_cut(from, to),
                Choice::Reorder { .. } => length > 1,
                _ => length > 0,
            }
        })?;
        let link = LinkRef::between(from, to);
        *choice.link_mut()? = link;

        if let Choice::Reorder { depth, .. } = choice {
            return Some(self.reorder(link, depth, trace));
        }

        let count = choice
            .count_mut()
            .map_or(1, |count| std::mem::replace(count, 1));
        let mut messages = self.queues[&(from, to)].clone();
        messages.truncate(count.into());
        for &message in &messages {
            match choice {
                _ if message < FIRST_EXTRA => {
                    assert_eq!(self.forward(choice, trace), Applied::Done(choice));
                }
                Choice::Deliver { .. } => self.record(from, to, message, Moved::Delivered),
                Choice::Drop { .. } => self.record(from, to, message, Moved::Lost),
                _ => self.send_extra(from, to),
            }
        }

        if let Some(count) = choice.count_mut() {
            *count = messages.len() as u8;
        }
        Some(choice)
    }

    fn reorder(&mut self, link: LinkRef, depth: u8, trace: &mut Trace) -> Choice {
        let queue = self.queues.entry((link.from, link.to)).or_default();
        let index = usize::from(depth - 1) % (queue.len() - 1) + 1;
        queue[..=index].rotate_right(1);

        let overtaken = queue[1..=index].iter();
        let depth = overtaken.filter(|message| **message < FIRST_EXTRA).count() as u8;
        if queue[0] < FIRST_EXTRA && depth > 0 {
            self.forward(Choice::Reorder { link, depth }, trace);
        }
        Choice::Reorder {
            link,
            depth: index as u8,
        }
    }
}

impl System for Wrapper {
    fn nodes(&self) -> u8 {
        self.inner.nodes()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.inner.watch_messages(true);
        self.inner.reset(trace);
        self.queues.clear();
        self.waiting.clear();
        self.next_extra = FIRST_EXTRA;

        for node in 0..self.nodes() {
            self.greet(node);
        }
    }

    fn apply(&mut self, mut choice: Choice, trace: &mut Trace) -> Applied {
        if choice.link_mut().is_some() {
            return self
                .use_link(choice, trace)
                .map_or(Applied::Skipped, Applied::Done);
        }

        if let (Choice::Timeout { node }, Change::LongerTimeout) = (choice, self.change)
            && !self.waiting.remove(&node.0)
        {
            self.waiting.insert(node.0);
            return Applied::Done(choice);
        }
        self.forward(choice, trace)
    }

    fn status(&self) -> Status {
        self.inner.status()
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.inner.accepts_call(node, operation)
    }

    fn pending(&self, links: &mut PendingLinks) {
        for (&(from, to), queue) in &self.queues {
            if !queue.is_empty() && !self.is_cut(from, to) {
                links.push(from, to, queue.iter().copied());
            }
        }
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        std::mem::take(&mut self.movements)
    }
}
