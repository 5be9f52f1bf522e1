//! Reads the spec's message variables.
//!
//! Messages live in containers: sets, bags, queues, or a slot for a single message such as a token.
//! A variable is one container, or a function that holds one per node, per link or per number, such as a round.

mod restrict;

use std::borrow::Cow;
use std::cmp::Ordering;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Message;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{FastEvaluator, Kind, StateRef, Word, bit};
use modelfuzz_tla::hash::mix;
use smallvec::SmallVec;

use super::compare::Comparer;
use super::compare::Sieve;

/// The maximum number of message variables.
const MAX_VARIABLES: usize = 8;

/// Where one variable has its containers.
#[derive(Clone, Copy, Debug, Default)]
pub struct Layout {
    variable: u8,
    /// The number of function applications that lead to a container.
    pub depth: u8,
    /// A bit for each depth at which the keys are numbers other than nodes.
    numbered: u8,
}

/// The message variables. Together they act as one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Network {
    layouts: [Layout; MAX_VARIABLES],
    count: usize,
    bits: u64,
    /// Whether each variable is a single container, from which actions choose directly.
    pub is_flat: bool,
    /// Whether nodes select containers.
    pub has_routes: bool,
    /// Whether the containers are bags or queues, which can hold a message twice.
    pub counts_copies: bool,
    /// Whether each container is a single message, which the next one replaces.
    pub has_slots: bool,
}

/// The nodes among the keys that lead to a container, innermost first.
pub(super) type Route = [Option<NodeId>; 2];

/// One copy of a message in the spec.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Packet {
    pub content: Word,
    pub route: Route,
    /// A hash of the variable and of the numbers that lead to the container.
    pub place: u64,
    /// The index of the variable.
    pub variable: u8,
    pub is_queued: bool,
}

impl Packet {
    /// Hashes the content and the route. Unlike the packet itself, this stays valid when states are moved.
    pub fn key(&self, evaluator: &FastEvaluator) -> u64 {
        let ends = self.route.iter().flatten().map(|node| node.0.into());
        ends.fold(evaluator.fingerprint(self.content) ^ self.place, mix)
    }

    /// Returns whether both are copies of one message in one container.
    pub fn is_same(&self, evaluator: &FastEvaluator, other: &Packet) -> bool {
        (self.route, self.place) == (other.route, other.place)
            && evaluator.same(self.content, other.content)
    }

    #[inline]
    pub fn matches(&self, comparer: Comparer<'_>, message: &Message) -> bool {
        self.is_on_route(message)
            && comparer.has_numbers_of(&message.content, self.content)
            && comparer.matches(&message.content, self.content)
    }

    /// Specs index their containers by sender, by receiver, or by both in either order.
    #[inline]
    pub fn is_on_route(&self, message: &Message) -> bool {
        let ends = [message.from, message.to];
        match self.route {
            [Some(one), Some(other)] => ends == [one, other] || ends == [other, one],
            [Some(one), None] => ends.contains(&one),
            _ => true,
        }
    }
}

/// Lists the packets that match a message. A set may hold every message that was ever sent.
pub(super) fn find_packets<'p>(
    comparer: Comparer<'p>,
    packets: &'p [Packet],
    message: &'p Message,
) -> impl Iterator<Item = &'p Packet> {
    let mut sieve = Sieve::new(comparer, &message.content);
    let mut rest = packets.iter();
    std::iter::from_fn(move || {
        rest.find(|packet| {
            sieve.admits(packet.content)
                && packet.is_on_route(message)
                && comparer.matches(&message.content, packet.content)
        })
    })
}

/// What a step did to the message variables.
#[derive(Debug, Default)]
pub struct Traffic {
    pub added: Vec<Packet>,
    pub removed: Vec<Packet>,
}

/// The messages that stay in a state.
pub struct Keep<'k> {
    pub packets: &'k [Packet],
    /// These stay in any container.
    pub contents: &'k [Word],
}

impl Keep<'_> {
    /// Lists the messages that may stay in a container.
    fn contents_at(&self, cursor: Cursor) -> impl Iterator<Item = Word> {
        let is_here = move |it: &&Packet| (it.route, it.place) == (cursor.route, cursor.place);
        let here = self.packets.iter().filter(is_here).map(|it| it.content);
        here.chain(self.contents.iter().copied())
    }
}

/// The position of a value in a message variable.
#[derive(Clone, Copy)]
struct Cursor {
    layout: Layout,
    depth: u8,
    route: Route,
    place: u64,
}

impl Cursor {
    fn new(position: usize, layout: Layout) -> Cursor {
        Cursor {
            layout,
            depth: 0,
            route: [None; 2],
            place: position as u64,
        }
    }

    fn is_container(self) -> bool {
        self.depth == self.layout.depth
    }

    fn enter(mut self, comparer: Comparer<'_>, key: Word) -> Cursor {
        match key.to_int() {
            Some(number) if self.layout.numbered & 1 << self.depth != 0 => {
                self.place = mix(self.place, number as u64);
            }
            _ => self.route = extend_route(comparer, self.route, key),
        }
        self.depth += 1;
        self
    }

    fn packet(self, content: Word, is_queued: bool) -> Packet {
        Packet {
            content,
            route: self.route,
            place: self.place,
            variable: self.layout.variable,
            is_queued,
        }
    }
}

impl Layout {
    /// Derives the layout from an initial state, in which containers are usually empty. Returns it with one of them.
    fn new(comparer: Comparer<'_>, initial: StateRef, variable: u8) -> (Layout, Word) {
        let evaluator = comparer.evaluator;
        let keys =
            |value| (0..evaluator.parts(value).len()).map(move |at| evaluator.key(value, at));
        let is_per_node =
            |value| keys(value).len() > 1 && keys(value).all(|key| comparer.node(key).is_some());
        let is_container = |part: &Word| {
            matches!(
                evaluator.kind(*part),
                Kind::Set | Kind::Seq | Kind::Function
            ) || evaluator
                .parts(*part)
                .first()
                .is_some_and(|first| matches!(evaluator.kind(*first), Kind::Set | Kind::Seq))
        };

        let mut value = evaluator.values(initial)[usize::from(variable)];
        let (mut depth, mut numbered) = (0, 0);
        while let parts @ [first, ..] = evaluator.parts(value)
            && evaluator.kind(value) != Kind::Set
            && (parts.iter().all(is_container) || is_per_node(value))
            && depth < u8::BITS as u8
        {
            // If nodes are numbers, a few other numbers beside all of them stand for clients.
            let nodes = keys(value).filter_map(|key| comparer.node(key)).count();
            let is_by_node = nodes == comparer.names.node_count() && 2 * nodes >= parts.len();
            let is_number = |key: Word| key.to_int().is_some() && comparer.node(key).is_none();
            numbered |= u8::from(!is_by_node && keys(value).any(is_number)) << depth;
            value = *first;
            depth += 1;
        }

        let layout = Layout {
            variable,
            depth,
            numbered,
        };
        (layout, value)
    }

    pub fn variable(self) -> usize {
        self.variable.into()
    }
}

impl Network {
    /// # Errors
    ///
    /// Fails if the variables cannot act as one.
    pub fn new(
        comparer: Comparer<'_>,
        initial: StateRef,
        variables: &[usize],
    ) -> Result<Network, String> {
        if variables.len() > MAX_VARIABLES {
            let count = variables.len();
            return Err(format!(
                "there are {count} message variables, but at most {MAX_VARIABLES} can be matched"
            ));
        }

        let mut network = Network {
            count: variables.len(),
            is_flat: true,
            ..Network::default()
        };
        for (position, variable) in variables.iter().enumerate() {
            let name = &comparer.spec.variables()[*variable];
            let index = u8::try_from(*variable).map_err(|_| {
                format!("the message variable `{name}` must be among the spec's first 256")
            })?;

            let (layout, container) = Layout::new(comparer, initial, index);
            let kind = comparer.evaluator.kind(container);
            if variables.len() > 1 && kind != Kind::Set {
                return Err(format!(
                    "`{name}` does not keep its messages in sets, so it must be the only message variable"
                ));
            }

            network.layouts[position] = layout;
            network.bits |= bit(*variable);
            network.is_flat &= layout.depth == 0;
            network.has_routes |= u32::from(layout.depth) > layout.numbered.count_ones();
            network.has_slots = matches!(kind, Kind::Record | Kind::Model | Kind::Other);
            network.counts_copies = matches!(kind, Kind::Seq | Kind::Function);
        }
        Ok(network)
    }

    pub fn layouts(&self) -> &[Layout] {
        &self.layouts[..self.count]
    }

    pub fn bit(self) -> u64 {
        self.bits
    }

    fn cursors(&self) -> impl Iterator<Item = Cursor> {
        (self.layouts().iter().enumerate()).map(|(position, layout)| Cursor::new(position, *layout))
    }

    /// Lists every copy of every message in a state.
    pub fn packets(self, comparer: Comparer<'_>, state: StateRef) -> Vec<Packet> {
        let mut traffic = Traffic::default();
        for cursor in self.cursors() {
            let value = comparer.evaluator.values(state)[cursor.layout.variable()];
            self.descend(comparer, [None, Some(value)], cursor, &mut traffic);
        }
        traffic.added
    }

    pub fn traffic(self, comparer: Comparer<'_>, before: StateRef, after: StateRef) -> Traffic {
        let mut traffic = Traffic::default();
        for cursor in self.cursors() {
            let value = |state| Some(comparer.evaluator.values(state)[cursor.layout.variable()]);
            self.descend(comparer, [before, after].map(value), cursor, &mut traffic);
        }
        traffic
    }

    fn descend(
        self,
        comparer: Comparer<'_>,
        [old, new]: [Option<Word>; 2],
        cursor: Cursor,
        traffic: &mut Traffic,
    ) {
        let evaluator = comparer.evaluator;
        let Some(new) = new.filter(|new| Some(*new) != old) else {
            return;
        };
        if cursor.is_container() {
            return self.compare_containers(evaluator, old, new, cursor, traffic);
        }

        for (at, part) in evaluator.parts(new).iter().enumerate() {
            let old = old.and_then(|old| evaluator.parts(old).get(at).copied());
            let is_idle = old.map_or(
                !self.has_slots && evaluator.parts(*part).is_empty(),
                |old| old == *part,
            );
            if !is_idle {
                let inner = cursor.enter(comparer, evaluator.key(new, at));
                self.descend(comparer, [old, Some(*part)], inner, traffic);
            }
        }
    }

    fn compare_containers(
        self,
        evaluator: &FastEvaluator,
        old: Option<Word>,
        new: Word,
        cursor: Cursor,
        traffic: &mut Traffic,
    ) {
        let is_queue = |container| {
            evaluator.kind(container) == Kind::Seq && !evaluator.parts(container).is_empty()
        };
        let is_queued = is_queue(new) || old.is_some_and(is_queue);
        let add = |packets: &mut Vec<Packet>, content, copies| {
            packets.extend((0..copies).map(|_| cursor.packet(content, is_queued)));
        };

        let new = self.contents(evaluator, new);
        if old.is_none() && new.counts.is_empty() {
            let packets = new.messages.iter().map(|it| cursor.packet(*it, is_queued));
            return traffic.added.extend(packets);
        }

        let old = old.map_or_else(Contents::default, |old| self.contents(evaluator, old));
        let (mut at_old, mut at_new) = (0, 0);
        loop {
            let unchanged = old.common_run(at_old, &new, at_new);
            (at_old, at_new) = (at_old + unchanged, at_new + unchanged);

            let (order, content) = match (old.messages.get(at_old), new.messages.get(at_new)) {
                (None, None) => return,
                (Some(one), None) => (Ordering::Less, *one),
                (None, Some(other)) => (Ordering::Greater, *other),
                (Some(one), Some(other)) => match evaluator.order(*one, *other) {
                    Ordering::Less => (Ordering::Less, *one),
                    order => (order, *other),
                },
            };

            let mut growth = 0;
            if order.is_le() {
                growth -= old.copies(at_old);
                at_old += 1;
            }
            if order.is_ge() {
                growth += new.copies(at_new);
                at_new += 1;
            }
            add(&mut traffic.added, content, growth);
            add(&mut traffic.removed, content, -growth);
        }
    }

    fn contents(self, evaluator: &FastEvaluator, container: Word) -> Contents<'_> {
        let parts = evaluator.parts(container);
        let (messages, counts) = match evaluator.kind(container) {
            _ if self.has_slots => (vec![container].into(), &[][..]),
            Kind::Set => (parts.into(), &[][..]),
            Kind::Seq => {
                let mut messages = parts.to_vec();
                messages.sort_by(|one, other| evaluator.order(*one, *other));
                (messages.into(), &[][..])
            }
            Kind::Function => (evaluator.keys(container).into(), parts),
            // A bag of strings is a record.
            _ => (
                (0..parts.len())
                    .map(|at| evaluator.key(container, at))
                    .collect(),
                parts,
            ),
        };
        Contents { messages, counts }
    }
}

/// Adds the nodes in a key, which may be a node or a pair such as `<<from, to>>`.
fn extend_route(comparer: Comparer<'_>, route: Route, key: Word) -> Route {
    if let Some(node) = comparer.node(key) {
        return [Some(node), route[0]];
    }

    // In any other key, a number may look like a node by chance.
    if let [one, other] = *comparer.evaluator.parts(key)
        && let link @ [Some(_), Some(_)] = [other, one].map(|end| comparer.node(end))
    {
        return link;
    }
    route
}

/// The messages in one container, in ascending order.
#[derive(Default)]
struct Contents<'e> {
    messages: Cow<'e, [Word]>,
    /// Empty unless the container is a bag.
    counts: &'e [Word],
}

impl Contents<'_> {
    fn copies(&self, at: usize) -> i64 {
        // Some specs map each message to a flag instead of a count.
        self.counts
            .get(at)
            .and_then(|count| count.to_int())
            .unwrap_or(1)
    }

    /// Counts the identical entries from these positions on. A step leaves most entries untouched.
    fn common_run(&self, at: usize, other: &Contents<'_>, at_other: usize) -> usize {
        let run = |one: &[Word], other: &[Word]| {
            one.iter()
                .zip(other)
                .take_while(|(one, other)| one == other)
                .count()
        };

        let len = run(&self.messages[at..], &other.messages[at_other..]);
        match (self.counts.get(at..at + len), other.counts.get(at_other..)) {
            (Some(one), Some(other)) => run(one, other),
            _ => len,
        }
    }
}

/// Joins the values of the fields that are named like a tag.
pub fn kind_of<'v>(fields: impl Iterator<Item = (&'v str, &'v str)>) -> Option<Cow<'v, str>> {
    let is_tag = |field: &str| {
        ["type", "kind", "tag"].iter().any(|end| {
            let start = field.len().saturating_sub(end.len());
            field.as_bytes()[start..].eq_ignore_ascii_case(end.as_bytes())
        })
    };

    let mut fields = SmallVec::<_, 2>::from_iter(fields.filter(|(field, _)| is_tag(field)));
    if let [(_, only)] = fields[..] {
        return Some(only.into());
    }

    // A subtype has the longer field name.
    cold_sort::sort_by_key(&mut fields, |(field, _)| (field.len(), *field));
    let tags = Vec::from_iter(fields.into_iter().map(|(_, tag)| tag));
    (!tags.is_empty()).then(|| tags.join("/").into())
}
